# Runs the scripts in scripts/checks that .ci/run leaves out, every Monday and on request.
name: checks
on:
  schedule:
    - cron: '17 3 * * 1'
  workflow_dispatch:
permissions:
  contents: read

jobs:
  check:
    strategy:
      fail-fast: false
      matrix:
        # "apt" lists additional Debian packages, and "conda" the programs for which Debian has no suitable package.
        include:
          - name: applications
            apt: python3-pip
            conda: docker-compose
            run: scripts/checks/check-applications
          - name: clients
            apt: npm python3-venv
            conda: nomad=1.11.3 prometheus=2.34.0 vault=2.0.1
            run: scripts/checks/check-clients
          - name: consul-move
            apt: dnsmasq-base
            conda: consul=1.7.3
            run: |
              GOBIN=/usr/local/bin go install github.com/hashicorp/consul-template@v0.41.1
              scripts/checks/check-consul-move
          - name: deployment
            run: scripts/checks/check-deployment
          - name: https
            conda: traefik
            run: TRAEFIK=$(command -v traefik) scripts/checks/check-https
          - name: release
            apt: debootstrap gnupg systemd-container
            run: scripts/checks/check-release
          - name: upgrade
            apt: etcd-client etcd-server
            run: |
              git worktree add ../earlier c4d3b7f9
              ../earlier/package deb
              scripts/checks/check-upgrade ../earlier/serf-handler_*.deb
              scripts/checks/check-units update ../earlier/serf-handler_*.deb
    name: ${{ matrix.name }}
    runs-on: ubuntu-latest
    timeout-minutes: 120
    container:
      image: debian:12
      # The checks start private machines, each with its own systemd and network.
      options: --privileged --init
    defaults:
      run:
        # Naming the shell enables pipefail.
        shell: bash
    steps:
      - run: apt-get update && apt-get install -y ca-certificates git zstd
      - uses: actions/checkout@v7
        with:
          # The release and upgrade checks build earlier commits.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Install the Debian packages
        run: >-
          scripts/build/install-packages adduser bind9-dnsutils curl dbus default-jdk-headless haproxy iproute2
          maven openssl procps python3 serf systemd ${{ matrix.apt }}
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
      - name: Build
        run: ./serf-handler --version && mkdir -p target
      - name: Run the check
        run: |
          {
            ${{ matrix.run }}
          } 2>&1 | tee target/check.log
        # Shorter than the job's, so that the logs of a check that hangs are uploaded too.
        timeout-minutes: 100
      # A check that lacks a tool or a privilege prints the reason, but exits with 0.
      - name: Fail if anything was skipped
        run: if grep -E ' skipped([,;]|$)' target/check.log; then exit 1; fi
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-${{ matrix.name }}-attempt-${{ github.run_attempt }}
          path: |
            app/target/build.log
            target/check.log
            target/clients/*/*.log
          retention-days: 14
