# shellcheck shell=sh
# Sourced by check-units, cluster.sh and machines: builds a private systemd, which has its own namespaces
# and a copy-on-write root, so that it does not change the host. POSIX sh.

cgroup_root() { findmnt -n -t cgroup2 -o TARGET | head -n 1; }
remove_cgroup() { find "$1" -depth -type d -exec rmdir {} + 2>/dev/null || :; }

# Prints the reason if this host lacks what a private systemd needs, or one of the given programs.
missing_requirement() { # PROGRAM...
  for need in unshare setpriv pivot_root findmnt systemctl journalctl "$@"; do
    command -v "$need" >/dev/null || { echo "$need is missing" && return; }
  done
  if [ "$(id -u)" != 0 ]; then
    echo "it needs root"
  elif [ -z "$(cgroup_root)" ]; then
    echo "there are no cgroups of version 2"
  fi
}

# Replaces this shell with a command in a cgroup, which becomes the root of a cgroup namespace that the
# command creates. Call it in a subshell.
exec_in_cgroup() { # CGROUP COMMAND...
  echo 0 >"$1/cgroup.procs"
  shift
  exec "$@"
}

# Mounts a root file system at DISK/root, and sets $new to that path. DISK/up receives the changes.
# The caller must be in new mount, process and cgroup namespaces.
mount_root() { # DISK LOWER_DIRECTORIES
  new=$1/root
  mkdir -p "$1/up" "$1/work" "$new"
  mount -t overlay -o "lowerdir=$2,upperdir=$1/up,workdir=$1/work" overlay "$new"
  mount -t proc proc "$new/proc"
  mount -t sysfs -o ro sysfs "$new/sys"
  mount -t tmpfs tmpfs "$new/sys/fs/cgroup"
  mount -t cgroup2 cgroup2 "$new/sys/fs/cgroup"
  mount -t tmpfs -o mode=755 tmpfs "$new/run"
  mount -t tmpfs -o mode=1777 tmpfs "$new/tmp"
  mount -t tmpfs -o mode=755 tmpfs "$new/dev"
  mkdir "$new/dev/pts" "$new/dev/shm"
  mount -t devpts -o newinstance devpts "$new/dev/pts"
  ln -s pts/ptmx "$new/dev/ptmx"
  for device in null zero full random urandom tty; do
    touch "$new/dev/$device"
    mount --bind "/dev/$device" "$new/dev/$device"
  done
  # Read-only, so that systemd does not change kernel limits of the host.
  mount --bind "$new/proc/sys" "$new/proc/sys"
  mount -o remount,bind,ro "$new/proc/sys"
}

# Makes $new the root directory and replaces process 1 with systemd, which starts the given unit.
exec_systemd() { # UNIT
  cd "$new" || exit
  mkdir -p before
  pivot_root . before
  cd /
  umount -l /before
  # The clock and the kernel's modules are shared with the host.
  exec env -i container=private PATH="$PATH" setpriv --bounding-set -sys_time,-sys_module \
    /lib/systemd/systemd --system --unit="$1" --log-target=null --show-status=no </dev/null
}

# Rebuilds packages from their installed files, and makes them the only ones that apt can install.
# Run it only below a private root.
offer_packages() { # REPOSITORY PACKAGE...
  repository=$1
  mkdir -p "$repository"
  shift
  for offered; do
    tree=$repository/$offered
    mkdir -p "$tree/DEBIAN"
    dpkg -L "$offered" | while IFS= read -r file; do
      if [ -d "$file" ]; then
        mkdir -p "$tree$file"
      elif [ -e "$file" ]; then # Small images omit the documentation.
        cp -a "$file" "$tree$file"
      fi
    done
    dpkg-query -s "$offered" |
      grep -E '^(Package|Version|Architecture|Maintainer|Depends|Pre-Depends|Description):' >"$tree/DEBIAN/control"
    for file in conffiles preinst postinst prerm postrm; do
      [ ! -e "/var/lib/dpkg/info/$offered.$file" ] || cp "/var/lib/dpkg/info/$offered.$file" "$tree/DEBIAN/$file"
    done
    dpkg-deb -Znone --build "$tree" >/dev/null
    rm -r "$tree"
    dpkg-deb -f "$tree.deb"
    echo "Filename: ./$offered.deb"
    echo "Size: $(stat -c %s "$tree.deb")"
    echo "SHA256: $(sha256sum "$tree.deb" | cut -d ' ' -f 1)"
    echo
  done >"$repository/Packages"
  rm -rf /etc/apt/sources.list.d
  echo "deb [trusted=yes] file:$repository ./" >/etc/apt/sources.list
  apt-get -q update >/dev/null
}

# Prints the snippets of a kind below a heading of a page of the manual.
snippets_of() { # FILE HEADING KIND
  awk -v heading="$2" -v kind="$3" '/^## / { on = $0 == "## " heading }
    /^```/ { in_it = on && $0 == "```" kind; next } in_it' "$1"
}
