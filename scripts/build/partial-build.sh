# shellcheck shell=sh disable=SC2154
# Keeps the classes of "./test CLASS" out of all other builds. POSIX sh. Needs $home.
#
# A partial build compiles only the changed sources. Their dependants may then be stale, for example because
# they contain an inlined constant, but Maven considers them current.

# Whatever is newer than this file comes from a partial build. It is created first, so an interruption is safe.
partial_since=$home/target/partial-since

begin_partial_build() { [ -f "$partial_since" ] || : >"$partial_since"; }

# built_partially PATH NAME: returns whether a partial build has written a file in PATH that matches NAME.
built_partially() {
  [ -f "$partial_since" ] && [ -n "$(find "$1" -name "$2" -newer "$partial_since" -print -quit 2>/dev/null)" ]
}

# Deletes all classes that a partial build may have left stale.
discard_partial_build() (
  [ -f "$partial_since" ] || return 0
  stale='' main_is_stale=''
  # Each module depends only on earlier ones.
  for module in testkit client core app handler-test benchmarks examples/fleet; do
    if [ "$main_is_stale" ] || built_partially "$home/$module/target/classes" '*.class'; then
      main_is_stale=yes
      stale="$module/target/test-classes $module/target/classes $stale"
    elif built_partially "$home/$module/target/test-classes" '*.class'; then
      stale="$module/target/test-classes $stale"
    fi
  done
  if [ "$main_is_stale" ] || built_partially "$home/app/target/built" built; then
    touch -c -t 198001010000 "$home/app/target/built" # Makes the launcher build again.
  fi
  # The dependants are deleted first, so that the next call completes an interrupted one.
  for folder in $stale; do
    [ ! -d "$home/$folder" ] || find "$home/$folder" -name '*.class' -delete
  done
  rm -f "$partial_since"
)
