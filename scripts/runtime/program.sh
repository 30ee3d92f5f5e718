# shellcheck shell=sh disable=SC2154
# Sourced by ./serf-handler for run and once, which start a program. This shell does what Java cannot do: it
# replaces itself with the program, or receives all signals for it (docs/adr/0031-transparent-run.md). The other
# side is the class Launcher. Needs $java_home, $jvm_flags, $archive_flag and $caller_umask.

# Succeeds if a command line leaves nothing to supervise. --kill-timeout needs a supervisor.
is_unsupervised() {
  unsupervised=''
  [ "$1" != once ] || unsupervised=yes
  for word; do
    case $word in
      --) break ;;
      --once) unsupervised=yes ;;
      --kill-timeout*) return 1 ;;
    esac
  done
  [ "$unsupervised" ]
}

# Sets program_flags. Java reads the caller's environment from /proc, where this shell has not changed it.
describe_launcher() {
  # Not $$: /proc may belong to another PID namespace.
  read -r proc_id word </proc/self/stat
  program_flags="-Dserf-handler.launcher.pid=$proc_id -Dserf-handler.launcher.umask=$caller_umask"
}

# Runs Java with the given arguments, then the shell commands that Java wrote to a pipe. They end with exec.
exec_program() {
  describe_launcher
  # Process 1 receives only the signals that it handles.
  if [ $$ = 1 ]; then
    trap 'exit 129' HUP
    trap 'exit 130' INT
    trap 'exit 131' QUIT
    trap 'exit 143' TERM
  fi
  { true 8>&1; } 2>/dev/null || exec >/dev/null # A closed descriptor cannot be copied.
  {
    # shellcheck disable=SC2086 # The flags are lists of words.
    _SERF_HANDLER_COMMANDS=$(
      exec "$java_home/bin/java" $jvm_flags ${archive_flag:+"$archive_flag"} $program_flags \
        -Dserf-handler.launcher.commands=/proc/self/fd/9 "$@" 9>&1 >&8 8>&-
    ) || exit
  } 8>&1
  eval "$_SERF_HANDLER_COMMANDS"
  exit
}

# Runs Java with the given arguments, and writes the name of each signal to a pipe that Java reads.
supervise_program() {
  describe_launcher
  # A here-document provides a pipe without a writable directory.
  exec 8<<END

END
  exec 9>>/proc/self/fd/8
  signals='HUP INT QUIT ABRT USR1 USR2 PIPE ALRM TERM CONT URG XCPU XFSZ VTALRM PROF WINCH IO PWR SYS TRAP'
  # On a terminal, these must stop the whole job.
  (exec </dev/tty) 2>/dev/null || signals="$signals TSTP TTIN TTOU"
  signal=34 # The real-time signals.
  while [ $signal -le 64 ]; do
    signals="$signals $signal" signal=$((signal + 1))
  done
  for signal in $signals; do
    # shellcheck disable=SC2064 # The name is expanded now.
    command trap "interrupted=yes; echo $signal >&9" "$signal" 2>/dev/null || :
  done

  # Java would raise the limit of open files, and print a thread dump into the program's output for Ctrl-\.
  program_flags="$program_flags -XX:-MaxFDLimit -XX:+DisplayVMOutputToStderr"
  # shellcheck disable=SC2086 # The flags are lists of words.
  set -- "$java_home/bin/java" $jvm_flags ${archive_flag:+"$archive_flag"} $program_flags \
    -Dserf-handler.launcher.signals=/proc/self/fd/8 "$@"
  # A background process ignores SIGINT and SIGQUIT. Only bash can undo that itself.
  if /usr/bin/env --default-signal=INT /bin/sh -c : 2>/dev/null; then
    # shellcheck disable=SC2016 # env would take a path with = for a variable.
    set -- /usr/bin/env --default-signal=INT /bin/sh -c 'exec "$@"' sh "$@"
  fi
  { true 7<&0; } 2>/dev/null || exec </dev/null # A closed descriptor cannot be copied.
  # A background process would read from /dev/null.
  { (trap - INT QUIT && exec "$@" <&7 7<&- 9>&-) & } 7<&0
  java=$!

  # As process 1, the shell also reaps orphans while it waits.
  while :; do
    interrupted='' status=0
    wait $java || status=$?
    [ "$interrupted" ] && [ $status -gt 128 ] || exit $status
    if ! kill -0 $java 2>/dev/null; then
      # Java exited as the signal arrived. 127 means that the first wait already returned its status.
      wait $java 2>/dev/null && exit
      again=$?
      [ $again = 127 ] || status=$again
      exit $status
    fi
  done
}
