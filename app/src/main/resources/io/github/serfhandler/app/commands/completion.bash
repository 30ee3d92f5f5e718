# bash completion for serf-handler, printed by: serf-handler completion bash

_serf_handler() {
  local word=${COMP_WORDS[COMP_CWORD]} previous=${COMP_WORDS[COMP_CWORD - 1]}
  local command='' flag='' words='' commands name values
  if ((COMP_CWORD > 1)); then
    command=${COMP_WORDS[1]}
    case $command in
      help | tags | config | watch | haproxy | dns) ((COMP_CWORD == 2)) || command+=" ${COMP_WORDS[2]}" ;;
    esac
  fi
  # Bash makes a word of its own of the = in --flag=value.
  case $word:$previous in
    =:--*) flag=$previous word='' ;;
    *:=) flag=${COMP_WORDS[COMP_CWORD - 2]} ;;
    *:--*) flag=$previous ;;
  esac
  # Each line has the commands, and the flag or word that can follow them, or its values.
  while IFS=';' read -r commands name values; do
    if [[ $commands == *"|$command|"* ]]; then
      if [[ $flag && $name == "$flag=" ]]; then
        words=$values
        break
      fi
      words+=" ${name:-$values}"
    fi
  done <<'END'
||help|;init;
|init|join|;--product=;
|init|join|;--advertise=;
|init|join|;--name=;
|init|join|;--zone=;
|init|join|;--role=;
|init|join|;--trust=;
|init|join|;--docker;
|init|join|remove|;--dry-run;
|init|join|invite|leave|remove|rotate-keys|prepare-serf|agent|event|members|render|run|once|etcd|status|services|nodes|checks|why|history|tags add|tags remove|tags list|drain|undrain|config publish|config set|config edit|config get|config list|config status|config history|config diff|config rollback|config delete|config restore|config export|config import|config keygen|config resign|watch etcd|watch dir|watch store|haproxy setup|dns setup|from-consul|ui|doctor|completion|;--help;
||help|;join;
|join|;--token-file=;FILE
|join|;--retry;
|join|;--secret-file=;FILE
|join|;--seed=;
|join|;--ephemeral;
|join|;--no-ephemeral;
|join|invite|remove|rotate-keys|agent|event|members|render|once|etcd|status|services|nodes|why|tags add|tags remove|tags list|drain|undrain|config publish|config set|config edit|config status|config rollback|config delete|config import|config resign|watch etcd|watch dir|watch store|haproxy setup|doctor|;--rpc-addr=;
|join|invite|remove|rotate-keys|agent|event|members|render|once|etcd|status|services|nodes|why|tags add|tags remove|tags list|drain|undrain|config publish|config set|config edit|config status|config rollback|config delete|config import|config resign|watch etcd|watch dir|watch store|haproxy setup|doctor|;--rpc-auth=;
|join|invite|remove|rotate-keys|agent|event|members|render|once|etcd|status|services|nodes|why|tags add|tags remove|tags list|drain|undrain|config publish|config set|config edit|config status|config rollback|config delete|config import|config resign|watch etcd|watch dir|watch store|haproxy setup|doctor|;--rpc-auth-file=;FILE
|join|invite|remove|rotate-keys|agent|event|members|render|once|etcd|status|services|nodes|why|tags add|tags remove|tags list|drain|undrain|config publish|config set|config edit|config status|config rollback|config delete|config import|config resign|watch etcd|watch dir|watch store|haproxy setup|doctor|;--rpc-agent-uid=;
|join|invite|remove|rotate-keys|agent|event|members|render|once|etcd|status|services|nodes|why|tags add|tags remove|tags list|drain|undrain|config publish|config set|config edit|config status|config rollback|config delete|config import|config resign|watch etcd|watch dir|watch store|haproxy setup|doctor|;--rpc-timeout=;
|join|invite|remove|rotate-keys|agent|event|members|render|run|once|etcd|status|services|nodes|checks|why|history|tags add|tags remove|tags list|drain|undrain|config publish|config set|config edit|config get|config list|config status|config history|config diff|config rollback|config delete|config restore|config export|config import|config keygen|config resign|watch etcd|watch dir|watch store|haproxy setup|dns setup|from-consul|ui|doctor|;--config=;FILE
|join|invite|remove|rotate-keys|agent|event|members|render|run|once|etcd|status|services|nodes|checks|why|history|tags add|tags remove|tags list|drain|undrain|config publish|config set|config edit|config get|config list|config status|config history|config diff|config rollback|config delete|config restore|config export|config import|config keygen|config resign|watch etcd|watch dir|watch store|haproxy setup|dns setup|from-consul|ui|doctor|;--log-level=;error warn info debug
||help|;invite;
|invite|;--ttl=;
|invite|;--host=;
|invite|rotate-keys|agent|config resign|doctor|;--keyring-file=;FILE
||help|;leave;
|leave|;--yes;
|leave|;--at-shutdown;
||help|;remove;
|remove|;--failed;
|remove|;--force;
|remove|rotate-keys|agent|event|members|render|run|once|etcd|status|services|nodes|checks|why|history|tags add|tags remove|drain|undrain|config publish|config set|config edit|config get|config list|config status|config history|config diff|config rollback|config delete|config restore|config export|config import|config resign|watch etcd|watch dir|watch store|ui|doctor|;--conf-dir=;FILE
|remove|;;NAMES
||help|;rotate-keys;
||help|;prepare-serf;
||help|;agent;
|agent|;--dev;
|agent|;--nodes=;
|agent|;--empty;
|agent|;--role=;
|agent|;--once;
|agent|;--check;
|agent|event|members|render|etcd|services|why|config publish|config set|config edit|config rollback|config delete|config import|doctor|;--products=;
|agent|event|members|render|services|why|doctor|;--observe=;
|agent|drain|undrain|doctor|;--service=;NAMES
|agent|doctor|;--services-dir=;FILE
|agent|doctor|;--docker-socket=;
|agent|doctor|;--docker-container-addresses=;on off
|agent|doctor|;--watch-ports=;on off
|agent|doctor|;--uses=;NAMES
|agent|event|members|render|why|doctor|;--fail-open=;on off
|agent|event|members|render|why|doctor|;--prefer-zone=;NAMES
|agent|event|members|render|why|doctor|;--prefer-zone-minimum=;
|agent|event|members|render|why|doctor|;--default-files=;on off
|agent|event|members|render|why|doctor|;--file=;
|agent|event|members|render|why|doctor|;--files-eject=;on off
|agent|event|members|render|why|doctor|;--hosts-slots=;
|agent|event|members|render|why|doctor|;--guard=;on off
|agent|event|members|render|why|doctor|;--guard-window=;
|agent|event|members|render|why|doctor|;--guard-fraction=;
|agent|event|members|render|why|doctor|;--guard-minimum=;
|agent|event|members|render|why|doctor|;--guard-hold=;
|agent|render|doctor|;--poll-probe=;
|agent|render|doctor|;--poll-members-max=;
|agent|doctor|;--events=;on off
|agent|event|doctor|;--handlers-dir=;FILE
|agent|event|watch store|doctor|;--handlers=;FILE
|agent|event|doctor|;--script=;
|agent|event|doctor|;--handler-timeout=;
|agent|doctor|;--handler-queue=;
|agent|event|doctor|;--answer-limit=;
|agent|doctor|;--config-sync=;on off
|agent|watch etcd|watch dir|watch store|doctor|;--config-sync-max=;
|agent|doctor|;--config-keep=;
|agent|event|config get|config list|config history|config diff|config restore|config export|watch etcd|watch dir|watch store|doctor|;--config-history=;
|agent|event|config get|config list|config history|config diff|config restore|config export|watch etcd|watch dir|watch store|doctor|;--config-mode=;
|agent|event|etcd|config publish|config set|config edit|config rollback|config delete|config import|config resign|watch etcd|watch dir|watch store|doctor|;--trusted=;
|agent|event|etcd|config publish|config set|config edit|config rollback|config delete|config import|config resign|watch etcd|watch dir|watch store|doctor|;--config-fleet=;
|agent|etcd|config publish|config set|config edit|config rollback|config delete|config import|config resign|watch etcd|watch dir|watch store|doctor|;--signing-key=;FILE
|agent|doctor|;--config-rolling=;off required
|agent|etcd|config publish|config set|config edit|config rollback|config delete|config import|watch etcd|watch dir|watch store|doctor|;--event-limit=;
|agent|etcd|config publish|config set|config edit|config rollback|config delete|config import|watch etcd|watch dir|watch store|doctor|;--query-limit=;
|agent|watch etcd|watch dir|watch store|doctor|;--peer-listen=;
|agent|config resign|watch etcd|watch dir|watch store|doctor|;--peer-secret=;
|agent|config resign|watch etcd|watch dir|watch store|doctor|;--peer-secret-file=;FILE
|agent|why|ui|doctor|;--api-listen=;
|agent|why|from-consul|doctor|;--api-socket=;
|agent|doctor|;--api-allow=;
|agent|doctor|;--api-client-networks=;
|agent|doctor|;--api-token=;
|agent|doctor|;--api-token-file=;FILE
|agent|doctor|;--api-local-without-token=;on off
|agent|ui|doctor|;--api-cert-file=;FILE
|agent|doctor|;--api-key-file=;FILE
|agent|doctor|;--api-names=;plain joined
|agent|doctor|;--api-kv=;on off
|agent|why|dns setup|doctor|;--dns-listen=;
|agent|why|doctor|;--dns-bridge=;
|agent|dns setup|doctor|;--dns-domain=;
|agent|doctor|;--dns-ttl=;
|agent|doctor|;--dns-node-ttl=;
|agent|doctor|;--dns-a-record-limit=;
|agent|watch etcd|doctor|;--endpoints=;
|agent|watch etcd|doctor|;--user=;
|agent|watch etcd|doctor|;--password=;
|agent|watch etcd|doctor|;--password-file=;FILE
|agent|watch etcd|doctor|;--cacert=;FILE
|agent|watch etcd|doctor|;--cert=;FILE
|agent|watch etcd|doctor|;--key=;FILE
|agent|doctor|;--watch-dir=;FILE
|agent|doctor|;--store=;
|agent|watch store|doctor|;--option=;
|agent|etcd|watch etcd|watch store|doctor|;--keys=;
|agent|etcd|watch etcd|watch store|doctor|;--values=;json yaml text
|agent|etcd|watch etcd|watch dir|watch store|doctor|;--deletes=;off on all
|agent|watch etcd|watch dir|watch store|doctor|;--watch-rolling=;on off
|agent|doctor|;--metrics-file=;FILE
||help|;event;
||help|;members;
||help|;render;
|render|;--once;
|render|;--dry-run;
||help|;run;
|run|;--once;
|run|;--signal=;
|run|;--spread=;
|run|;--services=;
|run|once|;--kill-timeout=;
||help|;once;
|once|;--dry-run;
|once|;--alone;
||help|;etcd;
||help|;status;
|status|;--watch;
|status|;--wait;
|status|drain|undrain|;--timeout=;
|status|services|nodes|checks|why|history|tags list|config publish|config set|config edit|config list|config status|config history|config rollback|config delete|from-consul|doctor|;--format=;table json
|status|services|nodes|checks|why|history|tags list|config publish|config set|config edit|config get|config list|config status|config history|config rollback|config delete|config export|from-consul|doctor|;--json;
||help|;services;
|services|;;NAMES
||help|;nodes;
||help|;checks;
||help|;why;
|why|;;NAMES
||help|;history;
|history|;--since=;
|history|;--until=;
|history|;--follow;
|history|;;NAMES
||help|;tags;
|tags|help tags|;add;
|tags add|;;NAMES
|tags|help tags|;remove;
|tags remove|;;NAMES
|tags|help tags|;list;
||help|;drain;
|drain|;--reason=;
|drain|undrain|;--wait;
|drain|undrain|;;NAMES
||help|;undrain;
||help|;config;
|config|help config|;publish;
|config publish|config set|config rollback|config delete|config import|;--dry-run;
|config publish|config set|config edit|config rollback|config delete|config import|;--message=;
|config publish|config set|config edit|config rollback|config delete|;--version=;
|config publish|config set|config edit|config rollback|config delete|config import|;--wait;
|config publish|config set|config edit|config rollback|config delete|config import|;--timeout=;
|config publish|config set|config edit|config rollback|config delete|;--wait-for=;NAMES
|config publish|config set|config edit|config rollback|config delete|;--nodes=;NAMES
|config publish|config set|config edit|config rollback|config delete|;--tag=;
|config publish|config set|config edit|config rollback|config delete|config import|;--all-at-once;
|config publish|config set|config edit|config rollback|config import|;--rolling;
|config publish|config set|config edit|config rollback|config import|;--soak=;
|config publish|config set|config edit|config rollback|config import|;--verify=;
|config publish|config set|config edit|config rollback|config import|;--accept=;
|config publish|;;FILE
|config|help config|;set;
|config set|;--remove=;
|config|help config|;edit;
|config|help config|;get;
|config get|;--version=;
|config get|config export|;--format=;
|config|help config|;list;
|config|help config|;status;
|config status|;--timeout=;
|config|help config|;history;
|config|help config|;diff;
|config diff|;--file;
|config|help config|;rollback;
|config rollback|;--to=;
|config rollback|;--set=;
|config rollback|config import|;--force;
|config|help config|;delete;
|config delete|;--purge;
|config|help config|;restore;
|config|help config|;export;
|config|help config|;import;
|config import|;--delete;
|config import|;;FILE
|config|help config|;keygen;
|config keygen|;--out=;FILE
|config keygen|;--peer;
|config|help config|;resign;
|config resign|;--dry-run;
||help|;watch;
|watch|help watch|;etcd;
|watch|help watch|;dir;
|watch dir|;;FILE
|watch|help watch|;store;
||help|;haproxy;
|haproxy|help haproxy|;setup;
|haproxy setup|;--bind=;NAMES
|haproxy setup|;--protocol=;http tcp grpc
|haproxy setup|;--dry-run;
||help|;dns;
|dns|help dns|;setup;
||help|;from-consul;
|from-consul|;--consul-config=;
|from-consul|;--write;
|from-consul|;--compare;
|from-consul|;--switch;
|from-consul|;--accept=;
||help|;ui;
||help|;doctor;
||help|;completion;
|completion|;;bash zsh fish
||;help;
|help|;settings;
||;--version;
END
  COMPREPLY=()
  if [[ " $words " == *' NAMES '* && $word != -* ]]; then
    # COMP_WORDS is also split at = and :. Names never go through compgen, which expands them.
    local line=${COMP_LINE:0:COMP_POINT} typed
    IFS=$' \t' read -r -a typed <<<"$line"
    [[ $line != *' ' ]] || typed+=('')
    compopt +o default 2>/dev/null
    mapfile -t COMPREPLY < <(timeout -k 1 3 "${typed[0]}" __complete "${typed[@]:1}" </dev/null 2>/dev/null)
    return
  fi
  # Names of files are completed by bash itself, see "complete" below.
  if [[ " $words " != *' FILE '* || $word == -* ]]; then
    compopt +o default 2>/dev/null
    COMPREPLY=($(compgen -W "$words" -- "$word"))
    [[ ${COMPREPLY[*]} != *= ]] || compopt -o nospace 2>/dev/null
  fi
}

complete -o default -F _serf_handler serf-handler
