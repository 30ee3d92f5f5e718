# shellcheck shell=sh disable=SC2154
# Sourced by ./serf-handler: builds the program if it was never built or a source is newer.
# Needs $home, $target, $stamp and environment.sh.

# shellcheck source=scripts/build/partial-build.sh
. "$home/scripts/build/partial-build.sh"
# "./test CLASS" sets this to false, with which Maven compiles only the changed sources.
compiles_all=true
# Tests that do not use the launcher set this to false.
makes_archive=true
# Whether a build of the same sources is out of date if it names another commit. The comparison runs git.
compares_commit=false
# What the command needs after the build, so that a missing program is reported first.
also_required=''

build() {
  require_linux
  if ! mkdir -p "$target" 2>/dev/null || [ ! -w "$target" ]; then
    say "not built yet, and $target is not writable; run once as the owner of the checkout: $home/serf-handler --version"
    exit 1
  fi
  require jdk:default-jdk-headless mvn:maven ${also_required:+"$also_required"}
  find_java jdk
  # Two starts at the same time must not build into the same folder.
  exec 9>"$target/build.lock"
  flock 9
  if [ -f "$stamp" ] && [ -z "$(newer_sources)" ]; then
    exec 9>&-
    return 0
  fi
  say "building (this takes a minute or two; the first build also downloads libraries)"
  explain_java
  build_log=$target/build.log
  [ "$compiles_all" = false ] || discard_partial_build
  # Until the new build is complete, events and the services of other users start the last one.
  if [ -f "$stamp" ]; then
    rm -rf "$target/last" "$target/last.new"
    mkdir "$target/last.new"
    : >"$target/last.new/archives" # Prevents archives of classes.
    cp -al "$stamp" "$target/serf-handler.jar" "$target/lib" "$target/last.new"
    mv "$target/last.new" "$target/last"
  fi
  rm -f "$stamp"
  # Maven overwrites an existing jar in place, which would break running processes.
  rm -rf "${target:?}/serf-handler.jar" "${target:?}/lib"
  # Sources that are saved during the build count as newer.
  "$home/scripts/build/commit" >"$stamp.new"
  printf '%s\n' "$java_home" >"$target/java-home"
  started=$(date +%s)
  # POSIX sh has no pipefail, so the status is the last line.
  {
    code=0
    case $(JAVA_HOME=$java_home mvn -B --version 2>&1 9>&-) in
      *'Apache Maven 3.'[0-7].*) use_maven_wrapper ;;
    esac
    JAVA_HOME=$java_home mvn -B -Dstyle.color=never -Dquick -Dmaven.test.skip=true \
      -Dmaven.compiler.useIncrementalCompilation="$compiles_all" -f "$home/pom.xml" -pl app -am package 2>&1 9>&- || code=$?
    echo "status $code"
  } |
    tee "$build_log" | build_progress
  # Maven's last line may have no line end.
  if [ ! -f "$target/serf-handler.jar" ] || ! tail -n 1 "$build_log" | grep -q 'status 0$'; then
    # ./mvnw does not mark its errors.
    grep -m 5 '^\[ERROR\]' "$build_log" >&2 || tail -n 5 "$build_log" >&2
    say "the build failed; the whole log is $build_log"
    exit 1
  fi
  mv "$stamp.new" "$stamp"
  exec 9>&-
  [ "$makes_archive" = false ] || make_archive
  if [ "$(id -u)" = 0 ]; then
    # So that the owner of the checkout can build again.
    chown -R --reference="$home" "$home"/*/target
  fi
  say "built in $(($(date +%s) - started)) s"
}

# Optional: without the archive starts are slower.
make_archive() {
  find_java jre || return 0
  "$home/scripts/runtime/make-archive" "$target" "$java_home" "$java_version" "$java_build" >/dev/null 2>&1 </dev/null || :
}

# Prints a file if the last build is out of date.
newer_sources() {
  if [ "$compiles_all" = true ] && built_partially "$stamp" built; then echo "$stamp"; fi
  if [ "$compares_commit" = true ] && names_another_commit; then echo "$stamp"; fi
  # The jar includes the manual, but an ordinary start need not wait for a changed page.
  [ "$compares_commit" = false ] || find "$home/docs" -newer "$stamp" -print -quit 2>/dev/null || :
  find "$home/pom.xml" "$home"/*/pom.xml "$home/client/src/main" "$home/core/src/main" "$home/app/src/main" \
    -newer "$stamp" -print -quit 2>/dev/null
}

# The stamp has the commit of the launcher's last build, and the resource has that of Maven's last run.
names_another_commit() {
  commit=$("$home/scripts/build/commit")
  [ "$commit" != unknown ] && grep -qsvxF "$commit" "$stamp" "$target/classes/io/github/serfhandler/app/commit.txt"
}

# Shows the progress: one changing line on a terminal, otherwise one line for each module.
build_progress() {
  downloads=0
  while IFS= read -r line; do
    case $line in
      '[INFO] Building serf-handler '[a-z]*' ['*) step=${line#'[INFO] Building serf-handler '} ;;
      *Downloaded\ from*)
        downloads=$((downloads + 1))
        [ -t 2 ] || continue
        ;;
      *) continue ;;
    esac
    module=${step:-}
    module=${module%% *}
    if [ -t 2 ]; then
      printf '\r\033[K  %s (%s files fetched)' "${module:-start}" "$downloads" >&2
    elif [ -n "$module" ]; then
      printf '  %s\n' "$module" >&2
    fi
  done
  [ ! -t 2 ] || printf '\r\033[K' >&2
}
