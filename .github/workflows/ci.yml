name: CI

on:
  pull_request:
  push:
    branches: [main]
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  stage:
    name: ${{ matrix.stage }}
    strategy:
      fail-fast: false
      matrix:
        stage: [lint, fast, slow, simulations, quickstart, java, secure, combined, chaos]
    uses: ./.github/workflows/run.yml
    with:
      name: ${{ matrix.stage }}
      command: .ci/run ${{ matrix.stage }}
