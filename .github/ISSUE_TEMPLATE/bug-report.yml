name: Bug report
description: Something doesn't work as the manual says.
body:
  - type: markdown
    attributes:
      value: Report a vulnerability in private, under _Security_ > _Report a vulnerability_.
  - type: textarea
    attributes:
      label: What happened?
      description: Say what you expected, and how to reproduce it. Include your lock options, without passwords.
    validations:
      required: true
  - type: textarea
    attributes:
      label: Versions
      description: >-
        Paste the output of `node --version` and `npm ls nestjs-redis-lock @nestjs/core ioredis`.
        Add your server's name and version, and the hosted service if you use one.
      render: text
    validations:
      required: true
  - type: dropdown
    attributes:
      label: Topology
      options:
        - One server
        - One server with replicas
        - Sentinel
        - Cluster
        - Redlock
        - In-memory or custom store
        - I don't know
    validations:
      required: true
  - type: input
    attributes:
      label: Warning or error code
      description: A warning's code begins its log line, in brackets. An error has a `code` property.
      placeholder: SLOW_WAIT
  - type: textarea
    attributes:
      label: Output of doctor
      description: >-
        Run `npx nestjs-redis-lock doctor` with your app's `REDIS_URL` and `--prefix`; `--help` lists the flags for
        other topologies. It prints no passwords, but remove any host names or keys that are private.
      render: text
