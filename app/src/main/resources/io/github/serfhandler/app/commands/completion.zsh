#compdef serf-handler
# zsh completion for serf-handler, printed by: serf-handler completion zsh

_serf-handler() {
  local command=''
  local -a choices flags
  if ((CURRENT > 2)); then
    command=$words[2]
    if ((CURRENT > 3)) && [[ $command == (help|tags|config|watch|dns) ]]; then
      command+=" $words[3]"
    fi
  fi
  [[ $command == (''|'help') ]] &&
    choices+=('agent:runs beside the Serf agent: files, handlers and configuration')
  [[ $command == ('agent') ]] &&
    flags+=('*--dev[start private Serf agents, to try things out]')
  [[ $command == ('agent') ]] &&
    flags+=('*--nodes=[number of agents that --dev starts (default 1)]:N:()')
  [[ $command == ('agent') ]] &&
    flags+=('*--once[make one full pass and end]')
  [[ $command == ('agent') ]] &&
    flags+=('*--check[check the settings and end]')
  [[ $command == ('agent'|'event'|'members'|'render'|'run'|'once'|'etcd'|'status'|'services'|'nodes'|'checks'|'why'|'tags add'|'tags remove'|'tags list'|'drain'|'undrain'|'config publish'|'config set'|'config edit'|'config get'|'config list'|'config status'|'config history'|'config diff'|'config rollback'|'config delete'|'config restore'|'config export'|'config import'|'config keygen'|'watch etcd'|'watch dir'|'watch store'|'dns setup'|'ui'|'doctor') ]] &&
    flags+=('*--config=[YAML file with settings]:FILE:_files')
  [[ $command == ('agent'|'event'|'members'|'render'|'once'|'etcd'|'status'|'services'|'nodes'|'why'|'tags add'|'tags remove'|'tags list'|'drain'|'undrain'|'config publish'|'config set'|'config edit'|'config status'|'config rollback'|'config delete'|'config import'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--rpc-addr=[RPC address of the local Serf agent (default 127.0.0.1\:7373) \[SERF_RPC_ADDR\]]:HOST\:PORT:()')
  [[ $command == ('agent'|'event'|'members'|'render'|'once'|'etcd'|'status'|'services'|'nodes'|'why'|'tags add'|'tags remove'|'tags list'|'drain'|'undrain'|'config publish'|'config set'|'config edit'|'config status'|'config rollback'|'config delete'|'config import'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--rpc-auth=[key of the agent'\''s RPC; better in a file, see --rpc-auth-file \[SERF_RPC_AUTH\]]:KEY:()')
  [[ $command == ('agent'|'event'|'members'|'render'|'once'|'etcd'|'status'|'services'|'nodes'|'why'|'tags add'|'tags remove'|'tags list'|'drain'|'undrain'|'config publish'|'config set'|'config edit'|'config status'|'config rollback'|'config delete'|'config import'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--rpc-auth-file=[file that holds the key of the agent'\''s RPC]:FILE:_files')
  [[ $command == ('agent'|'event'|'members'|'render'|'once'|'etcd'|'status'|'services'|'nodes'|'why'|'tags add'|'tags remove'|'tags list'|'drain'|'undrain'|'config publish'|'config set'|'config edit'|'config status'|'config rollback'|'config delete'|'config import'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--rpc-agent-uid=[user ID of the Serf agent, if it is neither root nor this user]:N:()')
  [[ $command == ('agent'|'event'|'members'|'render'|'once'|'etcd'|'status'|'services'|'nodes'|'why'|'tags add'|'tags remove'|'tags list'|'drain'|'undrain'|'config publish'|'config set'|'config edit'|'config status'|'config rollback'|'config delete'|'config import'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--rpc-timeout=[longest wait for the agent to connect or to answer (default 10s)]:DURATION:()')
  [[ $command == ('agent'|'event'|'members'|'render'|'run'|'once'|'etcd'|'status'|'services'|'nodes'|'checks'|'why'|'tags add'|'tags remove'|'drain'|'undrain'|'config publish'|'config set'|'config edit'|'config get'|'config list'|'config status'|'config history'|'config diff'|'config rollback'|'config delete'|'config restore'|'config export'|'config import'|'watch etcd'|'watch dir'|'watch store'|'ui'|'doctor') ]] &&
    flags+=('*--conf-dir=[directory that the files are written to (default conf)]:DIR:_files')
  [[ $command == ('agent'|'event'|'members'|'render'|'etcd'|'services'|'why'|'config publish'|'config set'|'config edit'|'config rollback'|'config delete'|'config import'|'doctor') ]] &&
    flags+=('*--products=[products to subscribe to (default\: the tag products of the local agent)]:NAME\[\:NAME...\]:()')
  [[ $command == ('agent'|'event'|'members'|'render'|'services'|'why'|'doctor') ]] &&
    flags+=('*--observe=[products of which only the service public is written]:NAME\[\:NAME...\]:()')
  [[ $command == ('agent'|'drain'|'undrain'|'doctor') ]] &&
    flags+=('*--service=[service that this node runs and announces; may be repeated]:SERVICE\[\:PORT\]:()')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--services-dir=[directory with service definitions of Consul, as JSON files]:DIR:_files')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--uses=[services that this node must reach (default\: those that its files name)]:PRODUCT/SERVICE\[,...\]:()')
  [[ $command == ('agent'|'event'|'members'|'render'|'why'|'doctor') ]] &&
    flags+=('*--default-files=[keep services.json, services.yml and fakedhosts.txt (default on)]:on|off:(on off)')
  [[ $command == ('agent'|'event'|'members'|'render'|'why'|'doctor') ]] &&
    flags+=('*--file=[file to write, as haproxy, nginx, hosts or template; may be repeated]:FORMAT\[=PATH\]:()')
  [[ $command == ('agent'|'event'|'members'|'render'|'why'|'doctor') ]] &&
    flags+=('*--hosts-slots=[names for each service in fakedhosts.txt (default 4)]:N:()')
  [[ $command == ('agent'|'event'|'members'|'render'|'why'|'doctor') ]] &&
    flags+=('*--guard=[keep the last known instances when the network is lost (default on)]:on|off:(on off)')
  [[ $command == ('agent'|'event'|'members'|'render'|'why'|'doctor') ]] &&
    flags+=('*--guard-window=[maximum time between failures that count as one loss (default 30s)]:DURATION:()')
  [[ $command == ('agent'|'event'|'members'|'render'|'why'|'doctor') ]] &&
    flags+=('*--guard-fraction=[share of all nodes that must fail (default 0.5)]:FRACTION:()')
  [[ $command == ('agent'|'event'|'members'|'render'|'why'|'doctor') ]] &&
    flags+=('*--guard-minimum=[minimum number of nodes that must fail (default 2)]:N:()')
  [[ $command == ('agent'|'event'|'members'|'render'|'why'|'doctor') ]] &&
    flags+=('*--guard-hold=[maximum time that failed instances stay in the files (default 10m)]:DURATION:()')
  [[ $command == ('agent'|'render'|'doctor') ]] &&
    flags+=('*--poll-probe=[time between two checks of the Serf agent while nothing changes (default 250ms)]:DURATION:()')
  [[ $command == ('agent'|'render'|'doctor') ]] &&
    flags+=('*--poll-members-max=[maximum time between two reads of all members (default 30s)]:DURATION:()')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--events=[listen to user events and queries, and run handlers (default on)]:on|off:(on off)')
  [[ $command == ('agent'|'event'|'watch store'|'doctor') ]] &&
    flags+=('*--handlers=[jars with handlers, or directories of such jars]:JAR\[\:JAR...\]:_files')
  [[ $command == ('agent'|'event'|'doctor') ]] &&
    flags+=('*--script=[script for events, as in Serf'\''s event_handlers; may be repeated]:\[FILTER=\]SCRIPT:()')
  [[ $command == ('agent'|'event'|'doctor') ]] &&
    flags+=('*--handler-timeout=[maximum time for one call of a handler (default 1m)]:DURATION:()')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--handler-queue=[maximum number of queued events for each handler (default 256)]:N:()')
  [[ $command == ('agent'|'event'|'doctor') ]] &&
    flags+=('*--answer-limit=[maximum length of an answer to a query in bytes, as in the Serf agent (default 1024)]:N:()')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--config-sync=[keep the configuration in sync on all nodes (default on)]:on|off:(on off)')
  [[ $command == ('agent'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--config-sync-max=[maximum time between two comparisons of the configuration (default 1m)]:DURATION:()')
  [[ $command == ('agent'|'event'|'config get'|'config list'|'config history'|'config diff'|'config restore'|'config export'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--config-history=[number of earlier versions to keep of each key (default 10)]:N:()')
  [[ $command == ('agent'|'event'|'config get'|'config list'|'config history'|'config diff'|'config restore'|'config export'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--config-mode=[permissions of new configuration files PRODUCT/KEY.json (default 0600)]:MODE:()')
  [[ $command == ('agent'|'event'|'etcd'|'config publish'|'config set'|'config edit'|'config rollback'|'config delete'|'config import'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--trusted=[public key of a publisher; may be repeated]:NAME\:KEY:()')
  [[ $command == ('agent'|'event'|'etcd'|'config publish'|'config set'|'config edit'|'config rollback'|'config delete'|'config import'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--config-fleet=[name of the fleet; signed updates for other fleets are rejected]:NAME:()')
  [[ $command == ('agent'|'etcd'|'config publish'|'config set'|'config edit'|'config rollback'|'config delete'|'config import'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--signing-key=[file with the private key that signs what is published]:FILE:_files')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--config-rolling=[whether config publish needs --rolling for the products of this node (default off)]:off|required:(off required)')
  [[ $command == ('agent'|'etcd'|'config publish'|'config set'|'config edit'|'config rollback'|'config delete'|'config import'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--event-limit=[maximum length of a user event in bytes, as in the Serf agents (default 512)]:N:()')
  [[ $command == ('agent'|'etcd'|'config publish'|'config set'|'config edit'|'config rollback'|'config delete'|'config import'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--query-limit=[maximum length of a query in bytes, as in the Serf agents (default 1024)]:N:()')
  [[ $command == ('agent'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--peer-listen=[address where other nodes fetch long configuration]:HOST\:PORT:()')
  [[ $command == ('agent'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--peer-secret=[secret of the peer port; better in a file, see --peer-secret-file]:KEY:()')
  [[ $command == ('agent'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--peer-secret-file=[file that holds the secret of the peer port]:FILE:_files')
  [[ $command == ('agent'|'why'|'ui'|'doctor') ]] &&
    flags+=('*--api-listen=[address of the HTTP API that Consul'\''s clients can use]:HOST\:PORT:()')
  [[ $command == ('agent'|'why'|'doctor') ]] &&
    flags+=('*--api-socket=[Unix socket of the HTTP API, which knows the user who asks]:SOCKET:()')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--api-allow=[users and %groups who can register at api.socket without the token]:USER\[,%GROUP...\]:()')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--api-token=[token that clients of the HTTP API must send; better in a file]:KEY:()')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--api-token-file=[file that holds the token of the HTTP API]:FILE:_files')
  [[ $command == ('agent'|'ui'|'doctor') ]] &&
    flags+=('*--api-cert-file=[certificate of the HTTP API (PEM), for https]:FILE:_files')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--api-key-file=[private key of the HTTP API (PEM, not encrypted)]:FILE:_files')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--api-names=[whether the HTTP API offers all products at once, as PRODUCT-SERVICE (default plain)]:plain|joined:(plain joined)')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--api-kv=[show the published configuration as Consul'\''s key-value pairs (default off)]:on|off:(on off)')
  [[ $command == ('agent'|'why'|'dns setup'|'doctor') ]] &&
    flags+=('*--dns-listen=[address of the DNS server, for UDP and TCP]:HOST\:PORT:()')
  [[ $command == ('agent'|'dns setup'|'doctor') ]] &&
    flags+=('*--dns-domain=[domain of all names that the DNS server knows (default serf)]:NAME:()')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--dns-ttl=[how long resolvers may cache the instances of a service (default 1s)]:DURATION:()')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--dns-node-ttl=[how long resolvers may cache the address of a node (default 5s)]:DURATION:()')
  [[ $command == ('agent'|'watch etcd'|'doctor') ]] &&
    flags+=('*--endpoints=[servers of the etcd whose keys are published]:URL\[,URL...\]:()')
  [[ $command == ('agent'|'watch etcd'|'doctor') ]] &&
    flags+=('*--user=[user of etcd]:USER:()')
  [[ $command == ('agent'|'watch etcd'|'doctor') ]] &&
    flags+=('*--password=[password of the user of etcd; better in a file, see --password-file]:KEY:()')
  [[ $command == ('agent'|'watch etcd'|'doctor') ]] &&
    flags+=('*--password-file=[file that holds the password of the user of etcd]:FILE:_files')
  [[ $command == ('agent'|'watch etcd'|'doctor') ]] &&
    flags+=('*--cacert=[CA certificates for the server certificate of etcd (PEM)]:FILE:_files')
  [[ $command == ('agent'|'watch etcd'|'doctor') ]] &&
    flags+=('*--cert=[client certificate for etcd (PEM)]:FILE:_files')
  [[ $command == ('agent'|'watch etcd'|'doctor') ]] &&
    flags+=('*--key=[private key of the client certificate for etcd (PEM, not encrypted)]:FILE:_files')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--watch-dir=[directory whose files PRODUCT/KEY.json or .yml are published]:DIR:_files')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--store=[name of your own store to publish from]:NAME:()')
  [[ $command == ('agent'|'watch store'|'doctor') ]] &&
    flags+=('*--option=[option of your own store; may be repeated]:NAME=VALUE:()')
  [[ $command == ('agent'|'etcd'|'watch etcd'|'watch store'|'doctor') ]] &&
    flags+=('*--keys=[pattern of the keys in the store (default /PRODUCT/KEY)]:PATTERN:()')
  [[ $command == ('agent'|'etcd'|'watch etcd'|'watch store'|'doctor') ]] &&
    flags+=('*--values=[format of the values in the store (default json)]:json|yaml|text:(json yaml text)')
  [[ $command == ('agent'|'etcd'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--deletes=[delete keys on the nodes when they are deleted in the store (default off)]:off|on|all:(off on all)')
  [[ $command == ('agent'|'watch etcd'|'watch dir'|'watch store'|'doctor') ]] &&
    flags+=('*--watch-rolling=[bring changes of the store to one node first, then to more (default off)]:on|off:(on off)')
  [[ $command == ('agent'|'doctor') ]] &&
    flags+=('*--metrics-file=[file with metrics for node_exporter, written every 15 s]:FILE:_files')
  [[ $command == ('agent'|'event'|'members'|'render'|'run'|'once'|'etcd'|'status'|'services'|'nodes'|'checks'|'why'|'tags add'|'tags remove'|'tags list'|'drain'|'undrain'|'config publish'|'config set'|'config edit'|'config get'|'config list'|'config status'|'config history'|'config diff'|'config rollback'|'config delete'|'config restore'|'config export'|'config import'|'config keygen'|'watch etcd'|'watch dir'|'watch store'|'dns setup'|'ui'|'doctor') ]] &&
    flags+=('*--log-level=[minimum level of log messages (default info)]:error|warn|info|debug:(error warn info debug)')
  [[ $command == ('agent'|'event'|'members'|'render'|'run'|'once'|'etcd'|'status'|'services'|'nodes'|'checks'|'why'|'tags add'|'tags remove'|'tags list'|'drain'|'undrain'|'config publish'|'config set'|'config edit'|'config get'|'config list'|'config status'|'config history'|'config diff'|'config rollback'|'config delete'|'config restore'|'config export'|'config import'|'config keygen'|'watch etcd'|'watch dir'|'watch store'|'dns setup'|'ui'|'doctor'|'completion') ]] &&
    flags+=('*--help[shows the options, with examples]')
  [[ $command == (''|'help') ]] &&
    choices+=('event:runs the handlers for one event, as event handler of a Serf agent')
  [[ $command == (''|'help') ]] &&
    choices+=('members:updates the files once')
  [[ $command == (''|'help') ]] &&
    choices+=('render:writes the files without running handlers')
  [[ $command == ('render') ]] &&
    flags+=('*--once[write what changed, run the checks and reloads, and end]')
  [[ $command == ('render') ]] &&
    flags+=('*--dry-run[print what would change; write nothing and run nothing]')
  [[ $command == (''|'help') ]] &&
    choices+=('run:runs a program with configuration and services as variables')
  [[ $command == ('run') ]] &&
    flags+=('*--once[replace this process with the program; no restarts]')
  [[ $command == ('run') ]] &&
    flags+=('*--signal=[send this signal, as HUP, instead of a restart]:NAME:()')
  [[ $command == ('run') ]] &&
    flags+=('*--spread=[the nodes restart one after the other within this time]:DURATION:()')
  [[ $command == ('run') ]] &&
    flags+=('*--services=[only these services, or none (default\: all that this node sees)]:NAME\[,NAME...\]:()')
  [[ $command == ('run'|'once') ]] &&
    flags+=('*--kill-timeout=[time from SIGTERM to SIGKILL for what has to end (default 30s)]:DURATION:()')
  [[ $command == (''|'help') ]] &&
    choices+=('once:runs a job that all nodes of a product start on only one')
  [[ $command == ('once') ]] &&
    flags+=('*--dry-run[print which node would run it; run nothing]')
  [[ $command == ('once') ]] &&
    flags+=('*--alone[run it also if this node has lost all others]')
  [[ $command == (''|'help') ]] &&
    choices+=('etcd:publishes one change of etcd, for etcdctl watch')
  [[ $command == (''|'help') ]] &&
    choices+=('status:prints whether all is well in the cluster, or what is wrong')
  [[ $command == ('status') ]] &&
    flags+=('*--watch[go on, and print the result again when it changes]')
  [[ $command == ('status') ]] &&
    flags+=('*--wait[wait until all has been well for 5 s, as after a restart]')
  [[ $command == ('status'|'drain'|'undrain') ]] &&
    flags+=('*--timeout=[longest time for --wait (default 1m)]:DURATION:()')
  [[ $command == ('status'|'services'|'nodes'|'checks'|'why'|'tags list'|'config publish'|'config set'|'config edit'|'config list'|'config status'|'config history'|'config rollback'|'config delete'|'doctor') ]] &&
    flags+=('*--format=[how the result is printed (default table)]:table|json:(table json)')
  [[ $command == (''|'help') ]] &&
    choices+=('services:prints the services of the cluster')
  [[ $command == (''|'help') ]] &&
    choices+=('nodes:prints the nodes of the cluster')
  [[ $command == (''|'help') ]] &&
    choices+=('checks:prints whether the services of this node work')
  [[ $command == (''|'help') ]] &&
    choices+=('why:explains why this node does not use a service of another')
  [[ $command == (''|'help') ]] &&
    choices+=('tags:shows and changes the services that this node announces')
  [[ $command == ('tags'|'help tags') ]] &&
    choices+=('add:announces services that this node runs')
  [[ $command == ('tags'|'help tags') ]] &&
    choices+=('remove:withdraws services that this node no longer runs')
  [[ $command == ('tags'|'help tags') ]] &&
    choices+=('list:prints the services that this node announces')
  [[ $command == (''|'help') ]] &&
    choices+=('drain:takes services of this node out of use')
  [[ $command == ('drain'|'undrain') ]] &&
    flags+=('*--wait[wait until all nodes have followed]')
  [[ $command == (''|'help') ]] &&
    choices+=('undrain:brings drained services of this node back')
  [[ $command == (''|'help') ]] &&
    choices+=('config:shows and changes the configuration of the fleet')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('publish:publishes a new version of a key')
  [[ $command == ('config publish'|'config set'|'config delete'|'config import') ]] &&
    flags+=('*--dry-run[print the difference, who accepts it and what restarts; change nothing]')
  [[ $command == ('config publish'|'config set'|'config edit'|'config rollback'|'config delete'|'config import') ]] &&
    flags+=('*--message=[the reason, whose first line config history shows; short form\: -m]:TEXT:()')
  [[ $command == ('config publish'|'config set'|'config edit'|'config rollback'|'config delete') ]] &&
    flags+=('*--version=[version to publish (default\: one more than the newest)]:N:()')
  [[ $command == ('config publish'|'config set'|'config edit'|'config rollback'|'config delete'|'config import') ]] &&
    flags+=('*--wait[wait for the results of the nodes of the product]')
  [[ $command == ('config publish'|'config set'|'config edit'|'config rollback'|'config delete'|'config import') ]] &&
    flags+=('*--timeout=[maximum time for --wait (default\: as long as the nodes need)]:DURATION:()')
  [[ $command == ('config publish'|'config set'|'config edit'|'config rollback'|'config delete') ]] &&
    flags+=('*--wait-for=[with --wait, wait only for these nodes; all others get the change, too]:NODE\[,NODE...\]:()')
  [[ $command == ('config publish'|'config set'|'config edit'|'config rollback'|'config delete') ]] &&
    flags+=('*--nodes=[as --wait-for]:NODE\[,NODE...\]:()')
  [[ $command == ('config publish'|'config set'|'config edit'|'config rollback'|'config delete') ]] &&
    flags+=('*--tag=[with --wait, wait only for nodes with this tag; may be repeated]:KEY=REGEX:()')
  [[ $command == ('config publish'|'config set'|'config edit'|'config rollback'|'config delete'|'config import') ]] &&
    flags+=('*--all-at-once[change all nodes at once, although config.rolling is required]')
  [[ $command == ('config publish'|'config set'|'config edit'|'config rollback') ]] &&
    flags+=('*--rolling[one node first, then more; ends when it works on all, or takes it back]')
  [[ $command == ('config publish'|'config set'|'config edit'|'config rollback') ]] &&
    flags+=('*--soak=[with --rolling, how long each turn must work before the next (default 10s)]:DURATION:()')
  [[ $command == ('config publish') ]] &&
    flags+=('*:PRODUCT KEY \[FILE\]:_files')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('set:changes members of a key, or makes a new one')
  [[ $command == ('config set') ]] &&
    flags+=('*--remove=[remove a member; may be repeated]:NAME:()')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('edit:opens a key in an editor and publishes it')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('get:prints the content of a key')
  [[ $command == ('config get') ]] &&
    flags+=('*--version=[an earlier version (default\: the newest)]:N:()')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('list:shows the keys that this node has')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('status:compares the configuration of all nodes')
  [[ $command == ('config status') ]] &&
    flags+=('*--timeout=[longest wait for the answers (default\: the Serf agent'\''s own, some seconds)]:DURATION:()')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('history:shows the versions of a key')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('diff:compares two versions of a key')
  [[ $command == ('config diff') ]] &&
    flags+=('*--file[compare the newest version with the file, which someone edited]')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('rollback:publishes an earlier version of a key again')
  [[ $command == ('config rollback') ]] &&
    flags+=('*--to=[version to go back to (default\: the newest one with another content)]:N:()')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('delete:deletes a key on the nodes of a product')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('restore:undoes edits of a configuration file')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('export:prints all keys, for a backup or a move')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('import:publishes the keys of an export')
  [[ $command == ('config import') ]] &&
    flags+=('*--force[also replace values that were changed after the export]')
  [[ $command == ('config import') ]] &&
    flags+=('*:\[FILE\]:_files')
  [[ $command == ('config'|'help config') ]] &&
    choices+=('keygen:creates a signing key or a peer secret')
  [[ $command == ('config keygen') ]] &&
    flags+=('*--out=[file of the secret (default\: NAME.key or peer.secret)]:FILE:_files')
  [[ $command == ('config keygen') ]] &&
    flags+=('*--peer[make a secret for the peer port instead (peer.secret_file)]')
  [[ $command == (''|'help') ]] &&
    choices+=('watch:publishes what changes in etcd, a directory or your own store')
  [[ $command == ('watch'|'help watch') ]] &&
    choices+=('etcd:follows keys of etcd and publishes what changes')
  [[ $command == ('watch'|'help watch') ]] &&
    choices+=('dir:follows a directory and publishes what changes')
  [[ $command == ('watch dir') ]] &&
    flags+=('*:DIR:_files')
  [[ $command == ('watch'|'help watch') ]] &&
    choices+=('store:follows a store of your own and publishes what changes')
  [[ $command == (''|'help') ]] &&
    choices+=('dns:sets up the resolver of this machine')
  [[ $command == ('dns'|'help dns') ]] &&
    choices+=('setup:prints the configuration that lets this machine'\''s resolver find services')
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
