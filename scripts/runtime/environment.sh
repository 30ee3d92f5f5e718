# shellcheck shell=sh disable=SC2154
# Sourced by ./serf-handler and ./test: finds Java and other required programs. Installs missing packages
# where that is allowed; otherwise prints the command that installs them. POSIX sh.

say() {
  printf '%s: %s\n' "${0##*/}" "$*" >&2
}

require_linux() {
  kernel=$(uname -s 2>/dev/null) || return 0
  [ "$kernel" != Linux ] || return 0
  say "Linux is needed, but this system is $kernel; use a Linux virtual machine or container, or WSL 2 on Windows"
  exit 1
}
# Only Linux has this directory, and testing it starts no process.
[ -d /proc/self/ns ] || require_linux

# With a locale that this machine does not have, and with C as in cron, Java cannot open files whose names are
# not ASCII. ssh brings such locales along. The command tells all that Java would find.
[ "${LC_ALL:-}" = C.UTF-8 ] || [ "$(locale charmap 2>&1)" = UTF-8 ] ||
  export _SERF_HANDLER_CALLER_LC_ALL="${LC_ALL:-}" LC_ALL=C.UTF-8

# Sets java_home to the newest JDK >= 17, java_version to its number, and java_build to a name of its
# build that is safe in a path. Sets them to '' and fails if there is none. A runtime that was trimmed with jlink
# is the last choice if it lacks modules; java_lacks then lists them.
# $1 is "jdk" (with compiler) or "jre". Every start runs it, so only its last resort starts processes.
find_java() {
  java_home='' java_version=0 java_build='' java_lacks='' java_rank=0
  if [ -n "${SERF_HANDLER_JAVA_HOME:-}" ] && { [ ! -x "$SERF_HANDLER_JAVA_HOME/bin/java" ] || [ ! -r "$SERF_HANDLER_JAVA_HOME/release" ]; }; then
    say "SERF_HANDLER_JAVA_HOME is $SERF_HANDLER_JAVA_HOME, which has no JDK; correct or unset it"
    exit 1
  fi
  # The user's choice applies, even if it is not the newest.
  ! try_java "$1" "${SERF_HANDLER_JAVA_HOME:-}" 1 || return 0
  for candidate in "${JAVA_HOME:-}" /usr/lib/jvm/* /opt/java/* /usr/local/openjdk*; do
    try_java "$1" "$candidate" || :
  done
  [ -z "$java_home" ] || [ -n "$java_lacks" ] || return 0
  search_path try_java_directory "$1" || try_java_of_build "$1" || search_path try_java_program "$1" ||
    [ -n "$java_home" ]
}

# try_java KIND DIRECTORY [MINIMUM]: selects that Java if it is suitable, and better than the selected one.
try_java() {
  [ -n "$2" ] && [ -x "$2/bin/java" ] && [ -r "$2/release" ] || return 1
  [ "$1" = jre ] || [ -x "$2/bin/javac" ] || return 1
  # A Debian package that is unpacked but not configured has a dangling link here, and cannot start.
  [ ! -L "$2/lib/jvm.cfg" ] || [ -e "$2/lib/jvm.cfg" ] || return 1
  number='' build='' lacks=''
  while IFS= read -r line || [ -n "$line" ]; do
    case $line in
      IMPLEMENTOR=* | JAVA_RUNTIME_VERSION=*) [ -n "$number" ] || build=$build-${line#*=} ;;
      JAVA_VERSION=*)
        number=${line#*\"}
        number=${number%%[!0-9]*}
        [ $((${number:-0} + 1000)) -gt "$java_rank" ] || return 1 # Saves reading the long list of modules.
        ;;
      MODULES=*) find_lacking_modules "$line" && break ;;
    esac
  done <"$2/release"
  [ "${number:-0}" -ge "${3:-17}" ] || return 1
  rank=$number
  [ -n "$lacks" ] || rank=$((rank + 1000))
  [ "$rank" -gt "$java_rank" ] || return 1
  java_home=$2 java_version=$number java_lacks=$lacks java_rank=$rank
  name_build
}

# Sets lacks to the modules that serf-handler needs, and that the line MODULES="..." of a file "release" omits.
find_lacking_modules() {
  needed='java.logging java.management java.naming java.net.http jdk.net jdk.unsupported'
  # Since Java 22, java.base has the elliptic curves.
  [ "${number:-0}" -ge 22 ] || needed="$needed jdk.crypto.ec"
  for module in $needed; do
    case $1 in
      *[\"\ ]"$module"[\"\ ]*) ;;
      *) lacks=${lacks:+$lacks }$module ;;
    esac
  done
}

# search_path FUNCTION KIND: calls the function for each absolute directory of the PATH with a java, until it succeeds.
search_path() {
  unsearched=${PATH:-}:
  while [ -n "$unsearched" ]; do
    candidate=${unsearched%%:*} unsearched=${unsearched#*:}
    case $candidate in
      /*) if [ -x "$candidate/java" ] && "$1" "$2" "${candidate%/}"; then return 0; fi ;;
    esac
  done
  return 1
}

try_java_directory() { try_java "$1" "${2%/bin}"; }

# A checkout remembers the JDK that built it, because cron and the Serf agent have another PATH.
try_java_of_build() {
  [ "$1" = jre ] && [ -n "${stamp:-}" ] && [ -r "$home/app/target/java-home" ] &&
    IFS= read -r candidate <"$home/app/target/java-home" && try_java jre "$candidate"
}

# Follows a symbolic link, or asks the Java behind a shim, such as one of asdf or jenv, for its directory.
try_java_program() {
  candidate=$(readlink -f -- "$2/java") || return 1
  try_java "$1" "${candidate%/bin/java}" ||
    try_java "$1" "$("$2/java" -XshowSettings:properties -version 2>&1 </dev/null | sed -n 's/^ *java\.home = //p')"
}

# Says once why the selected Java is not that of JAVA_HOME.
explain_java() {
  # shellcheck disable=SC3013
  [ -n "${JAVA_HOME:-}" ] && [ -z "${SERF_HANDLER_JAVA_HOME:-}${java_is_explained:-}" ] &&
    [ ! "$JAVA_HOME" -ef "$java_home" ] || return 0
  java_is_explained=yes
  say "using Java $java_version in $java_home, the newest complete one found, instead of JAVA_HOME ($JAVA_HOME); to select a JDK 17 or newer, set SERF_HANDLER_JAVA_HOME"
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

# Provides the programs of the list "COMMAND:PACKAGE ..." ("jdk" stands for a JDK). It installs the Debian packages
# of the missing ones. Where that is impossible, ./mvnw replaces Maven, and the included Serf is built. If a program
# is still missing, it says what to install and ends the script. Needs $home, the checkout.
require() {
  find_missing "$@"
  [ -n "$missing" ] || return 0
  if [ -n "${installed:-}" ]; then
    say "missing: $missing; install it: apt install $missing (Debian's serf also starts a service that listens on all interfaces)"
    exit 1
  fi
  installer=$home/scripts/build/install-packages as_root=''
  [ "$(id -u)" = 0 ] || as_root=sudo
  if command -v apt-get >/dev/null && { [ -z "$as_root" ] || sudo -n true 2>/dev/null; } && install_missing; then
    [ -n "$jdk_package" ] || return 0
    # Without its package lists, apt could not tell that the default JDK is too old.
    missing=openjdk-17-jdk-headless
    if find_java jdk || { install_missing && find_java jdk; }; then return 0; fi
    say "the JDK of $jdk_package is older than 17; install a JDK 17 or newer from another source, and add it to the PATH or set SERF_HANDLER_JAVA_HOME to its directory"
    exit 1
  fi
  case $missing in
    maven) use_maven_wrapper ;;
    serf) build_serf ;;
    'maven serf') build_serf && use_maven_wrapper ;;
    *) false ;;
  esac || { explain_missing && exit 1; }
}

# Sets missing to the packages of the missing programs, and jdk_package to that of the JDK if it is among them.
find_missing() {
  missing='' jdk_package=''
  for pair; do
    what=${pair%%:*} package=${pair#*:}
    if [ "$what" = jdk ]; then
      ! find_java jdk || continue
      case $(apt-cache depends "$package" 2>/dev/null) in
        *openjdk-8-* | *openjdk-11-*) package=openjdk-17-jdk-headless ;;
      esac
      jdk_package=$package
    elif command -v "$what" >/dev/null 2>&1 || { [ "$what" = serf ] && use_built_serf; }; then
      continue
    fi
    missing=${missing:+$missing }$package
  done
}

install_missing() {
  say "installing $missing (Debian packages)"
  # shellcheck disable=SC2086 # A list of words.
  $as_root "$installer" $missing || { say "cannot install $missing; see the lines above" && return 1; }
}

explain_missing() {
  if command -v apt-get >/dev/null; then
    case $installer in
      *[!0-9A-Za-z/._+-]*) shown="'$(printf %s "$installer" | sed "s/'/'\\\\''/g")'" ;;
      *) shown=$installer ;;
    esac
    say "missing: $missing; install with:
    ${as_root:+$as_root }$shown $missing"
  else
    say "missing: $missing (the names of Debian's packages); install their equivalents, then run this again"
  fi
  for package in $missing; do
    case $package in
      "$jdk_package") echo "  Any JDK 17 or newer on the PATH is sufficient (Fedora: dnf install java-latest-openjdk-devel)." ;;
      maven) echo "  Maven is optional, because ./mvnw can download it." ;;
      serf) echo "  Any serf 0.9 or newer on the PATH is sufficient. With Go 1.21 or newer (https://go.dev/doc/install; Fedora: dnf install golang), this command builds Serf itself." ;;
    esac
  done >&2
}

use_maven_wrapper() {
  say "found no Maven that is new enough; using $home/mvnw, which downloads it once"
  export PATH="$home/scripts/build/wrapper:$PATH"
}

build_serf() {
  command -v go >/dev/null || [ -x /usr/local/go/bin/go ] || return 1
  say "found no serf on the PATH; building the included Serf with Go, as $home/target/serf/native/serf"
  build_included_serf
}

build_included_serf() {
  built_serf=$("$home/packaging/serf/build") && touch "$built_serf/serf" &&
    ln -sfn "${built_serf##*/}" "$home/target/serf/native" && export PATH="$PATH:$built_serf"
}

# Uses the result of build_serf, unless another version has been pinned since.
use_built_serf() {
  built_serf=$home/target/serf/native
  # shellcheck disable=SC3013
  [ -x "$built_serf/serf" ] && [ ! "$home/packaging/serf/go.mod" -nt "$built_serf/serf" ] && export PATH="$PATH:$built_serf"
}
