# shellcheck shell=sh
# Sourced by the scripts that start a private Docker daemon. POSIX sh. Needs environment.sh.

# Installs the Docker daemon, its client, and BusyBox for the test image, unless they are present.
need_docker() {
  require busybox:busybox-static iptables:iptables ip:iproute2
  case $(dpkg-query -S /usr/bin/docker 2>/dev/null) in
    '' | docker.io:* | docker-cli:*)
      require dockerd:docker.io
      require docker:docker-cli # A separate package since Debian 13.
      ;;
    # Debian's docker.io would replace the client of another package, such as docker-ce-cli.
    *) command -v dockerd >/dev/null || say "dockerd is missing, so everything that needs it is skipped; install the daemon that belongs to your Docker client" ;;
  esac
}
