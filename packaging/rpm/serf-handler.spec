Name: serf-handler
Version: %{version}
Release: 1
Summary: Service discovery and configuration files from a Serf cluster
License: Apache-2.0 AND MIT AND BSD-2-Clause AND BSD-3-Clause AND MPL-2.0
URL: https://github.com/serfhandler/serf-handler
AutoReqProv: no
# Not every Java provides java-headless with its epoch, or at all.
Requires: (java-headless >= 1:17 or java-17-headless or java-21-headless or java-25-headless or java-17 or java-21 or java-25)
Requires: systemd
Recommends: perl-interpreter
Requires(pre): /usr/sbin/useradd

%description
Provides service discovery and health checks without central servers, through
generated files, HAProxy, nginx, DNS and a subset of Consul's HTTP API.
Distributes configuration with rolling updates, and runs handlers for Serf's
events and queries.

%install
cp -a '%{staged}/.' '%{buildroot}'

%files
%defattr(-,root,root)
%dir /etc/serf-handler
%config(noreplace) /etc/serf-handler/serf-handler.yml
/usr/bin/serf-handler
/usr/lib/systemd/system/serf-handler.service
/usr/lib/systemd/system/serf-handler-leave.service
/usr/libexec/serf-handler
/usr/share/bash-completion/completions/serf-handler
/usr/share/fish/vendor_completions.d/serf-handler.fish
/usr/share/zsh/site-functions/_serf-handler
/usr/share/man/man1/serf-handler*
/usr/share/man/man5/serf-handler*
%doc /usr/share/doc/serf-handler
/var/cache/serf-handler

%pre
id serf-handler >/dev/null 2>&1 ||
  useradd --system --user-group --home-dir /var/lib/serf-handler --no-create-home --shell /sbin/nologin serf-handler

%posttrans
# The old version has opened all its jars and runs on until here.
[ -d /var/lib/serf-handler ] || install -d -o serf-handler -g serf-handler /var/lib/serf-handler
/usr/libexec/serf-handler/scripts/runtime/make-archive /usr/libexec/serf-handler >/dev/null 2>&1 </dev/null || :
/usr/libexec/serf-handler/scripts/runtime/keep-serf || :
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || :
  # Updates the Serf agent of init or join for its next start, without restarting it.
  [ ! -e /etc/serf/serf-handler.json ] || serf-handler prepare-serf >/dev/null || :
  # See %%preun.
  if /usr/libexec/serf-handler/scripts/runtime/local-serf info 2>/dev/null | grep -q serf_handler; then /usr/libexec/serf-handler/scripts/runtime/local-serf tags -delete serf_handler >/dev/null || :; fi
  systemctl try-restart serf-handler.service 'serf-handler-watch*' 'serf-handler-directory*' || :
fi

%transfiletriggerin -- /usr/lib/jvm
# After an update of Java.
/usr/libexec/serf-handler/scripts/runtime/make-archive /usr/libexec/serf-handler >/dev/null 2>&1 </dev/null || :

%transfiletriggerpostun -- /usr/lib/jvm
# After the removal of a Java.
/usr/libexec/serf-handler/scripts/runtime/make-archive /usr/libexec/serf-handler >/dev/null 2>&1 </dev/null || :

%preun
if [ "$1" = 0 ]; then
  [ ! -d /run/systemd/system ] || systemctl --no-reload disable --now serf-handler.service serf-handler-leave.service || :
  # A pending join cannot complete without the program, and its token is a secret.
  [ ! -e /etc/systemd/system/serf-handler-join.service ] || systemctl --no-reload disable --now serf-handler-join.service || :
  rm -f /etc/serf-handler/pending-join.token /etc/systemd/system/serf-handler-join.service
  # Else serf-handler status on other nodes would go on missing it here.
  /usr/libexec/serf-handler/scripts/runtime/local-serf tags -set serf_handler=removed -delete config_peer >/dev/null 2>&1 || :
  # systemd ignores the failure of a command that begins with "-".
  units=$(grep -Els '^Exec[A-Za-z]*=([^-].*)?serf-handler ' /etc/systemd/system/*.service /etc/systemd/system/*.d/*.conf | paste -sd ' ')
  [ -z "$units" ] || echo "serf-handler: remove its commands from these units, which fail without it at their next start: $units" >&2
  rm -rf /var/cache/serf-handler/*
  # See keep-serf. The Serf agent outlasts the package.
  if [ ! -e /etc/serf/serf-handler.json ] && ! pidof /usr/libexec/serf-handler-node/serf >/dev/null 2>&1; then
    [ "$(readlink /usr/bin/serf)" != /usr/libexec/serf-handler-node/serf ] || rm /usr/bin/serf
    rm -rf /usr/libexec/serf-handler-node
  fi
fi

%postun
[ ! -d /run/systemd/system ] || systemctl daemon-reload || :
