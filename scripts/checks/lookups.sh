# shellcheck shell=sh disable=SC2154
# Sourced after cluster.sh: runs scripts/checks/lookups and "serf-handler status" on private machines, and judges
# them. POSIX sh.

# Starts a unit that is ordered after the daemon, and so also runs after a boot.
start_unit() { # MACHINE UNIT COMMAND
  printf '%s\n' '[Unit]' 'After=serf-handler.service consul.service dnsmasq.service systemd-resolved.service' '[Service]' \
    "ExecStart=$3" "StandardOutput=append:/var/log/$2" 'StandardError=journal' '[Install]' 'WantedBy=multi-user.target' |
    on "$1" sh -ec "cat >/etc/systemd/system/$2.service; systemctl enable --now $2"
}

start_lookups() { # MACHINE ARGUMENTS [UNIT]
  machines copy "$1" scripts/checks/lookups /usr/local/bin/lookups && start_unit "$1" "${3:-lookups}" "lookups $2"
}

# Runs status every second, and records its output whenever it fails.
start_status() {
  start_unit "$1" statuses "sh -c 'while :; do out=\$\$(serf-handler status 2>&1) && echo ok || echo \$\$out; sleep 1; done'"
}

# Prints the new lines of a unit's output, and marks them as read.
new_lines() { # MACHINE UNIT
  on "$1" sh -ec "cd /var/log; touch $2.read; tail -n +\$((\$(wc -l <$2.read) + 1)) $2 | tee -a $2.read" </dev/null
}

has_new_success() { # MACHINE UNIT PATTERN
  on "$1" sh -c "cd /var/log; touch $2.read; tail -n +\$((\$(wc -l <$2.read) + 1)) $2 | tail -n 1 | grep '$3'"
}

# Counts the lookups since the last call, and fails if any of them did.
judge_lookups() { # MACHINES [UNIT]
  for host in $1; do new_lines "$host" "${2:-lookups}" | sed "s/^\[/[\"$host\", /"; done | python3 -c '
import collections, json, sys
calls = [json.loads(line) for line in sys.stdin]
failed = [call for call in calls if not call[3]]
longest = max(call[4] for call in calls if call[2] != "watch")
print(f"{len(failed)} of {len(calls)} lookups failed; the longest took {longest:.1f} s")
for (host, client, error), count in collections.Counter((call[0], call[2], call[5]) for call in failed).most_common(6):
    print(f"  {host} {client}: {count} times {error}")
sys.exit(bool(failed))'
}

# Fails if status has failed since the last call.
judge_status() { # MACHINES
  for host in $1; do new_lines "$host" statuses | sed "s/^/$host: /"; done >"$work/statuses"
  echo "$(grep -cv ': ok$' "$work/statuses") of $(grep -c '' "$work/statuses") runs of status failed"
  [ -s "$work/statuses" ] && ! grep -v ': ok$' "$work/statuses"
}

# Each function makes glibc resolve the cluster's names. The file /etc/resolves-serf tells "lookups" so.

use_dnsmasq() {
  on "$1" sh -e <<'END'
systemctl disable --now systemd-resolved
serf-handler dns setup dnsmasq >/etc/serf-dnsmasq.conf
printf '%s\n' '[Service]' 'Type=forking' 'ExecStart=dnsmasq --no-resolv --conf-file=/etc/serf-dnsmasq.conf' \
  '[Install]' 'WantedBy=multi-user.target' >/etc/systemd/system/dnsmasq.service
systemctl enable --now dnsmasq
rm -f /etc/resolv.conf
echo 'nameserver 127.0.0.1' >/etc/resolv.conf
touch /etc/resolves-serf
END
}

# Follows the instructions that "dns setup" prints.
use_resolved() {
  on "$1" sh -e <<'END'
serf-handler dns setup >/run/dns-setup
file=$(sed -n 's/^# File: //p' /run/dns-setup)
install -D -m 644 /run/dns-setup "$file"
sed -n 's/^# Then run: //p' "$file" | sh -e
touch /etc/resolves-serf
END
}
