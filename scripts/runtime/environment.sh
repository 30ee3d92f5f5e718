# shellcheck shell=sh disable=SC2154
# Sourced by ./serf-handler and ./test: finds Java and other required programs. Installs missing packages
# where that is allowed; otherwise prints the command that installs them. POSIX sh.

# With a locale that this machine does not have, and with C as in cron, Java cannot open files whose names are
# not ASCII. ssh brings such locales along. The command tells all that Java would find.
[ "${LC_ALL:-}" = C.UTF-8 ] || [ "$(locale charmap 2>&1)" = UTF-8 ] || export LC_ALL=C.UTF-8

# Sets java_home to the newest JDK >= 17, java_version to its number, and java_build to a name of its
# build that is safe in a path. Sets them to '' and fails if there is none.
# $1 is "jdk" (with compiler) or "jre". Starts no processes, because every start runs it.
find_java() {
  java_home='' java_version=0 java_build=''
  if [ -n "${SERF_HANDLER_JAVA_HOME:-}" ] && { [ ! -x "$SERF_HANDLER_JAVA_HOME/bin/java" ] || [ ! -r "$SERF_HANDLER_JAVA_HOME/release" ]; }; then
    say "SERF_HANDLER_JAVA_HOME is $SERF_HANDLER_JAVA_HOME, which has no JDK; correct or unset it"
    exit 1
  fi
  for candidate in "${SERF_HANDLER_JAVA_HOME:-}" "${JAVA_HOME:-}" /usr/lib/jvm/* /opt/java/* /usr/local/openjdk*; do
    if [ -z "$candidate" ] || [ ! -x "$candidate/bin/java" ] || [ ! -r "$candidate/release" ]; then continue; fi
    if [ "$1" = jdk ] && [ ! -x "$candidate/bin/javac" ]; then continue; fi
    # A Debian package that is unpacked but not configured has a dangling link here, and cannot start.
    if [ -L "$candidate/lib/jvm.cfg" ] && [ ! -e "$candidate/lib/jvm.cfg" ]; then continue; fi
    number='' build=''
    while IFS= read -r line || [ -n "$line" ]; do
      case $line in
        IMPLEMENTOR=* | JAVA_RUNTIME_VERSION=*) build=$build-${line#*=} ;;
        JAVA_VERSION=*)
          number=${line#*\"}
          number=${number%%[!0-9]*}
          break
          ;;
      esac
    done <"$candidate/release"
    [ -n "$number" ] || continue
    if [ -n "${SERF_HANDLER_JAVA_HOME:-}" ] && [ "$candidate" = "$SERF_HANDLER_JAVA_HOME" ]; then
      # The user's choice counts, even if it is not the newest.
      java_home=$candidate java_version=$number
      name_build
      return 0
    fi
    if [ "$number" -ge 17 ] && [ "$number" -gt "$java_version" ]; then
      java_home=$candidate java_version=$number newest=$build
    fi
  done
  [ -n "$java_home" ] || return 1
  build=$newest
  name_build
}

# Sets java_build from $build, for example `-"Debian"-"17.0.15+6"`, without characters that are unsafe in a path.
name_build() {
  java_build=$java_version
  while [ -n "$build" ]; do
    rest=${build#?}
    letter=${build%"$rest"}
    case $letter in
      [0-9A-Za-z.+-]) java_build=$java_build$letter ;;
    esac
    build=$rest
  done
}

# Installs missing Debian packages from the list "COMMAND:PACKAGE ..." ("jdk" stands for a JDK). Without
# permission it prints the command to run and ends the script. Needs $home, the checkout.
require() {
  missing='' jdk_package=''
  for pair in "$@"; do
    what=${pair%%:*} package=${pair#*:}
    if [ "$what" = jdk ]; then
      find_java jdk || { jdk_package=$package && missing="$missing $package"; }
    elif ! command -v "$what" >/dev/null 2>&1; then
      missing="$missing $package"
    fi
  done
  [ -n "$missing" ] || return 0
  missing=${missing# }
  if [ -n "${installed:-}" ]; then
    say "missing: $missing; install it: apt install $missing (Debian's serf also starts a service that listens on all interfaces)"
    exit 1
  fi
  if ! command -v apt-get >/dev/null 2>&1; then
    say "missing: $missing (the names of Debian's packages); install a JDK 17 or newer, Maven 3.8 or newer and serf 0.9 or newer, then run this again"
    exit 1
  fi
  installer=$home/scripts/build/install-packages
  case $installer in
    *[!0-9A-Za-z/._+-]*) shown="'$(printf %s "$installer" | sed "s/'/'\\\\''/g")'" ;;
    *) shown=$installer ;;
  esac
  as_root=''
  if [ "$(id -u)" != 0 ]; then
    as_root=sudo
    if ! sudo -n true 2>/dev/null; then
      say "missing: $missing; install with:
    sudo $shown $missing"
      exit 1
    fi
  fi
  say "installing $missing (Debian packages)"
  # The list is a list of words.
  # shellcheck disable=SC2086
  if ! $as_root "$installer" $missing; then
    say "cannot install $missing; see the lines above, then run:
    ${as_root:+$as_root }$shown $missing"
    exit 1
  fi
  case " $missing " in
    *" ${jdk_package:-none} "*)
      # The default of an older distribution.
      if ! find_java jdk; then
        say "the JDK of $jdk_package is older than 17; install a JDK 17 or newer from another source and set SERF_HANDLER_JAVA_HOME to its directory"
        exit 1
      fi
      ;;
  esac
}

say() {
  printf '%s: %s\n' "${0##*/}" "$*" >&2
}
