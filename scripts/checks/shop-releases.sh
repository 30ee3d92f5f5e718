# shellcheck shell=sh disable=SC2154 # check-shop sets the variables.
# Sourced by check-shop: the steps that deploy releases. POSIX sh.
#
# Release 2 adds 1 to the price, so that the clients can tell it from release 1.

releases=/opt/shop/releases

build_release() { # NAME SED_SCRIPT
  must on lb1 sh -es -- "$@" <<'END'
mkdir "/tmp/$1" && cd "/tmp/$1"
tar -xf /srv/releases/shop-1.tar.gz
sed -i "$2" web.py rpc.py
tar -czf "/srv/releases/shop-$1.tar.gz" *.py
END
}

deploy() { follow lb1 "$readme" 'Deploy a release' "/^tar /d; s/shop-2/shop-$1/g; s/--rolling/& ${2:-}/"; }
set_release() { on lb1 serf-handler config set shop release "$@" --rolling; }

stop_downloads() { try on lb1 systemctl stop releases || :; }

start_downloads() { # [FAULT]
  stop_downloads
  must follow lb1 "$readme" 'Publish the first release on lb1' "/^systemd-run/!d; ${1:+s|python3.*|/opt/shop/faulty-server $1|}"
  await on lb1 sh -c 'ss -Hltn sport = 8000 | grep .'
}

applications() { for host in app1 app2; do on "$host" systemctl show -p InvocationID shop@web shop@rpc; done; }
download_log() { on "$1" journalctl -q -o cat -t release --since "@$since"; }

# The command must fail without publishing, and only the canary may have logged the pattern.
stops_at_canary() { # PATTERN COMMAND...
  pattern=$1 since=$(date +%s.%6N)
  shift
  published=$(on lb1 serf-handler config get shop release)
  ! try "$@" || fail "$step: the update has succeeded"
  tail -n 4 "$work/output" | sed 's/^/           /'
  [ "$(on lb1 serf-handler config get shop release)" = "$published" ] || fail "$step: the key has changed"
  must in_parallel 'app1 app2' download_log
  [ "$(grep -E "$pattern" "$work/output" | cut -d : -f 1 | uniq | wc -l)" = 1 ] ||
    fail "$step: not exactly one machine has logged '$pattern'"
}

check_rejection() { # STEP PATTERN COMMAND...
  begin_step "$1"
  shift
  running=$(applications)
  stops_at_canary "$@"
  [ "$(applications)" = "$running" ] || fail "$step: an application has restarted"
  end_step
}

# The key still has the checksum of the running release, which must not pass for the new file.
check_wrong_checksum() {
  build_release 2 's/int(os.environ\["price"\])/& + 1/'
  check_rejection 'a release with the wrong checksum' 'has the checksum' set_release file=shop-2.tar.gz
}

check_failed_downloads() {
  check_rejection 'a release with a path as its name' 'invalid release' set_release file=../shop-2.tar.gz
  check_rejection 'a release with another variable' 'invalid release' set_release PYTHONPATH=/tmp
  check_rejection 'a release that the server lacks' 'error: 404' set_release file=absent.tar.gz
  start_downloads truncated
  check_rejection 'a truncated download' 'curl: .18' deploy 2
  start_downloads hanging
  check_rejection 'a download that hangs' 'curl: .28' deploy 2
  start_downloads
}

check_release() { # OPTIONS
  begin_step 'a release whose download has failed before'
  must deploy 2 "$1"
  price=$((price + 1))
  end_deployment
}

# The server exits after the canary's download.
check_broken_release() { # NAME SED_SCRIPT CLIENT_THAT_MAY_FAIL...
  begin_step "a $1 release, and its rollback without the download server"
  build_release "$1" "$2"
  start_downloads complete
  stops_at_canary "downloading shop-$1" deploy "$1"
  shift 2
  end_restarts "$@"
}

check_crashing_release() { check_broken_release crashing 's/^import os/import absent/'; }

# The health check of this release passes.
check_failing_release() {
  check_broken_release failing 's/^    session = .*/    raise web.HTTPInternalServerError()/' web
}

# Makes all releases a month old, including the running one, and adds one that is not in use.
age_releases() { on "$1" sh -ec "cd $releases; mkdir -p $(printf %064d 0)/unused.jar; touch -d '30 days ago' */"; }
has_removed_unused_release() { on "$1" test ! -e "$releases/$(printf %064d 0)"; }

reports_download() { on lb1 serf-handler status | grep release.env; }

check_new_machine() {
  begin_step 'a machine joins while the download server is down'
  stop_downloads
  must machines boot app3
  invite_from lb1
  must type_section app3 '3. Join the other machines'
  must type_section app3 'Write to /etc and reload other services'
  must follow app3 "$readme" 'On app1 and app2'
  await reports_download
  start_downloads
  expect reaches web "app1:$price" "app2:$price" "app3:$price"
  end_step

  begin_step 'it reboots while the download server is down'
  stop_downloads
  must machines reboot app3
  expect reaches web "app1:$price" "app2:$price" "app3:$price"
  end_step
}

check_earlier_release() {
  begin_step 'return to the earlier release while the download server and a machine are down'
  must machines shutdown app3
  must follow lb1 "$deployment_page" 'Return to an earlier release' 's/--to=12/--to=1/'
  price=$((price - 1))
  expect_price "$price"
  start_downloads
  must machines boot app3
  expect reaches web "app1:$price" "app2:$price" "app3:$price"
  must on app3 sh -ec 'systemctl stop shop@web shop@rpc; serf-handler leave --yes'
  must machines shutdown app3
  end_restarts
}

# The last step needs release 1, which must have outlasted its age and two broken releases.
check_all_releases() {
  must in_parallel 'app1 app2' age_releases
  check_wrong_checksum
  check_failed_downloads
  check_release ''
  must in_parallel 'app1 app2' has_removed_unused_release
  check_crashing_release
  check_failing_release
  check_new_machine
  check_earlier_release
}
