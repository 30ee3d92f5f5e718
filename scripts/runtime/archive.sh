# shellcheck shell=sh disable=SC2034,SC2154,SC3013
# Sourced by ./serf-handler and scripts/runtime/make-archive: finds the archive of loaded classes, which halves the
# start time (docs/adr/0009-start-up.md). Starts no processes, except for an agent: every start runs it.
# Needs $target, $java_home, $java_build and $java_version.
#
# An archive is valid for one build of Java and for the jars that it was made from. JDK 25.0.3 does not
# check this itself: it runs old classes after their jar was replaced. These files beside the archive
# detect it: a hard link to each jar (replaced), an empty file with the time of each jar (overwritten),
# and a link to the directory (copied checkout).

archives=$target/archives
archive_dir=$archives/$java_build

# Succeeds if the archive, or the record that none could be made, belongs to the present jars.
archive_fits() {
  [ "$archive_dir/target" -ef "$target" ] || return 1
  # A distribution may rebuild Java without changing its version.
  [ ! "$java_home/lib/modules" -nt "$archive_dir/java.time" ] || return 1
  for jar in "$target/serf-handler.jar" "$target"/lib/*.jar; do
    made_from=$archive_dir/${jar##*/}
    if [ ! "$jar" -ef "$made_from" ] || [ "$jar" -nt "$made_from.time" ] || [ "$jar" -ot "$made_from.time" ]; then
      return 1
    fi
  done
}

# Sets archive_name to the file for a command line. There are four, because a larger archive makes the start
# of event slower, and all of it is in the memory of an agent.
archive_for() {
  case ${1:-} in
    agent | watch) if may_listen "$@"; then archive_name=classes-ports; else archive_name=classes-agent; fi ;;
    etcd) archive_name=classes-agent ;;
    status | services | nodes | checks | why | history | tags | drain | undrain | config | doctor)
      archive_name=classes-commands
      ;;
    *) archive_name=classes ;;
  esac
}

# Succeeds if flags, variables or settings seem to open a port or socket. A wrong guess only costs memory.
may_listen() {
  settings=${SERF_HANDLER_CONFIG:-/etc/serf-handler/serf-handler.yml} before=''
  for word; do
    case $before:$word in
      --config:*) settings=$word ;;
      *:--config=*) settings=${word#*=} ;;
      *:--dev | *:--*-listen* | *:--api-socket*) return 0 ;;
    esac
    before=$word
  done
  [ -z "${SERF_HANDLER_API_LISTEN:-}${SERF_HANDLER_API_SOCKET:-}${SERF_HANDLER_DNS_LISTEN:-}${SERF_HANDLER_PEER_LISTEN:-}" ] ||
    return 0
  # Not a pipe: Java has to read it.
  [ -f "$settings" ] && grep -qsE '^[^#]*(listen|socket)' -- "$settings"
}

# Sets archive_flag to the JVM's option for the archive $1.
archive_option() {
  if [ "$java_version" -ge 24 ]; then
    archive_flag=-XX:AOTCache=$1
  elif [ "${1##*/}" = classes-ports ]; then
    # This archive is a layer on top of another; see make-archive.
    archive_flag=-XX:SharedArchiveFile=${1%/*}/classes:$1
  else
    archive_flag=-XX:SharedArchiveFile=$1
  fi
}

# By default Java starts programs through its file lib/jspawnhelper, which refuses a JVM of another build:
# after an update of Java, a running service could start none (JDK-8325621). A fork takes 1 to 3 ms longer.
fork_flag=-Djdk.lang.Process.launchMechanism=FORK

# Both functions set jvm_flags, a list of words. -Xlog:disable: Serf would take a warning of Java about the
# archive as the answer to a query. Unknown options are ignored, for later versions of Java.
resident_flags() {
  jvm_flags='-XX:+IgnoreUnrecognizedVMOptions -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData'
  jvm_flags="$jvm_flags -Xlog:disable -XX:ReservedCodeCacheSize=16m $fork_flag"
  # With pages of 64 KiB, as on some arm64 systems, Java refuses stacks below 448 KiB.
  jvm_flags="$jvm_flags -Xss512k"
  # The young generation, all of which is in use again and again, grows with the old one.
  jvm_flags="$jvm_flags -Xms6m -XX:NewSize=2m -XX:MaxNewSize=5m"
  # A daemon with ports grows to this size while it starts. Java refuses an initial size above the maximum.
  case ${archive_name:-}:${SERF_HANDLER_HEAP:-} in
    *:?[mM] | *:1?[mM] | *[kK]) ;;
    classes-ports:*) jvm_flags="$jvm_flags -Xms14m -XX:NewSize=4m" ;;
  esac
  # One compiler thread keeps up with a daemon.
  jvm_flags="$jvm_flags -XX:CICompilerCount=1"
  # An archive at its original address stays in its file: it is not copied to change the addresses.
  jvm_flags="$jvm_flags -XX:+UnlockDiagnosticVMOptions -XX:ArchiveRelocationMode=0"
  # Else a thread of Java wakes four times a second to look for unused locks.
  jvm_flags="$jvm_flags -XX:AsyncDeflationInterval=10000"
  # Give back what only a burst of work has needed.
  jvm_flags="$jvm_flags -XX:TrimNativeHeapInterval=10000 -XX:MaxHeapFreeRatio=40 -XX:-ShrinkHeapInSteps"
  # Else a full collection leaves up to 5 % of the heap as gaps, which count as used.
  jvm_flags="$jvm_flags -XX:MarkSweepDeadRatio=0"
}

one_shot_flags() {
  jvm_flags='-XX:+IgnoreUnrecognizedVMOptions -XX:TieredStopAtLevel=1 -XX:-UsePerfData -Xlog:disable'
  jvm_flags="$jvm_flags $fork_flag"
  # The program ends before compiled code pays off: compile later, and cheaply.
  jvm_flags="$jvm_flags -XX:CompileThresholdScaling=2 -XX:CICompilerCount=1 -XX:C1MaxInlineSize=8"
  if [ "$java_version" -lt 18 ]; then
    # Java 17 can read objects from an archive only with G1.
    jvm_flags="$jvm_flags -XX:+UseG1GC -XX:ParallelGCThreads=1 -XX:ConcGCThreads=1"
    # The default on Linux. Without it, the first channel searches every jar for another provider.
    jvm_flags="$jvm_flags -Djava.nio.channels.spi.SelectorProvider=sun.nio.ch.EPollSelectorProvider"
  else
    jvm_flags="$jvm_flags -XX:+UseSerialGC"
  fi
  # An archive at its original address does not have to be relocated.
  jvm_flags="$jvm_flags -XX:+UnlockDiagnosticVMOptions -XX:ArchiveRelocationMode=0"
  # Do not compile what the training run compiled: the program ends before that pays off.
  jvm_flags="$jvm_flags -XX:-AOTReplayTraining"
  # The default of Java 25. With it Java does not read its security settings.
  jvm_flags="$jvm_flags -Djdk.includeInExceptions=hostInfoExclSocket"
  # Do not generate bytecode for the few reflective calls inside the JDK.
  jvm_flags="$jvm_flags -Djdk.reflect.useNativeAccessorOnly=true"
}
