# Runs all tests for each change, and makes the release of a tag such as v1.0.0.
name: test
on:
  push:
    branches: ['**']
    tags: ['v*']
  pull_request:
permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        debian: [12, 13]
        java: [17, 21, 25]
    name: Debian ${{ matrix.debian }}, Java ${{ matrix.java }}
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: debian:${{ matrix.debian }}
      # Some tests start a systemd, or have a network of their own.
      options: --privileged
    steps:
      - run: apt-get update && apt-get install -y ca-certificates git
      - uses: actions/checkout@v4
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: ${{ matrix.java }}
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: SERF_HANDLER_JAVA_HOME=$JAVA_HOME .ci/run

  # Without the key: Maven runs the code of plugins.
  build:
    if: startsWith(github.ref, 'refs/tags/v')
    needs: test
    runs-on: ubuntu-latest
    container: debian:12
    steps:
      - run: apt-get update && apt-get install -y ca-certificates git
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: The tag has the version of pom.xml
        run: grep -q "^  <version>${GITHUB_REF_NAME#v}</version>" pom.xml
      - run: ./package release build
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: release.new

  release:
    needs: build
    runs-on: ubuntu-latest
    container: debian:12
    permissions:
      contents: write
    steps:
      - run: apt-get update && apt-get install -y ca-certificates git gh gnupg
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: release.new
      - name: The key that signs
        run: printenv GPG_PRIVATE_KEY | gpg --batch --import
        env:
          GPG_PRIVATE_KEY: ${{ secrets.GPG_PRIVATE_KEY }}
      - run: ./package release sign
      # With --prerelease, apt does not install v1.0.0-rc1 from the address of the latest release.
      - run: |
          find release -maxdepth 1 -type f -exec gh release create "$GITHUB_REF_NAME" \
            ${{ contains(github.ref_name, '-') && '--prerelease' || '' }} \
            --notes "[What is new]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md)" {} +
        env:
          GH_TOKEN: ${{ github.token }}
