package io.github.serfhandler.schedule;

/**
 * The list of the daemon's workers, and of what wakes each of them (ADR 3).
 *
 * <p>Each entry names the class that owns the worker, and then its events and deadlines. A reactive
 * worker finds its inputs by reading them (see {@link Reactions}), so its entry names their
 * classes. The architecture test checks each owner, and that this list names all classes that
 * track.
 *
 * <p>The main thread is reactive too. It wakes for a signal to the process, a pass of {@code
 * SnapshotPipeline}, an edit of a plain file or its inputs, and the tasks on disk of the {@code
 * Registry}. Those tasks have three kinds of input:
 *
 * <ul>
 *   <li>state to save or log: {@code ProblemList}, {@code StatusModule}, {@code ChangeLogger},
 *       {@code NodeMemory}, {@code SuspectChanges}, {@code ReassignedAddresses}, {@code
 *       SelectionModule}, {@code RegistryWriter}, {@code FileGroup}, {@code GroupFile}, {@code
 *       TemplateRenderer}, {@code AgentConnection}, {@code AgentHandlers}, {@code HandlerQueue},
 *       {@code NodeRollouts}, {@code SupervisedPrograms}
 *   <li>the files of {@code Daemon}, {@code StateFile}, {@code LocalServices}, {@code KeyringFile},
 *       {@code DamagedFiles}, {@code MachineProblems} and {@code SupervisedPrograms}
 *   <li>the polls of {@code MachineProblems} and {@code MetricsFile}, and the retries of {@code
 *       StateFile} and {@code ConfigCallbacks}
 * </ul>
 *
 * <p>The remaining threads block on one input: a socket ({@code HttpServer}, {@code DnsServer}), a
 * configuration source ({@code Sources}), or a queue of calls ({@code HandlerQueue}, {@code
 * CheckRunner}, {@code PeerFetcher}, {@code MemberPorts}, {@code RelayRoutes}).
 */
public enum Activity {
  // Discovery and status

  /** {@code DiscoveryModule}: a member event, or the next poll of the Serf agent. */
  MEMBERS("members", Threads.OWN, Disk.FORBIDDEN),
  /**
   * {@code DiscoveryModule}: reactive. {@code SnapshotPipeline} has new members, records, metadata,
   * ejections or reachability results, or a retention ends. It also tracks {@code LocalServices},
   * {@code NodeMemory}, {@code GossipBudget}, {@code RecordExchange}, {@code SelfTester} and {@code
   * HandlerModule}.
   */
  SNAPSHOTS("snapshots", Threads.OWN, Disk.FORBIDDEN),
  /** {@code Agent}: an input or a deadline of a task in memory of the {@code Registry}. */
  PROBLEMS("problems", Threads.SHARED, Disk.FORBIDDEN),
  /** {@code RetentionModule}: a lost node's address needs probes, or the next probe is due. */
  LOST_NODES("lost-nodes", Threads.SHARED, Disk.FORBIDDEN),
  /** {@code NameConflict}: the Serf agent becomes reachable or logs a line, or a retry is due. */
  SERF_LOG("serf-log", Threads.OWN, Disk.ALLOWED),
  /** {@code ClusterMonitor}: a snapshot, a request for the status, responses, or a due query. */
  CLUSTER_STATUS("cluster-status", Threads.SHARED, Disk.FORBIDDEN),
  /** {@code ClusterMonitor}: a query to send. */
  STATUS_QUERIES("cluster-status", Threads.SHARED, Disk.ALLOWED),
  /** {@code ReasonQueries}: a request for reasons, or a postponed query. */
  DOWN_REASONS("down-reasons", Threads.SHARED, Disk.ALLOWED),
  /**
   * {@code ReachabilityMonitor}: reactive. New settings, a snapshot, a query, or a due check. It
   * tracks {@code RequestMonitor} and {@code FileGroup}.
   */
  REACH("reach", Threads.SHARED, Disk.ALLOWED),
  /** {@code History}: a new entry, or a due write or summary. */
  HISTORY("history", Threads.SHARED, Disk.ALLOWED),
  /** {@code Watchdog}: the next heartbeat. */
  WATCHDOG("watchdog", Threads.SHARED, Disk.ALLOWED),
  /** {@code FileEvents}: an inotify event. */
  FILE_EVENTS("file-events", Threads.OWN, Disk.ALLOWED),
  /** {@code BackgroundLog}: a log line. */
  LOG("log", Threads.OWN, Disk.ALLOWED),

  // Membership

  /**
   * {@code MemberSurvey}: reactive. A snapshot, a peer's request, {@code NodeMemory}, or a due
   * probe.
   */
  SURVEY("survey", Threads.SHARED, Disk.ALLOWED),
  /**
   * {@code Rejoiner}: reactive. A snapshot, the loss of the Serf agent, {@code NodeMemory}, {@code
   * KeyringFile}, the setup that {@code RejoinModule} tracks, or a due join or lookup. It polls
   * until the node's identity and address are settled.
   */
  REJOIN("rejoin", Threads.SHARED, Disk.ALLOWED),
  /**
   * {@code Reconnector}: reactive. A snapshot and, while members are failed or leaving, {@code
   * NodeMemory}, {@code GossipBudget}, {@code KeyringFile} or the next round.
   */
  RECONNECT("reconnect", Threads.SHARED, Disk.ALLOWED),
  /**
   * {@code EphemeralReaper}: reactive. A snapshot, {@code NodeMemory}, {@code GossipBudget}, {@code
   * KeyringFile}, or a due removal.
   */
  REAPER("reaper", Threads.SHARED, Disk.ALLOWED),
  /** {@code NodeRemovals}: the announcement of a removal, and polls while one is pending. */
  NODE_REMOVALS("node-removals", Threads.SHARED, Disk.ALLOWED),
  /** {@code MembershipModule}: a peer's request about a node name. */
  NAMESAKES("namesakes", Threads.OWN, Disk.ALLOWED),
  /** {@code AddressWatch}: a snapshot, or the next poll of the network interfaces. */
  ADDRESS("address", Threads.SHARED, Disk.ALLOWED),

  // Services

  /** {@code ServiceMonitor}: a registry change, a check's socket or result, or a due check. */
  CHECKS("checks", Threads.OWN, Disk.FORBIDDEN),
  /** {@code ServiceMonitor}: a registry change, or the next round of probes. */
  CHECK_PORTS("check-ports", Threads.OWN, Disk.FORBIDDEN),
  /** {@code ServiceMonitor}: a request to write the status of the checks. */
  CHECKS_STATUS("checks-status", Threads.SHARED, Disk.ALLOWED),
  /** {@code ServiceMonitor}: a registry change, or a postponed pass. */
  SERVICE_RECORD("service-record", Threads.SHARED, Disk.FORBIDDEN),
  /** {@code ServiceMonitor}: a registry change, or a due tag update. */
  SERVICE_TAGS("service-tags", Threads.SHARED, Disk.ALLOWED),
  /** {@code ServiceMonitor}: the next lookup of the host names in service definitions. */
  SERVICE_NAMES("service-names", Threads.SHARED, Disk.ALLOWED),
  /** {@code ServiceMonitor}: the lookup of one such name, and the probes of its addresses. */
  SERVICE_LOOKUPS("service-names", Threads.OWN, Disk.ALLOWED),
  /** {@code RegistryWriter}: a request to save the registry. */
  SERVICES("services", Threads.SHARED, Disk.ALLOWED),
  /** {@code ContainerWatcher}: an event from Docker, or a due reconnection. */
  DOCKER_EVENTS("docker-events", Threads.OWN, Disk.ALLOWED),
  /** {@code ContainerWatcher}: a container event, or a due listing or health report. */
  DOCKER("docker", Threads.SHARED, Disk.ALLOWED),
  /** {@code ContainerRuns}: a request to save the state of the containers. */
  CONTAINERS("containers", Threads.SHARED, Disk.ALLOWED),
  /** {@code MetadataPublisher}: a snapshot, new metadata or demand, or a due retry or cleanup. */
  METADATA_PUBLISHER("metadata-publisher", Threads.SHARED, Disk.ALLOWED),
  /** {@code MetadataWatcher}: a changed key, or a due retry. */
  SERVICE_METADATA("service-metadata", Threads.SHARED, Disk.ALLOWED),

  // Replication of service records

  /**
   * {@code RecordExchange}: a changed record or member, a request or response, a change in the
   * availability of direct messages, or a due message or save.
   */
  RECORDS("records", Threads.SHARED, Disk.FORBIDDEN),
  /** {@code RecordSaver}: a request to save records. */
  RECORD_FILES("record-files", Threads.SHARED, Disk.ALLOWED),
  /** {@code SelfTester}: a requested self-test, or its retry. */
  DIRECT_MESSAGES("direct-messages", Threads.SHARED, Disk.ALLOWED),
  /** {@code DirectMessages}: a message that needs Serf's Lamport time. */
  DIRECT_MESSAGES_TIME("direct-messages-time", Threads.SHARED, Disk.ALLOWED),
  /** {@code DirectMessages}: a message that needs the gossip key. */
  DIRECT_MESSAGES_KEY("direct-messages-key", Threads.SHARED, Disk.ALLOWED),
  /** {@code KeyringReader}: reactive. A request for the keys, or {@code KeyringFile}. */
  DIRECT_MESSAGES_KEYRING("direct-messages-keyring", Threads.SHARED, Disk.ALLOWED),

  // Managed files and load balancers

  /** {@code ManagedFiles}: a snapshot, a changed key, an edit, or a due update or command. */
  FILES("files", Threads.POOL, Disk.ALLOWED),
  /**
   * {@code ManagedFiles}: reactive. {@code FileGroup} has rendered, or a file of {@code
   * ManagedFile}, {@code TemplateFiles}, {@code PublishedConfig}, {@code HaproxyRenderer} or {@code
   * UserDefaults} changes.
   */
  EDITS("edits", Threads.POOL, Disk.ALLOWED),
  /** {@code FileGroup}: a snapshot, and polls while a running program is ahead of its file. */
  LIVE("live", Threads.POOL, Disk.FORBIDDEN),
  /** {@code RequestMonitor}: the next poll of HAProxy's counters. */
  REQUESTS("requests", Threads.SHARED, Disk.FORBIDDEN),
  /** {@code ConnectionMonitor}: an update of the servers, a drain query, or the next poll. */
  CONNECTIONS("connections", Threads.SHARED, Disk.FORBIDDEN),

  // Configuration

  /**
   * {@code ConfigSync}: a message, a changed key, a finished comparison, or a due digest or retry.
   */
  CONFIG_SYNC("config-sync", Threads.SHARED, Disk.ALLOWED),
  /** {@code ConfigIndex}: reactive. A new product, a changed file of a key, or a due retry. */
  CONFIG_INDEX("config-index", Threads.SHARED, Disk.ALLOWED),
  /** {@code ConfigFreshness}: a request for the stored versions. */
  CONFIG_STATUS("config-status", Threads.OWN, Disk.ALLOWED),
  /** {@code PurgeModule}: a failed purge, or its retry. */
  CONFIG_PURGE("config-purge", Threads.SHARED, Disk.ALLOWED),
  /** {@code Sources}: a change in a source or a key, a snapshot, or a due publication or status. */
  PUBLISH("publish", Threads.SHARED, Disk.ALLOWED),
  /** {@code RolloutQueue}: an added or removed update, or the next step of an update. */
  ROLLOUTS("rollouts", Threads.SHARED, Disk.ALLOWED),
  /** {@code NodeRollouts}: a batch query, and polls while an update is in progress. */
  NODE_ROLLOUTS("node-rollouts", Threads.SHARED, Disk.ALLOWED),
  /** {@code CommandGate}: runs once for each run of the operator's command. */
  VERIFY("verify", Threads.OWN, Disk.ALLOWED),

  // Handlers

  /** {@code AgentConnection}: an event from Serf, or a due retry or check of the Lamport clocks. */
  HANDLER_EVENTS("handler-events", Threads.SHARED, Disk.ALLOWED),
  /** {@code AgentConnection}: an event for the handlers, or a due retry. */
  HANDLER_DELIVERY("handler-delivery", Threads.SHARED, Disk.ALLOWED),

  // Network interfaces

  /** {@code NetworkServices}: new settings, or a due retry or poll of a port or certificate. */
  NETWORK_SERVICES("network-services", Threads.SHARED, Disk.ALLOWED),
  /** {@code ConsulApi}: a request for the catalog, or a change for its blocking queries. */
  API("api", Threads.OWN, Disk.ALLOWED),
  /** {@code ClusterEndpoints}: a request that needs the Serf agent. */
  API_COMMANDS("api-commands", Threads.OWN, Disk.ALLOWED),
  /** {@code ClusterEndpoints}: the end of a blocking query for events or coordinates. */
  API_FLEET("api-fleet", Threads.OWN, Disk.ALLOWED),
  /** {@code KeyView}: a changed key or product, or a due retry or comparison. */
  API_CONFIGURATION("api-configuration", Threads.SHARED, Disk.ALLOWED),
  /** {@code KeyValues}: a request for values. */
  API_VALUES("api-values", Threads.OWN, Disk.ALLOWED),
  /** {@code KeyValues}: a bulk request for values. */
  API_ALL("api-all", Threads.OWN, Disk.ALLOWED),
  /** {@code KeyWriter}: a request to write or delete keys. */
  API_KEYS("api-keys", Threads.OWN, Disk.ALLOWED),
  /** {@code HostNames}: a registration with a host name. */
  API_NAMES("api-names", Threads.OWN, Disk.ALLOWED),
  /** {@code HostNames}: the next refresh of the registered host names. */
  HOST_NAMES("host-names", Threads.SHARED, Disk.ALLOWED),
  /** {@code HostNames}: the lookup of one name in such a refresh. */
  HOST_LOOKUPS("host-names", Threads.OWN, Disk.ALLOWED),
  /** {@code PageState}: a request for the dashboard's state, a change in it, or its saving. */
  DASHBOARD("dashboard", Threads.OWN, Disk.ALLOWED),
  /** {@code PageState}: a scheduled update of that state. */
  DASHBOARD_TIMER("dashboard-timer", Threads.SHARED, Disk.ALLOWED),
  /** {@code Dashboard}: a request that needs other nodes. */
  DASHBOARD_QUERIES("dashboard-queries", Threads.OWN, Disk.ALLOWED);

  /** Where a worker runs. */
  enum Threads {
    /** On a thread of its own. An executor keeps that thread only while it is in use. */
    OWN,
    /** On the {@link SharedThreads} of the process, which suit a task that is mostly idle. */
    SHARED,
    /** On the {@link SharedThreads} to which its owner adds it. */
    POOL
  }

  /** Whether a worker may wait for a disk; see {@link DiskAccess}. */
  enum Disk {
    ALLOWED,
    FORBIDDEN
  }

  final String threadName;
  final Threads threads;
  final Disk disk;

  Activity(String threadName, Threads threads, Disk disk) {
    this.threadName = threadName;
    this.threads = threads;
    this.disk = disk;
  }
}
