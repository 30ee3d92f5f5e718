# Runs every part of ./test long: each night, on request, and before a release.
name: long
on:
  schedule:
    - cron: '17 3 * * *'
  workflow_dispatch:
  workflow_call:
permissions:
  contents: read

jobs:
  part:
    strategy:
      fail-fast: false
      matrix:
        # "conda" and "go" list the programs for which Debian has no suitable package.
        include:
          - part: integration
          - part: faults
          - part: operations
          - part: soak
          - part: simulations
          - part: seeds
          - part: serf
          - part: machines
          - part: reboots
          - part: churn
          - part: shop
          - part: newest
          - part: manual
            conda: docker-compose traefik
          - part: consul
            conda: consul=1.7.3 nomad=1.11.3 prometheus=2.34.0 vault=2.0.1
            go: github.com/hashicorp/consul-template@v0.41.1
          - part: upgrade
          - part: release
    name: ${{ matrix.part }}
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: debian:12
      # The checks start private machines, each with its own systemd and network.
      options: --privileged --init
    steps:
      - run: apt-get update && apt-get install -y ca-certificates git zstd
      - uses: actions/checkout@v7
        with:
          # The release and upgrade checks build earlier commits.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-go@v7
        with:
          go-version-file: packaging/serf/go.mod
          cache-dependency-path: packaging/serf/go.sum
      - if: matrix.conda
        id: conda
        uses: mamba-org/setup-micromamba@v2
        with:
          environment-name: checks
          create-args: ${{ matrix.conda }}
          init-shell: none
      - if: matrix.conda
        run: echo '${{ steps.conda.outputs.environment-path }}/bin' >>"$GITHUB_PATH"
      - if: matrix.go
        run: GOBIN=/usr/local/bin go install ${{ matrix.go }}
      - run: ./test long ${{ matrix.part }} --strict
        # Shorter than the job's, so that the logs of a check that hangs are uploaded too.
        timeout-minutes: 80
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-${{ matrix.part }}-attempt-${{ github.run_attempt }}
          path: |
            app/target/build.log
            app/target/soak.log
            target/test
            */target/*-reports
            target/clients/*/*.log
          retention-days: 14
