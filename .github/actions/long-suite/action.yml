name: long-suite
description: Installs what the long suite needs and the set-up doesn't install.

runs:
  using: composite
  steps:
    # The set-up installs other versions of Redis and Valkey with it.
    - uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none
    # The set-up would accept the image's MySQL. MariaDB's package replaces it, and can't open its data.
    - shell: bash
      run: |
        sudo rm -rf /var/lib/mysql
        sudo apt-get update
        sudo DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends mariadb-server
