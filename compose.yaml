# For machines that have neither redis-server nor mariadbd. Nothing is kept: both live in memory.
#   export REDIS_URL=redis://127.0.0.1:16379 DATABASE_URL=mysql://root@127.0.0.1:13306/flash_sale
#   docker compose up -d --wait
# With three nodes of the example app as well, at the ports 3001 to 3003:
#   ADMIN_PASSWORD=secret docker compose --profile nodes up -d --wait
services:
  redis:
    image: redis:8
    command: redis-server --save "" --appendonly no --maxmemory-policy noeviction
    ports: ['127.0.0.1:16379:6379']
    healthcheck:
      test: redis-cli ping
      interval: 1s
      retries: 30
  mariadb:
    image: mariadb:13
    environment:
      MARIADB_ALLOW_EMPTY_ROOT_PASSWORD: '1'
      MARIADB_DATABASE: flash_sale
    tmpfs: /var/lib/mysql
    ports: ['127.0.0.1:13306:3306']
    healthcheck:
      test: healthcheck.sh --connect --innodb_initialized
      interval: 1s
      retries: 60
  node-1: &node
    profiles: [nodes]
    build: { context: ., dockerfile: apps/flash-sale/Dockerfile }
    environment:
      REDIS_URL: redis://redis:6379
      DATABASE_URL: mysql://root@mariadb:3306/flash_sale
      ADMIN_PASSWORD: ${ADMIN_PASSWORD:-}
    depends_on:
      redis: { condition: service_healthy }
      mariadb: { condition: service_healthy }
    ports: ['127.0.0.1:3001:3000']
    healthcheck:
      test: [CMD, node, -e, "fetch('http://127.0.0.1:3000/health/ready').then(({ ok }) => process.exit(ok ? 0 : 1))"]
      interval: 2s
      retries: 30
    # Longer than the 55 s that main.ts allows for a shutdown.
    stop_grace_period: 60s
  node-2:
    <<: *node
    ports: ['127.0.0.1:3002:3000']
  node-3:
    <<: *node
    ports: ['127.0.0.1:3003:3000']
