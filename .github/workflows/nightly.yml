name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  nightly:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: soak
            command: ROTATION=1/1 .ci/run rotation slow
          - name: ecosystem
            command: ROTATION=1/1 .ci/run ecosystem
          - name: chaos
            command: bin/chaos --secure --seconds 1200 --rate 100 --consumers 3 --kafka --max-gap 60
          - name: combined
            command: >-
              micromamba create -q -y -p /opt/seaweedfs -c conda-forge seaweedfs && PATH=$PATH:/opt/seaweedfs/bin
              bin/chaos --combined --minutes 40
          - name: chaos-disks
            command: bin/chaos --disks --secure --kafka --rate 100 --minutes 20 --max-gap 20
            options: --privileged
          - name: upgrade
            command: .ci/upgrade
          - name: racks
            command: apt-get install -y -qq iproute2 && .ci/racks
            options: --privileged
          - name: containers
            command: >-
              mvn -B -DskipTests package && .ci/image && .ci/deploy --start compose && .ci/deploy --start helm
            options: --privileged
          - name: fuzz
            command: .ci/fuzz 300
          - name: vulnerabilities
            command: .ci/release && .ci/scan
    uses: ./.github/workflows/run.yml
    with:
      name: ${{ matrix.name }}
      command: ${{ matrix.command }}
      container-options: ${{ matrix.options || '' }}
      timeout-minutes: 180
