# Prepares a machine and runs one command. The checks themselves are in .ci, so that they also run locally.
name: Run

on:
  workflow_call:
    inputs:
      name:
        description: The name of the artifact that holds the logs of a failure
        type: string
        required: true
      command:
        type: string
        required: true
      container-options:
        description: Checks that create namespaces need --privileged
        type: string
        default: ""
      timeout-minutes:
        type: number
        default: 60

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.timeout-minutes }}
    container:
      image: buildpack-deps:bookworm # the scripts download Chromium, promtool and sarama from Debian
      # Without an init process, a killed broker stays a zombie.
      options: --init --shm-size 1g ${{ inputs.container-options }}
    env:
      LANG: C.UTF-8
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          fetch-depth: 0 # .ci/upgrade builds earlier commits
      - uses: ./.github/actions/toolchain
      - name: Download the package lists, in which the scripts find Debian's mirror
        run: apt-get update -qq
      - name: Let the scripts read the git history
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - uses: actions/cache@v5
        with:
          path: /root/.m2/repository
          key: maven-${{ inputs.name }}-${{ hashFiles('**/pom.xml') }}
      - run: ${{ inputs.command }}
      - name: Keep the logs and the fuzzer's inputs
        if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: ${{ inputs.name }}
          if-no-files-found: ignore
          path: |
            **/target/surefire-reports
            **/src/test/resources/**/crash-*
            target/fuzz
