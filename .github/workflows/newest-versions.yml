# Finds out every week whether a new version of another package has changed a member that the library uses.
name: newest-versions

on:
  schedule:
    - cron: '43 4 * * 1'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # The newest Nest of each major version, and the newest compatible tracers and Bun.
  matrix:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: latest
      - run: sudo env "PATH=$PATH" npm run matrix -- --latest --only newcomer-nest10,newcomer-nest11,newcomer-nest12,tracing,bun

  specs:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: latest
      - run: sudo --preserve-env=CI env "PATH=$PATH" node scripts/setup/index.mjs --build
      - run: >-
          sudo env "PATH=$PATH" npm install --save-dev --force --workspaces --include-workspace-root
          @nestjs/{common,core,testing,platform-express,platform-fastify,schedule,event-emitter,bullmq,cqrs}@latest
          @nestjs/{microservices,websockets,platform-socket.io,platform-ws,graphql,apollo}@latest
          cron@latest typeorm@latest ioredis@5 ioredis6@npm:ioredis@latest
      # @nestjs/schedule pins its own copy of cron, and the specs need it to use the same copy as they do.
      - run: sudo rm -rf node_modules/@nestjs/schedule/node_modules/cron
      - run: sudo --preserve-env=CI env "PATH=$PATH" npm test
      - name: The long suite's specs of private members, gRPC and apps without locks
        if: ${{ !cancelled() }}
        run: sudo --preserve-env=CI env "PATH=$PATH" npm test -- private-members entry-points/grpc test/nest/guest
