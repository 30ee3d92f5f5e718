# shellcheck shell=sh
# Functions that make-data and make-messages use to start nodes. Logs go to logs/ in the working directory.
wait_for() { # WHAT COMMAND...
  what=$1
  shift
  tries=0
  until "$@" >/dev/null 2>&1; do
    tries=$((tries + 1))
    if [ $tries = 200 ]; then
      echo "${0##*/}: no $what; the logs:" >&2
      tail -n 20 logs/* >&2
      exit 1
    fi
    sleep 0.3
  done
}
start() { # LOG COMMAND...
  log=$1
  shift
  setsid "$@" >"logs/$log" 2>&1 </dev/null &
}
serf_agent() { # NAME ADDRESS OPTION...
  name=$1 address=$2
  shift 2
  start "serf-$name" serf agent -node "$name" -bind "$address:7946" -rpc-addr "$address:7373" -profile local "$@"
}
signing_keys() { # NAME...; writes each NAME.key, and prints the public keys, separated by commas.
  for name; do
    "${program:?}" config keygen "$name" --out="$name.key" 2>&1 | grep -oE "$name:[A-Za-z0-9_-]+" | head -n 1
  done | paste -s -d ,
}
