# shellcheck shell=sh
# Sourced by ./test and ./faults: what this machine allows the tests to do. POSIX sh.

# Debian installs haproxy and nginx there, but it is not on every user's path.
export PATH="$PATH:/usr/sbin"
unset JDK_JAVA_OPTIONS JAVA_TOOL_OPTIONS _JAVA_OPTIONS
# Activates the profile "integration" of pom.xml. Without it, Maven runs only the unit tests.
export INTEGRATION_TESTS=true

# Some tests send SIGINT and SIGHUP, so this function restores both: background jobs ignore the first, and nohup
# ignores the second. To keep a run alive after its terminal closes, start it with setsid.
run_maven() { env --default-signal=INT,HUP mvn -B -ntp -Dstyle.color=never "$@"; }

# test_forks N: prints how many test classes run at the same time: TEST_FORKS if it is set, otherwise N per core.
# A class spends about half its time waiting. Each may start a whole cluster, so it also needs 1 GiB of memory.
test_forks() {
  case ${TEST_FORKS:-} in
    '') awk -v forks="$(($(nproc) * $1))" '/^MemTotal:/ {
        limit = int($2 / 1048576 + 0.5)
        print (limit < 1 ? 1 : limit < forks ? limit : forks)
      }' /proc/meminfo ;;
    0* | *[!0-9]*)
      say "TEST_FORKS is $TEST_FORKS, which is not a positive number; use for example 2"
      return 2
      ;;
    *) echo "$TEST_FORKS" ;;
  esac
}

# Prints whether a fault that cannot be injected here fails the test: "fail" as root with namespaces, where
# all faults are possible, otherwise "allow".
faults_skip() {
  if [ "$(id -u)" = 0 ] && unshare --mount --net true 2>/dev/null; then
    echo fail
  else
    echo allow
  fi
}

# order_tests MODULE: makes the longest classes start first, so that a run does not wait for one of them at the end.
order_tests() {
  awk '!/^#/ { printf "1,%d000,%s,all\n", $1, $2 }' scripts/testing/test-times | tee "$1/.surefire-unit" >"$1/.surefire-integration"
}

# Installs the Debian packages that are missing. Unlike "require", it does not look for their commands.
need_packages() {
  for package; do
    shift
    dpkg-query -s "$package" 2>/dev/null | grep -q '^Status: .* installed' || set -- "$@" "package $package:$package"
  done
  require "$@"
}

# Installs what scripts/checks/check-shop needs.
need_shop_packages() {
  require serf:serf haproxy:haproxy dig:bind9-dnsutils curl:curl ip:iproute2 pgrep:procps
  need_packages postgresql redis-server python3-aiohttp python3-grpcio python3-grpc-tools python3-psycopg2 \
    python3-pkg-resources python3-redis python3-websocket
}
