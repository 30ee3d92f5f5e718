# Runs .ci/run for each change. For a tag such as v1.0.0, also runs ./test long, makes the release and publishes the manual.
name: test
on:
  push:
    branches: [main]
    tags: ['v*']
  pull_request:
permissions:
  contents: read
# A newer commit cancels the run of its branch or pull request. Each run for a tag has a group of its own.
concurrency:
  group: ${{ github.workflow }}-${{ github.ref_type == 'tag' && github.run_id || github.ref }}
  cancel-in-progress: true

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        debian: [12, 13]
        java: [17, 21, 25]
    name: Debian ${{ matrix.debian }}, Java ${{ matrix.java }}
    runs-on: ubuntu-latest
    timeout-minutes: 70
    container:
      image: debian:${{ matrix.debian }}
      # Some tests start a systemd, or have a network of their own.
      options: --privileged
    steps:
      - run: apt-get update && apt-get install -y ca-certificates git zstd
      - uses: actions/checkout@v7
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: ${{ matrix.java }}
      # Builds the included Serf. The action caches Go's modules and compiled packages.
      - uses: actions/setup-go@v7
        with:
          go-version-file: packaging/serf/go.mod
          cache-dependency-path: packaging/serf/go.sum
      # The cache of setup-java would be empty: in a container, $HOME is not the home directory that Java uses.
      - uses: actions/cache@v6
        with:
          path: /root/.m2/repository
          key: maven-${{ matrix.java }}-${{ hashFiles('pom.xml', '*/pom.xml', 'examples/fleet/pom.xml') }}
          restore-keys: maven-${{ matrix.java }}-
      # The static checks need JDK 25. The older JDKs show that the program still runs on them.
      - run: SERF_HANDLER_JAVA_HOME=$JAVA_HOME ${{ matrix.java == 25 && '.ci/run' || './test' }}
        # Shorter than the job's, so that the logs of a test that hangs are uploaded too.
        timeout-minutes: 60
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-debian-${{ matrix.debian }}-java-${{ matrix.java }}-attempt-${{ github.run_attempt }}
          path: |
            target/test
            app/target/build.log
            */target/*-reports
            examples/fleet/target/*-reports
          retention-days: 14

  long:
    if: startsWith(github.ref, 'refs/tags/v')
    uses: ./.github/workflows/long.yml

  # Without the key: Maven runs the code of plugins. Without caches: a release uses nothing that another run wrote.
  build:
    if: startsWith(github.ref, 'refs/tags/v')
    needs: [test, long]
    runs-on: ubuntu-latest
    container: debian:12
    steps:
      - run: apt-get update && apt-get install -y ca-certificates git
      - uses: actions/checkout@v7
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: The tag has the version of pom.xml
        run: grep -q "^  <version>${GITHUB_REF_NAME#v}</version>" pom.xml
      - uses: actions/setup-go@v7
        with:
          go-version-file: packaging/serf/go.mod
          cache: false
      - run: ./package release build
      - uses: actions/upload-artifact@v7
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
      - uses: actions/checkout@v7
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/download-artifact@v8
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

  # The site describes the latest release, so a pre-release does not replace it.
  site:
    if: ${{ !contains(github.ref_name, '-') }}
    needs: release
    runs-on: ubuntu-latest
    container: debian:13
    permissions:
      contents: read
      pages: read
    steps:
      - run: apt-get update && apt-get install -y ca-certificates git
      - uses: actions/checkout@v7
      - id: pages
        uses: actions/configure-pages@v6
      - run: scripts/docs/site
        env:
          SITE_URL: ${{ steps.pages.outputs.base_url }}
      - uses: actions/upload-pages-artifact@v5
        with:
          path: target/site

  publish-site:
    needs: site
    runs-on: ubuntu-latest
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - id: deployment
        uses: actions/deploy-pages@v5
