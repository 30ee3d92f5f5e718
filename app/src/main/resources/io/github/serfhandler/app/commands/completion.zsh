#compdef serf-handler
# zsh completion for serf-handler, printed by: serf-handler completion zsh

_serf_handler_names() {
  compadd "$@" -- ${(f)"$(timeout -k 1 3 $request[1] __complete "${(@)request[2,-1]}" </dev/null 2>/dev/null)"}
}

_serf-handler() {
  local command=''
  local -a choices flags request=("${(@Q)words[1,CURRENT]}")
  if ((CURRENT > 2)); then
    command=$words[2]
    if ((CURRENT > 3)) && [[ $command == (help|tags|config|watch|haproxy|dns) ]]; then
      command+=" $words[3]"
    fi
  fi
  [[ $command == (''|'help') ]] &&
    choices+=('init:creates a cluster with this machine as its first node')
  [[ $command == ('init'|'join') ]] &&
    flags+=('*--product=[product (namespace) that this node belongs to; may be repeated]:NAME:()')
  [[ $command == ('init'|'join') ]] &&
    flags+=('*--advertise=[IP address or network interface for cluster traffic]:ADDRESS:()')
  [[ $command == ('init'|'join') ]] &&
    flags+=('*--name=[node name (default\: the host name)]:NAME:()')
  [[ $command == ('init'|'join') ]] &&
    flags+=('*--zone=[zone of this node, such as its site; an empty value removes it]:NAME:()')
  [[ $command == ('init'|'join') ]] &&
    flags+=('*--role=[role for handlers; may be repeated; an empty value removes all]:NAME:()')
  [[ $command == ('init'|'join') ]] &&
    flags+=('*--trust=[accept only configuration signed with this key; may be repeated]:KEY:()')
  [[ $command == ('init'|'join') ]] &&
    flags+=('*--docker[discover containers; gives the service root-equivalent access]')
  [[ $command == ('init'|'join'|'remove') ]] &&
    flags+=('*--dry-run[show the changes without making them]')
  [[ $command == ('init'|'join'|'invite'|'leave'|'remove'|'rotate-keys'|'prepare-serf'|'agent'|'event'|'members'|'render'|'run'|'once'|'etcd'|'status'|'services'|'nodes'|'checks'|'why'|'history'|'tags add'|'tags remove'|'tags list'|'drain'|'undrain'|'config publish'|'config set'|'config edit'|'config get'|'config list'|'config status'|'config history'|'config diff'|'config rollback'|'config delete'|'config restore'|'config export'|'config import'|'config keygen'|'config resign'|'watch etcd'|'watch dir'|'watch store'|'haproxy setup'|'dns setup'|'from-consul'|'ui'|'doctor'|'completion') ]] &&
    flags+=('*--help[shows the options, with examples]')
  [[ $command == (''|'help') ]] &&
    choices+=('join:adds this machine to a cluster')
  [[ $command == ('join') ]] &&
    flags+=('*--token-file=[file containing the token]:FILE:_files')
  [[ $command == ('join') ]] &&
    flags+=('*--retry[if no member is ready, store the token and join later]')
  [[ $command == ('join') ]] &&
    flags+=('*--secret-file=[file containing the cluster secret, instead of a token]:FILE:_files')
  [[ $command == ('join') ]] &&
    flags+=('*--seed=[address or DNS name of other machines; may be repeated]:HOST\[\:PORT\]:()')
  [[ $command == ('join') ]] &&
    flags+=('*--ephemeral[for a machine that is replaced instead of repaired]')
  [[ $command == ('join') ]] &&
    flags+=('*--no-ephemeral[make an ephemeral node permanent]')
  [[ $command == ('join'|'invite'|'remove'|'rotate-keys'|'agent'|'event'|'members'|'render'|'once'|'etcd'|'status'|'services'|'nodes'|'why'|'tags add'|'tags remove'|'tags list'|'drain'|'undrain'|'config publish'|'config set'|'config edit'|'config status'|'config rollback'|'config delete'|'config import'|'config resign'|'watch etcd'|'watch dir'|'watch store'|'haproxy setup'|'doctor') ]] &&
    flags+=('*--rpc-addr=[RPC address of the local Serf agent (default 127.0.0.1\:7373) \[SERF_RPC_ADDR\]]:HOST\:PORT:()')
  [[ $command == ('join'|'invite'|'remove'|'rotate-keys'|'agent'|'event'|'members'|'render'|'once'|'etcd'|'status'|'services'|'nodes'|'why'|'tags add'|'tags remove'|'tags list'|'drain'|'undrain'|'config publish'|'config set'|'config edit'|'config status'|'config rollback'|'config delete'|'config import'|'config resign'|'watch etcd'|'watch dir'|'watch store'|'haproxy setup'|'doctor') ]] &&
    flags+=('*--rpc-auth=[RPC key of the Serf agent; prefer --rpc-auth-file \[SERF_RPC_AUTH\]]:KEY:()')
  [[ $command == ('join'|'invite'|'remove'|'rotate-keys'|'agent'|'event'|'members'|'render'|'once'|'etcd'|'status'|'services'|'nodes'|'why'|'tags add'|'tags remove'|'tags list'|'drain'|'undrain'|'config publish'|'config set'|'config edit'|'config status'|'config rollback'|'config delete'|'config import'|'config resign'|'watch etcd'|'watch dir'|'watch store'|'haproxy setup'|'doctor') ]] &&
    flags+=('*--rpc-auth-file=[file containing the RPC key of the Serf agent]:FILE:_files')
  [[ $command == ('join'|'invite'|'remove'|'rotate-keys'|'agent'|'event'|'members'|'render'|'once'|'etcd'|'status'|'services'|'nodes'|'why'|'tags add'|'tags remove'|'tags list'|'drain'|'undrain'|'config publish'|'config set'|'config edit'|'config status'|'config rollback'|'config delete'|'config import'|'config resign'|'watch etcd'|'watch dir'|'watch store'|'haproxy setup'|'doctor') ]] &&
    flags+=('*--rpc-agent-uid=[user ID of the Serf agent, if it runs as neither root nor the current user]:N:()')
  [[ $command == ('join'|'invite'|'remove'|'rotate-keys'|'agent'|'event'|'members'|'render'|'once'|'etcd'|'status'|'services'|'nodes'|'why'|'tags add'|'tags remove'|'tags list'|'drain'|'undrain'|'config publish'|'config set'|'config edit'|'config status'|'config rollback'|'config delete'|'config import'|'config resign'|'watch etcd'|'watch dir'|'watch store'|'haproxy setup'|'doctor') ]] &&
    flags+=('*--rpc-timeout=[timeout for connections and requests to the Serf agent (default 10s)]:DURATION:()')
  [[ $command == ('join'|'invite'|'remove'|'rotate-keys'|'agent'|'event'|'members'|'render'|'run'|'once'|'etcd'|'status'|'services'|'nodes'|'checks'|'why'|'history'|'tags add'|'tags remove'|'tags list'|'drain'|'undrain'|'config publish'|'config set'|'config edit'|'config get'|'config list'|'config status'|'config history'|'config diff'|'config rollback'|'config delete'|'config restore'|'config export'|'config import'|'config keygen'|'config resign'|'watch etcd'|'watch dir'|'watch store'|'haproxy setup'|'dns setup'|'from-consul'|'ui'|'doctor') ]] &&
    flags+=('*--config=[YAML settings file]:FILE:_files')
  [[ $command == ('join'|'invite'|'remove'|'rotate-keys'|'agent'|'event'|'members'|'render'|'run'|'once'|'etcd'|'status'|'services'|'nodes'|'checks'|'why'|'history'|'tags add'|'tags remove'|'tags list'|'drain'|'undrain'|'config publish'|'config set'|'config edit'|'config get'|'config list'|'config status'|'config history'|'config diff'|'config rollback'|'config delete'|'config restore'|'config export'|'config import'|'config keygen'|'config resign'|'watch etcd'|'watch dir'|'watch store'|'haproxy setup'|'dns setup'|'from-consul'|'ui'|'doctor') ]] &&
    flags+=('*--log-level=[minimum level of log messages (default info)]:error|warn|info|debug:(error warn info debug)')
  [[ $command == (''|'help') ]] &&
    choices+=('invite:prints the command with which another machine joins')
  [[ $command == ('invite') ]] &&
    flags+=('*--ttl=[how long the token is valid (default 24h)]:DURATION:()')
  [[ $command == ('invite') ]] &&
    flags+=('*--host=[DNS name of members or of their load balancer; may be repeated]:NAME\[\:PORT\]:()')
  [[ $command == ('invite'|'rotate-keys'|'agent'|'config resign'|'doctor') ]] &&
    flags+=('*--keyring-file=[keyring of the Serf agent; written by init and join]:FILE:_files')
  [[ $command == (''|'help') ]] &&
    choices+=('leave:drains this machine and takes it out of the cluster')
  [[ $command == ('leave') ]] &&
    flags+=('*--yes[confirm that this machine is to leave the cluster]')
  [[ $command == ('leave') ]] &&
    flags+=('*--at-shutdown[used by a systemd unit; drains until the next boot]')
  [[ $command == (''|'help') ]] &&
    choices+=('remove:makes the cluster forget failed nodes')
  [[ $command == ('remove') ]] &&
    flags+=('*--failed[remove all failed nodes]')
  [[ $command == ('remove') ]] &&
    flags+=('*--force[remove the nodes even if they may only be cut off]')
  [[ $command == ('remove'|'rotate-keys'|'agent'|'event'|'members'|'render'|'run'|'once'|'etcd'|'status'|'services'|'nodes'|'checks'|'why'|'history'|'tags add'|'tags remove'|'drain'|'undrain'|'config publish'|'config set'|'config edit'|'config get'|'config list'|'config status'|'config history'|'config diff'|'config rollback'|'config delete'|'config restore'|'config export'|'config import'|'config resign'|'watch etcd'|'watch dir'|'watch store'|'ui'|'doctor') ]] &&
    flags+=('*--conf-dir=[directory for generated files, configuration and state (default conf)]:DIR:_files')
  [[ $command == ('remove') ]] &&
    flags+=('*:\[NODE\] ...:_serf_handler_names')
  [[ $command == (''|'help') ]] &&
    choices+=('rotate-keys:replaces the cluster'\''s keys on all nodes, and invalidates all tokens')
  [[ $command == (''|'help') ]] &&
    choices+=('prepare-serf:chooses the address for Serf'\''s next start; run by serf.service')
  [[ $command == (''|'help') ]] &&
    choices+=('agent:runs the daemon: service discovery, configuration and event handlers')
  [[ $command == ('agent') ]] &&
    flags+=('*--dev[start a private development cluster on this machine]')
  [[ $command == ('agent') ]] &&
    flags+=('*--nodes=[number of Serf agents that --dev starts (default 1)]:N:()')
  [[ $command == ('agent') ]] &&
    flags+=('*--empty[with --dev\: no example services, and a temporary directory]')
  [[ $command == ('agent') ]] &&
    flags+=('*--role=[with --dev\: a role of dev1; may be repeated]:NAME:()')
  [[ $command == ('agent') ]] &&
    flags+=('*--once[update the generated files once and exit]')
  [[ $command == ('agent') ]] &&
    flags+=('*--check[validate the settings and exit]')
  [[ $command == ('agent'|'event'|'members'|'render'|'etcd'|'services'|'why'|'config publish'|'config set'|'config edit'|'config rollback'|'config delete'|'config import'|'doctor') ]] &&
    flags+=('*--products=[products to subscribe to (default\: the local Serf agent'\''s products tag)]:NAME\[\:NAME...\]:()')
  [[ $command == ('agent'|'event'|'members'|'render'|'services'|'why'|'doctor') ]] &&
    flags+=('*--observe=[products from which this node sees only the service named public]:NAME\[\:NAME...\]:()')
  [[ $command == ('agent'|'drain'|'undrain'|'doctor') ]] &&
    flags+=('*--service=[service that this node runs and announces; may be repeated]:SERVICE\[\:PORT\]:_serf_handler_names')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--services-dir=[directory of Consul service definitions in JSON or HCL]:DIR:_files')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--docker-socket=[socket of Docker, whose containers are registered by their labels]:PATH:()')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--docker-container-addresses=[register a container that publishes no port at its own address (default off)]:on|off:(on off)')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--watch-ports=[run a service'\''s checks as soon as its port closes or opens (default on)]:on|off:(on off)')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--uses=[services that this node consumes (default\: detected automatically)]:PRODUCT/SERVICE\[,...\]:_serf_handler_names')
  [[ $command == ('agent'|'event'|'members'|'render'|'why'|'doctor') ]] &&
    flags+=('*--fail-open=[keep a service'\''s instances in rotation if they all fail together (default on)]:on|off:(on off)')
  [[ $command == ('agent'|'event'|'members'|'render'|'why'|'doctor') ]] &&
    flags+=('*--prefer-zone=[services for which this node prefers its own zone; * for all]:PRODUCT/SERVICE\[,...\]:_serf_handler_names')
  [[ $command == ('agent'|'event'|'members'|'render'|'why'|'doctor') ]] &&
    flags+=('*--prefer-zone-minimum=[healthy instances that the own zone needs to be preferred (default 1)]:N:()')
  [[ $command == ('agent'|'event'|'members'|'render'|'why'|'doctor') ]] &&
    flags+=('*--default-files=[generate services.json, services.yml and fakedhosts.txt (default on)]:on|off:(on off)')
  [[ $command == ('agent'|'event'|'members'|'render'|'why'|'doctor') ]] &&
    flags+=('*--file=[file to generate, such as haproxy, nginx or template; may be repeated]:FORMAT\[=PATH\]:()')
  [[ $command == ('agent'|'event'|'members'|'render'|'why'|'doctor') ]] &&
    flags+=('*--files-eject=[eject an instance that fails its requests from HAProxy (default on)]:on|off:(on off)')
  [[ $command == ('agent'|'event'|'members'|'render'|'why'|'doctor') ]] &&
    flags+=('*--hosts-slots=[number of host names per service in fakedhosts.txt (default 4)]:N:()')
  [[ $command == ('agent'|'event'|'members'|'render'|'why'|'doctor') ]] &&
    flags+=('*--guard=[retain the last known instances when many nodes fail at once (default on)]:on|off:(on off)')
  [[ $command == ('agent'|'event'|'members'|'render'|'why'|'doctor') ]] &&
    flags+=('*--guard-window=[maximum time between node failures that belong to one mass loss (default 30s)]:DURATION:()')
  [[ $command == ('agent'|'event'|'members'|'render'|'why'|'doctor') ]] &&
    flags+=('*--guard-fraction=[fraction of all nodes that must fail to trigger the guard (default 0.5)]:FRACTION:()')
  [[ $command == ('agent'|'event'|'members'|'render'|'why'|'doctor') ]] &&
    flags+=('*--guard-minimum=[minimum number of nodes that must fail to trigger the guard (default 2)]:N:()')
  [[ $command == ('agent'|'event'|'members'|'render'|'why'|'doctor') ]] &&
    flags+=('*--guard-hold=[maximum time for which the guard retains instances (default 10m)]:DURATION:()')
  [[ $command == ('agent'|'render'|'doctor') ]] &&
    flags+=('*--poll-probe=[interval for polling the Serf agent while nothing changes (default 250ms)]:DURATION:()')
  [[ $command == ('agent'|'render'|'doctor') ]] &&
    flags+=('*--poll-members-max=[maximum interval between reads of the full member list (default 30s)]:DURATION:()')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--events=[receive user events and queries, and run handlers (default on)]:on|off:(on off)')
  [[ $command == ('agent'|'event'|'doctor') ]] &&
    flags+=('*--handlers-dir=[directory with handlers as .java files]:DIR:_files')
  [[ $command == ('agent'|'event'|'watch store'|'doctor') ]] &&
    flags+=('*--handlers=[JAR files with handlers, or directories containing them]:JAR\[\:JAR...\]:_files')
  [[ $command == ('agent'|'event'|'doctor') ]] &&
    flags+=('*--script=[event handler script, as in Serf'\''s event_handlers; may be repeated]:\[FILTER=\]SCRIPT:()')
  [[ $command == ('agent'|'event'|'doctor') ]] &&
    flags+=('*--handler-timeout=[timeout for one call of a handler (default 1m)]:DURATION:()')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--handler-queue=[maximum number of queued events per handler (default 256)]:N:()')
  [[ $command == ('agent'|'event'|'doctor') ]] &&
    flags+=('*--answer-limit=[maximum size of a query response in bytes (default 1024)]:N:()')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--config-sync=[synchronise configuration with other nodes (anti-entropy) (default on)]:on|off:(on off)')
  [[ $command == ('agent'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--config-sync-max=[maximum interval between anti-entropy rounds (default 1m)]:DURATION:()')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--config-keep=[products whose configuration this node stores without joining them]:NAME\[\:NAME...\]:()')
  [[ $command == ('agent'|'event'|'config get'|'config list'|'config history'|'config diff'|'config restore'|'config export'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--config-history=[number of earlier versions to keep per key (default 10)]:N:()')
  [[ $command == ('agent'|'event'|'config get'|'config list'|'config history'|'config diff'|'config restore'|'config export'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--config-mode=[permissions of new PRODUCT/KEY.json configuration files (default 0600)]:MODE:()')
  [[ $command == ('agent'|'event'|'etcd'|'config publish'|'config set'|'config edit'|'config rollback'|'config delete'|'config import'|'config resign'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--trusted=[public key of a trusted publisher; may be repeated]:NAME\:KEY:()')
  [[ $command == ('agent'|'event'|'etcd'|'config publish'|'config set'|'config edit'|'config rollback'|'config delete'|'config import'|'config resign'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--config-fleet=[cluster name; updates signed for another cluster are rejected]:NAME:()')
  [[ $command == ('agent'|'etcd'|'config publish'|'config set'|'config edit'|'config rollback'|'config delete'|'config import'|'config resign'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--signing-key=[file containing the private key for signing published configuration]:FILE:_files')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--config-rolling=[whether config publish requires --rolling for this node'\''s products (default off)]:off|required:(off required)')
  [[ $command == ('agent'|'etcd'|'config publish'|'config set'|'config edit'|'config rollback'|'config delete'|'config import'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--event-limit=[maximum size of a Serf user event in bytes (default 512)]:N:()')
  [[ $command == ('agent'|'etcd'|'config publish'|'config set'|'config edit'|'config rollback'|'config delete'|'config import'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--query-limit=[maximum size of a Serf query in bytes (default 1024)]:N:()')
  [[ $command == ('agent'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--peer-listen=[listen address of the peer port, where other nodes fetch large values]:HOST\:PORT:()')
  [[ $command == ('agent'|'config resign'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--peer-secret=[shared secret of the peer port; prefer --peer-secret-file]:KEY:()')
  [[ $command == ('agent'|'config resign'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--peer-secret-file=[file containing the shared secret of the peer port]:FILE:_files')
  [[ $command == ('agent'|'why'|'ui'|'doctor') ]] &&
    flags+=('*--api-listen=[listen address of the Consul-compatible HTTP API]:HOST\:PORT:()')
  [[ $command == ('agent'|'why'|'from-consul'|'doctor') ]] &&
    flags+=('*--api-socket=[Unix socket of the HTTP API, which identifies clients by their user]:SOCKET:()')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--api-allow=[users and %groups that may manage services at api.socket without a token]:USER\[,%GROUP...\]:()')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--api-client-networks=[networks that may read the catalog without a token, and register with it]:CIDR\[,...\]:()')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--api-token=[token that HTTP API clients must send; prefer --api-token-file]:KEY:()')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--api-token-file=[file containing the HTTP API token]:FILE:_files')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--api-local-without-token=[let clients on this machine read and register without the API token (default off)]:on|off:(on off)')
  [[ $command == ('agent'|'ui'|'doctor') ]] &&
    flags+=('*--api-cert-file=[TLS certificate of the HTTP API (PEM); enables HTTPS]:FILE:_files')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--api-key-file=[TLS private key of the HTTP API (unencrypted PEM)]:FILE:_files')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--api-names=[form of service names in the HTTP API; joined uses PRODUCT-SERVICE (default plain)]:plain|joined:(plain joined)')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--api-kv=[expose published configuration through Consul'\''s key-value API (default off)]:on|off:(on off)')
  [[ $command == ('agent'|'why'|'dns setup'|'doctor') ]] &&
    flags+=('*--dns-listen=[listen address of the DNS server (UDP and TCP)]:HOST\:PORT:()')
  [[ $command == ('agent'|'why'|'doctor') ]] &&
    flags+=('*--dns-bridge=[DNS listen address for containers, such as 172.17.0.1\:53]:HOST\:PORT:()')
  [[ $command == ('agent'|'dns setup'|'doctor') ]] &&
    flags+=('*--dns-domain=[domain that the DNS server serves (default serf)]:NAME:()')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--dns-ttl=[TTL of DNS records for services (default 1s)]:DURATION:()')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--dns-node-ttl=[TTL of DNS records for nodes (default 5s)]:DURATION:()')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--dns-a-record-limit=[maximum number of a service'\''s addresses in a DNS response; 0 for all (default 0)]:N:()')
  [[ $command == ('agent'|'watch etcd'|'doctor') ]] &&
    flags+=('*--endpoints=[endpoints of the etcd cluster to sync configuration from]:URL\[,URL...\]:()')
  [[ $command == ('agent'|'watch etcd'|'doctor') ]] &&
    flags+=('*--user=[user name for etcd]:USER:()')
  [[ $command == ('agent'|'watch etcd'|'doctor') ]] &&
    flags+=('*--password=[password for etcd; prefer --password-file]:KEY:()')
  [[ $command == ('agent'|'watch etcd'|'doctor') ]] &&
    flags+=('*--password-file=[file containing the etcd password]:FILE:_files')
  [[ $command == ('agent'|'watch etcd'|'doctor') ]] &&
    flags+=('*--cacert=[CA certificates for verifying the etcd servers (PEM)]:FILE:_files')
  [[ $command == ('agent'|'watch etcd'|'doctor') ]] &&
    flags+=('*--cert=[client certificate for etcd (PEM)]:FILE:_files')
  [[ $command == ('agent'|'watch etcd'|'doctor') ]] &&
    flags+=('*--key=[private key of the etcd client certificate (unencrypted PEM)]:FILE:_files')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--watch-dir=[directory of PRODUCT/KEY.json or .yml files to sync configuration from]:DIR:_files')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--store=[name of a custom source to sync configuration from]:NAME:()')
  [[ $command == ('agent'|'watch store'|'doctor') ]] &&
    flags+=('*--option=[option for the custom source; may be repeated]:NAME=VALUE:()')
  [[ $command == ('agent'|'etcd'|'watch etcd'|'watch store'|'doctor') ]] &&
    flags+=('*--keys=[pattern of the keys in the configuration source (default /PRODUCT/KEY)]:PATTERN:()')
  [[ $command == ('agent'|'etcd'|'watch etcd'|'watch store'|'doctor') ]] &&
    flags+=('*--values=[format of the values in the configuration source (default json)]:json|yaml|text:(json yaml text)')
  [[ $command == ('agent'|'etcd'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--deletes=[delete keys on the nodes when they are deleted in the source (default off)]:off|on|all:(off on all)')
  [[ $command == ('agent'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--watch-rolling=[publish changes from the source as rolling updates (default off)]:on|off:(on off)')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--metrics-file=[metrics file for node_exporter'\''s textfile collector, written every 15 s]:FILE:_files')
  [[ $command == (''|'help') ]] &&
    choices+=('event:runs the handlers for a single event; run by the Serf agent')
  [[ $command == (''|'help') ]] &&
    choices+=('members:updates the generated files once')
  [[ $command == (''|'help') ]] &&
    choices+=('render:keeps the generated files up to date, without running handlers')
  [[ $command == ('render') ]] &&
    flags+=('*--once[update the files once, run their check and reload commands, and exit]')
  [[ $command == ('render') ]] &&
    flags+=('*--dry-run[print what would change, without writing files or running commands]')
  [[ $command == (''|'help') ]] &&
    choices+=('run:runs a program with configuration and services in its environment')
  [[ $command == ('run') ]] &&
    flags+=('*--once[replace this process with the program, and never restart it]')
  [[ $command == ('run') ]] &&
    flags+=('*--signal=[send this signal, such as HUP, instead of restarting the program]:NAME:()')
  [[ $command == ('run') ]] &&
    flags+=('*--spread=[stagger the restarts of all nodes over this period]:DURATION:()')
  [[ $command == ('run') ]] &&
    flags+=('*--services=[services to pass to the program, or none (default\: all that this node sees)]:NAME\[,NAME...\]:()')
  [[ $command == ('run'|'once') ]] &&
    flags+=('*--kill-timeout=[grace period between SIGTERM and SIGKILL (default 30s)]:DURATION:()')
  [[ $command == (''|'help') ]] &&
    choices+=('once:runs a job on only one of the nodes of a product')
  [[ $command == ('once') ]] &&
    flags+=('*--dry-run[print which node would run the job, without running it]')
  [[ $command == ('once') ]] &&
    flags+=('*--alone[run the job even if this node cannot reach any other node]')
  [[ $command == (''|'help') ]] &&
    choices+=('etcd:publishes a single etcd change; run by etcdctl watch')
  [[ $command == (''|'help') ]] &&
    choices+=('status:shows the problems in the cluster, with causes and remedies')
  [[ $command == ('status') ]] &&
    flags+=('*--watch[keep running, and print the status whenever it changes]')
  [[ $command == ('status') ]] &&
    flags+=('*--wait[wait until the cluster has had no problems for 5 s]')
  [[ $command == ('status'|'drain'|'undrain') ]] &&
    flags+=('*--timeout=[maximum time for --wait (default\: until 1m passes without progress)]:DURATION:()')
  [[ $command == ('status'|'services'|'nodes'|'checks'|'why'|'history'|'tags list'|'config publish'|'config set'|'config edit'|'config list'|'config status'|'config history'|'config rollback'|'config delete'|'from-consul'|'doctor') ]] &&
    flags+=('*--format=[output format; --json is short for --format=json (default table)]:table|json:(table json)')
  [[ $command == ('status'|'services'|'nodes'|'checks'|'why'|'history'|'tags list'|'config publish'|'config set'|'config edit'|'config get'|'config list'|'config status'|'config history'|'config rollback'|'config delete'|'config export'|'from-consul'|'doctor') ]] &&
    flags+=('*--json[short for --format=json]')
  [[ $command == (''|'help') ]] &&
    choices+=('services:lists the service instances in the cluster and their states')
  [[ $command == ('services') ]] &&
    flags+=('*:\[PRODUCT\[/SERVICE\]\]:_serf_handler_names')
  [[ $command == (''|'help') ]] &&
    choices+=('nodes:lists the nodes of the cluster')
  [[ $command == (''|'help') ]] &&
    choices+=('checks:shows the health of this node'\''s services')
  [[ $command == (''|'help') ]] &&
    choices+=('why:explains why an instance is in or out of rotation on this node')
  [[ $command == ('why') ]] &&
    flags+=('*:SERVICE \[NODE\]:_serf_handler_names')
  [[ $command == (''|'help') ]] &&
    choices+=('history:shows what has changed, when and why, as this node saw it')
  [[ $command == ('history') ]] &&
    flags+=('*--since=[shows all changes from this time on]:TIME:()')
  [[ $command == ('history') ]] &&
    flags+=('*--until=[shows the changes up to and including this time]:TIME:()')
  [[ $command == ('history') ]] &&
    flags+=('*--follow[keeps printing new changes]')
  [[ $command == ('history') ]] &&
    flags+=('*:\[SERVICE \[NODE\]\]:_serf_handler_names')
  [[ $command == (''|'help') ]] &&
    choices+=('tags:shows and changes the services that this node announces')
  [[ $command == ('tags'|'help tags') ]] &&
    choices+=('add:adds services to this node'\''s Serf tags')
  [[ $command == ('tags add') ]] &&
    flags+=('*:PRODUCT/SERVICE\[\:ADDR\]\[\:PORT\] ...:_serf_handler_names')
  [[ $command == ('tags'|'help tags') ]] &&
    choices+=('remove:removes services from this node'\''s Serf tags')
  [[ $command == ('tags remove') ]] &&
    flags+=('*:PRODUCT/SERVICE\[\:PORT\] ...:_serf_handler_names')
  [[ $command == ('tags'|'help tags') ]] &&
    choices+=('list:lists the services in this node'\''s Serf tags')
  [[ $command == (''|'help') ]] &&
    choices+=('drain:takes services of this node out of rotation')
  [[ $command == ('drain') ]] &&
    flags+=('*--reason=[why the service is drained; shown on all nodes]:TEXT:()')
  [[ $command == ('drain'|'undrain') ]] &&
    flags+=('*--wait[wait until all nodes have applied the change]')
  [[ $command == ('drain'|'undrain') ]] &&
    flags+=('*:\[SERVICE\]:_serf_handler_names')
  [[ $command == (''|'help') ]] &&
    choices+=('undrain:puts drained services of this node back into rotation')
  [[ $command == (''|'help') ]] &&
    choices+=('config:shows and changes the configuration that is published to nodes')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('publish:publishes a new version of a key')
  [[ $command == ('config publish'|'config set'|'config rollback'|'config delete'|'config import') ]] &&
    flags+=('*--dry-run[only print the diff, the nodes that would accept it, and what would restart]')
  [[ $command == ('config publish'|'config set'|'config edit'|'config rollback'|'config delete'|'config import') ]] &&
    flags+=('*--message=[reason for the change; config history shows its first line (short\: -m)]:TEXT:()')
  [[ $command == ('config publish'|'config set'|'config edit'|'config rollback'|'config delete') ]] &&
    flags+=('*--version=[version number to publish (default\: the newest plus one)]:N:()')
  [[ $command == ('config publish'|'config set'|'config edit'|'config rollback'|'config delete'|'config import') ]] &&
    flags+=('*--wait[wait until the product'\''s nodes have applied the change]')
  [[ $command == ('config publish'|'config set'|'config edit'|'config rollback'|'config delete'|'config import') ]] &&
    flags+=('*--timeout=[timeout for --wait (default\: as long as the nodes need)]:DURATION:()')
  [[ $command == ('config publish'|'config set'|'config edit'|'config rollback'|'config delete') ]] &&
    flags+=('*--wait-for=[with --wait, wait only for these nodes; all nodes still get the change]:NODE\[,NODE...\]:_serf_handler_names')
  [[ $command == ('config publish'|'config set'|'config edit'|'config rollback'|'config delete') ]] &&
    flags+=('*--nodes=[alias for --wait-for; all nodes still get the change]:NODE\[,NODE...\]:_serf_handler_names')
  [[ $command == ('config publish'|'config set'|'config edit'|'config rollback'|'config delete') ]] &&
    flags+=('*--tag=[with --wait, wait only for nodes with this tag; may be repeated]:KEY=REGEX:()')
  [[ $command == ('config publish'|'config set'|'config edit'|'config rollback'|'config delete'|'config import') ]] &&
    flags+=('*--all-at-once[change all nodes at once, even if config.rolling is required]')
  [[ $command == ('config publish'|'config set'|'config edit'|'config rollback'|'config import') ]] &&
    flags+=('*--rolling[update one node, then the rest in batches; roll back if a batch fails]')
  [[ $command == ('config publish'|'config set'|'config edit'|'config rollback'|'config import') ]] &&
    flags+=('*--soak=[with --rolling, how long a batch must stay healthy before the next (default 10s)]:DURATION:()')
  [[ $command == ('config publish'|'config set'|'config edit'|'config rollback'|'config import') ]] &&
    flags+=('*--verify=[with --rolling, a shell command that must succeed after each batch]:COMMAND:()')
  [[ $command == ('config publish'|'config set'|'config edit'|'config rollback'|'config import') ]] &&
    flags+=('*--accept=[with --rolling, intended effects, as PRODUCT/SERVICE\:stopped, \:errors, \:3xx, \:4xx or \:slow]:EFFECTS:()')
  [[ $command == ('config publish') ]] &&
    flags+=('*:PRODUCT KEY \[FILE\]:_files')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('set:sets fields of a key, creating the key if necessary')
  [[ $command == ('config set') ]] &&
    flags+=('*--remove=[remove a field; may be repeated]:NAME:()')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('edit:opens a key in an editor and publishes the result')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('get:prints the content of a key')
  [[ $command == ('config get') ]] &&
    flags+=('*--version=[version to print (default\: the newest)]:N:()')
  [[ $command == ('config get'|'config export') ]] &&
    flags+=('*--format=[has no effect, like --json, because the output is always JSON]:json:()')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('list:lists the configuration keys on this node')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('status:compares the configuration of all nodes')
  [[ $command == ('config status') ]] &&
    flags+=('*--timeout=[timeout for responses (default\: Serf'\''s query timeout, a few seconds)]:DURATION:()')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('history:lists the published versions of a key')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('diff:compares two versions of a key')
  [[ $command == ('config diff') ]] &&
    flags+=('*--file[compare the newest version with the file on disk, to show local edits]')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('rollback:republishes an earlier version of a key or change set, or aborts a rolling update')
  [[ $command == ('config rollback') ]] &&
    flags+=('*--to=[version to roll back to (default\: the newest with different content)]:N:()')
  [[ $command == ('config rollback') ]] &&
    flags+=('*--set=[undo the change set with this ID, which history shows]:ID:()')
  [[ $command == ('config rollback'|'config import') ]] &&
    flags+=('*--force[also overwrite values that were changed since]')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('delete:deletes a key on the nodes of a product')
  [[ $command == ('config delete') ]] &&
    flags+=('*--purge[also erase the earlier values, and wait until all nodes confirm]')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('restore:reverts local edits to a configuration file')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('export:prints all keys, for a backup or migration')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('import:publishes the keys of an export')
  [[ $command == ('config import') ]] &&
    flags+=('*--delete[also delete the keys of the backup'\''s products that the backup lacks]')
  [[ $command == ('config import') ]] &&
    flags+=('*:\[FILE\]:_files')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('keygen:generates a signing key or a peer secret')
  [[ $command == ('config keygen') ]] &&
    flags+=('*--out=[output file (default\: NAME.key or peer.secret)]:FILE:_files')
  [[ $command == ('config keygen') ]] &&
    flags+=('*--peer[generate a peer secret (peer.secret_file) instead of a signing key]')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('resign:signs all keys again, to rotate a signing key')
  [[ $command == ('config resign') ]] &&
    flags+=('*--dry-run[only list the signatures, and the nodes that are not ready]')
  [[ $command == (''|'help') ]] &&
    choices+=('watch:syncs configuration from etcd, a directory or a custom source')
  [[ $command == ('watch'|'help watch') ]] &&
    choices+=('etcd:watches etcd and publishes changed keys')
  [[ $command == ('watch'|'help watch') ]] &&
    choices+=('dir:watches a directory and publishes changed files')
  [[ $command == ('watch dir') ]] &&
    flags+=('*:DIR:_files')
  [[ $command == ('watch'|'help watch') ]] &&
    choices+=('store:watches a custom source and publishes changed keys')
  [[ $command == (''|'help') ]] &&
    choices+=('haproxy:sets up HAProxy on this machine as a load balancer')
  [[ $command == ('haproxy'|'help haproxy') ]] &&
    choices+=('setup:configures HAProxy to balance requests over the instances of services')
  [[ $command == ('haproxy setup') ]] &&
    flags+=('*--bind=[service and the address at which HAProxy accepts its requests; may be repeated]:SERVICE=ADDR\:PORT:_serf_handler_names')
  [[ $command == ('haproxy setup') ]] &&
    flags+=('*--protocol=[protocol of all services or, as SERVICE=PROTOCOL, of one; may be repeated (default http)]:http|tcp|grpc:(http tcp grpc)')
  [[ $command == ('haproxy setup') ]] &&
    flags+=('*--dry-run[validate and print the changes, without making them]')
  [[ $command == (''|'help') ]] &&
    choices+=('dns:helps to set up DNS forwarding on this machine')
  [[ $command == ('dns'|'help dns') ]] &&
    choices+=('setup:prints the resolver configuration for forwarding DNS queries to serf-handler')
  [[ $command == (''|'help') ]] &&
    choices+=('from-consul:assesses a move from Consul, copies its services, and compares both')
  [[ $command == ('from-consul') ]] &&
    flags+=('*--consul-config=[Consul'\''s configuration directory or file; may be repeated (default /etc/consul.d)]:PATH:()')
  [[ $command == ('from-consul') ]] &&
    flags+=('*--write[write definitions and settings, and copy the registrations]')
  [[ $command == ('from-consul') ]] &&
    flags+=('*--compare[compare services, checks, health, DNS and keys]')
  [[ $command == ('from-consul') ]] &&
    flags+=('*--switch[stop Consul for good, and take over its ports]')
  [[ $command == ('from-consul') ]] &&
    flags+=('*--accept=[treat a topic'\''s steps and differences as advice; may be repeated]:TOPIC:()')
  [[ $command == (''|'help') ]] &&
    choices+=('ui:prints the address of the dashboard')
  [[ $command == (''|'help') ]] &&
    choices+=('doctor:checks this machine and explains how to fix problems')
  [[ $command == (''|'help') ]] &&
    choices+=('completion:prints the completion script for bash, zsh or fish')
  [[ $command == ('completion') ]] &&
    flags+=('*:bash|zsh|fish:(bash zsh fish)')
  [[ $command == ('') ]] &&
    choices+=('help:shows the options of a command, with examples')
  [[ $command == ('help') ]] &&
    choices+=('settings:lists the settings that commands accept as options')
  [[ $command == ('') ]] &&
    choices+=('--version:shows the version')
  if (($#choices)); then
    _describe -t commands command choices
    return
  fi
  # _arguments expects the options right after the first word.
  local -a typed=(${(s: :)command})
  shift $#typed words
  ((CURRENT -= $#typed))
  _arguments $flags
}

# Run when loaded from a directory of $fpath, registered when read with "source".
if [[ $funcstack[1] == _serf-handler ]]; then
  _serf-handler "$@"
else
  compdef _serf-handler serf-handler
fi
