name: Toolchain
description: Puts JDK 25 and Maven 3.10 on the PATH. The runners and Debian 12 have older versions.

inputs:
  cache:
    description: Set this to "maven" to cache the local Maven repository
    default: ""

runs:
  using: composite
  steps:
    - uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: 25
        cache: ${{ inputs.cache }}
    - name: Install Maven
      shell: bash
      env:
        VERSION: 3.10.3
      run: |
        cd "$RUNNER_TEMP"
        curl -fsSL --retry 5 -o maven.tar.gz \
          "https://archive.apache.org/dist/maven/maven-3/$VERSION/binaries/apache-maven-$VERSION-bin.tar.gz"
        tar -xzf maven.tar.gz
        echo "$RUNNER_TEMP/apache-maven-$VERSION/bin" >>"$GITHUB_PATH"
