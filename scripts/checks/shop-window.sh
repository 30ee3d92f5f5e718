# shellcheck shell=sh disable=SC2154 # check-shop sets the variables.
# Sourced by check-shop: a maintenance window in which only automation acts. POSIX sh.
#
# Besides the shop's clients, each machine looks up the web servers through DNS and the API, and connects to them.

machines_in_window='lb1 db1 db2 app1 app2'

enable_listeners() {
  on "$1" sh -ec "printf '%s\n' 'dns.listen: 127.0.0.1:8600' 'api.listen: 127.0.0.1:8500' >/etc/serf-handler/serf-handler.yml.d/listen.yml
    systemctl reload serf-handler"
}

# In the window, status must never fail either.
end_window_step() { # CLIENT_THAT_MAY_FAIL...
  end_step "$@"
  for verdict in "judge_lookups '$machines_in_window'" 'judge_status lb1'; do
    eval "try $verdict" || missed="$missed; $step"
    sed 's/^/           /' "$work/output"
  done
}

provision() {
  on "$1" sh -ec "apt-get install -y ./current.deb; serf-handler join --retry $token; systemctl reload serf-handler"
}

# Replaces the files of the daemon's Java as its package would, and restarts the daemon as needrestart does.
upgrade_java() {
  on "$1" sh -e <<'END'
java=$(dirname "$(dirname "$(readlink "/proc/$(systemctl show -p MainPID --value serf-handler)/exe")")")
for file in "$java/bin/java" "$java/lib/jspawnhelper" "$java/lib/server/libjvm.so" "$java/lib/modules"; do
  cp "$file" "$file.new" && mv "$file.new" "$file"
done
dpkg-trigger --by-package=serf-handler /usr/lib/jvm
dpkg --triggers-only --pending
systemctl restart serf-handler
END
}

reports_failure_of() {
  on lb1 serf-handler status --format=json | python3 -c '
import json, sys
print(problems := json.load(sys.stdin))
sys.exit(not any(one["severity"] != "note" and sys.argv[1] in one["nodes"] for one in problems))' "$1"
}

check_window() {
  must in_parallel "$machines_in_window" enable_listeners
  must use_dnsmasq app1
  must use_resolved app2
  must in_parallel "$machines_in_window" start_lookups '8080 web.service.shop.serf'
  must start_status lb1
  invite_from lb1

  begin_step 'provisioning of all machines at once, and of a new one'
  must machines boot app3
  must in_parallel "$machines_in_window app3" provision
  end_window_step

  begin_step 'upgrade of serf-handler on each machine'
  upgrade "$machines_in_window"
  end_window_step

  begin_step 'restart of Serf on each machine, and an upgrade of Java on two'
  for host in $machines_in_window; do must on "$host" systemctl restart serf; done
  for host in lb1 app1; do must upgrade_java "$host"; done
  end_window_step

  begin_step 'ten reloads'
  for ttl in 1 2; do
    for host in $machines_in_window; do
      must on "$host" sh -ec "echo 'dns.ttl: ${ttl}s' >/etc/serf-handler/serf-handler.yml.d/ttl.yml; systemctl reload serf-handler"
    done
  done
  end_window_step

  begin_step 'reboot of each web and gRPC server in turn'
  for server in app1 app2; do
    must machines reboot "$server"
    expect_price "$price"
  done
  expect wake
  end_window_step websocket=2 stream=2 idle-websocket=1 idle-stream=1

  begin_step "power failure of $replica while app1 is switched off"
  must machines shutdown app1
  must machines cut-power "$replica"
  await reports_failure_of "$replica"
  ! try reports_failure_of app1 || fail 'status reports the planned absence of app1'
  must machines boot app1 "$replica"
  must in_parallel 'db cache' replicate
  await cache_is_replicated
  end_restarts
}
