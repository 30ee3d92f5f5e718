# shellcheck shell=sh disable=SC2154
# Sourced by ./test: runs steps, records their results in target/test, and prints the summary. POSIX sh.
# Needs $forks, $options, $maven_options, $is_partial, $is_strict, environment.sh, partial-build.sh and testing.sh.

results=target/test

# Discards the results of the previous run.
begin() {
  mkdir -p target
  exec 8>target/test.lock
  if ! flock -n 8; then
    say "another ./test is running in this checkout; wait for it, or use a second checkout"
    exit 1
  fi
  if [ "$is_partial" ]; then begin_partial_build; else discard_partial_build; fi
  rm -rf "$results"
  mkdir "$results"
  started=$(date +%s)
  # Background steps ignore SIGINT.
  trap 'trap - INT; kill 0' INT
}

# Adds Maven options for the following steps. The command that reruns a failed test repeats them.
add_options() { maven_options="$maven_options $*" options="$options $*"; }
use_system_serf() { uses_system_serf=yes options="$options --system-serf"; }

# step NAME RERUN COMMAND...: runs a command. If it fails, the run continues, and the summary names the
# step and the command RERUN, which repeats it.
step() {
  name=$1 rerun=$2
  shift 2
  step_started=$(date +%s)
  echo "$options" >"$results/$name.options"
  # POSIX sh has no pipefail, so a file records the success.
  { if ("$@") 2>&1 8>&-; then : >"$results/$name.passed"; fi; } | tee "$results/$name.out"
  if has_passed "$name" && [ -f "$results/$name.skipped" ]; then
    say "$name: skipped"
  elif has_passed "$name"; then
    say "$name: passed in $(($(date +%s) - step_started)) s"
  else
    say "$name: FAILED after $(($(date +%s) - step_started)) s"
    echo "$name $rerun" >>"$results/failed-steps"
  fi
  echo "$name" >"$results/last-step"
}

has_passed() { [ -f "$results/$1.passed" ]; }

# check NAME COMMAND...: runs a script as a step that counts as one test. A script that cannot run prints
# "SCRIPT: skipped, REASON" and exits with 77. One that leaves out a part prints "SCRIPT: PART skipped, REASON".
check() {
  name=$1
  shift
  step "$name" "$*" run_check "$@"
  : >"$results/$name.options" # A script does not take them.
}

run_check() {
  {
    code=0
    "$@" 2>&1 || code=$?
    echo "$code" >"$results/$name.status"
  } | tee "$results/$name.log"
  sed -n "s/^check-[a-z-]*: \(.*skipped, \)/skipped\t$name\t\1/p" "$results/$name.log" | sed 's/\tskipped, /\t/' >"$results/$name.tests"
  if [ "$is_strict" ] && [ -s "$results/$name.tests" ]; then
    say "$name: with --strict, nothing may be skipped"
    sed -i 's/$/; with --strict, that fails the run/' "$results/$name.tests"
    return 1
  fi
  case $(cat "$results/$name.status") in
    0) printf 'passed\t%s\t\n' "$name" >>"$results/$name.tests" ;;
    77) [ -s "$results/$name.tests" ] && : >"$results/$name.skipped" ;;
    *) return 1 ;;
  esac
}

# Runs Maven in a step. Prints its progress, and keeps the whole log.
maven() {
  log=$results/$name.log
  # Debian's awk would hold back its input for minutes, until a buffer is full.
  awk='awk'
  if awk -W version 2>&1 </dev/null | grep -q mawk; then awk='awk -W interactive'; fi
  # The compiler allocates many short-lived objects: a larger young generation saves a tenth of its time.
  export MAVEN_OPTS="-Xms768m -Xmn512m -Xmx2g -XX:+UseTransparentHugePages ${MAVEN_OPTS:-}"
  {
    code=0
    # shellcheck disable=SC2086 # The options are a list of words.
    run_maven "$@" $maven_options 2>&1 || code=$?
    echo "status $code"
  } | tee "$log" | $awk -f scripts/testing/test-progress
  # With maven.test.failure.ignore, only the log shows that a test failed or its JVM crashed.
  if ! tail -n 1 "$log" | grep -q 'status 0$' || grep -q '^\[ERROR\]' "$log"; then
    say "the errors are marked [ERROR] in $log"
    return 1
  fi
}

# maven_tests MODULES OPTION...: runs the tests of the modules, which are separated by commas, in a step.
# A failure in one module does not keep the other modules from running.
maven_tests() {
  modules=$1 folders=$(echo "$1" | tr , ' ')
  shift
  if [ -z "$uses_system_serf" ] && [ -f "$results/serf-directory" ]; then PATH=$(cat "$results/serf-directory"):$PATH; fi
  for module in $folders; do
    rm -rf "$module"/target/*-reports
    order_tests "$module"
  done
  if [ "$is_partial" ]; then
    set -- "$@" -Dmaven.compiler.useIncrementalCompilation=false
    # Maven would repeat an earlier failure of a module that these depend on.
    rm -f ./*/target/failsafe-reports/failsafe-summary.xml
  fi
  status=0
  maven "$@" -pl "$modules" -am -Dquick -Dunit.forks="$forks" -Dintegration.forks="$forks" \
    -Dfaults.skip="$(faults_skip)" -Dmaven.test.failure.ignore \
    -Dsurefire.failIfNoSpecifiedTests=false -Dfailsafe.failIfNoSpecifiedTests=false || status=1
  # shellcheck disable=SC2086 # The folders are a list of words.
  find $folders -path '*/target/*-reports/TEST-*.xml' -print0 | xargs -0 scripts/testing/test-results "$log" >"$results/$name.tests"
  if [ "$status" = 0 ] && [ ! -s "$results/$name.tests" ]; then
    say "no test was run; check the name, and write a nested test as 'CLASS\$NESTED#METHOD'"
    return 1
  fi
  return "$status"
}

# test_sources -l|-L REGEX NAME: lists the test sources with this name that match (-l) or do not match (-L).
test_sources() { find -- */src/test/java -path "*/$3.java" -exec grep -E "$1" "$2" {} + || :; }

# Reads a list of test sources, and fails unless each class has a result. Maven is silent if a filter selects too little.
expect_results() {
  sed 's|.*/||; s|\.java$||' | sort -u >"$results/expected-classes"
  missing=$(cut -f 2 "$results"/*.tests | sed 's/[#$].*//' | sort -u | comm -13 - "$results/expected-classes" | xargs)
  [ -z "$missing" ] || { say "these classes belong to this tier, but have not run: $missing" && return 1; }
}

# Waits for the background steps, prints the summary, and ends the script.
finish() {
  wait
  touch "$results/failed-steps"
  # The output of an earlier step has scrolled away, and CI may keep only the end of the log.
  while read -r name _; do
    [ "$name" != "$(cat "$results/last-step")" ] || continue
    printf '\n== The end of the output of the step %s\n' "$name"
    grep -v 'Failures: 0, Errors: 0' "$results/$name.out" | tail -n 60
  done <"$results/failed-steps"
  say "finished in $(($(date +%s) - started)) s"
  exec scripts/testing/test-summary "$results"
}
