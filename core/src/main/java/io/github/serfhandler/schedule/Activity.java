package io.github.serfhandler.schedule;

/**
 * The daemon's workers and loops, with the threads on which they run and whether they may wait for
 * a disk (ADR 3). Each part subscribes to its own inputs, so this list does not name them.
 */
public enum Activity {
  // Discovery and status

  MEMBERS("members", Threads.OWN, Disk.FORBIDDEN),
  SNAPSHOTS("snapshots", Threads.OWN, Disk.FORBIDDEN),
  PROBLEMS("problems", Threads.SHARED, Disk.FORBIDDEN),
  LOST_NODES("lost-nodes", Threads.SHARED, Disk.FORBIDDEN),
  SERF_LOG("serf-log", Threads.OWN, Disk.ALLOWED),
  CLUSTER_STATUS("cluster-status", Threads.SHARED, Disk.FORBIDDEN),
  STATUS_QUERIES("cluster-status", Threads.SHARED, Disk.ALLOWED),
  SUSPECTS("cluster-status", Threads.SHARED, Disk.ALLOWED),
  DOWN_REASONS("down-reasons", Threads.SHARED, Disk.ALLOWED),
  REACH("reach", Threads.SHARED, Disk.ALLOWED),
  HISTORY("history", Threads.SHARED, Disk.ALLOWED),
  WATCHDOG("watchdog", Threads.SHARED, Disk.ALLOWED),
  FILE_EVENTS("file-events", Threads.OWN, Disk.ALLOWED),
  LOG("log", Threads.OWN, Disk.ALLOWED),

  // Membership

  SURVEY("survey", Threads.SHARED, Disk.ALLOWED),
  REJOIN("rejoin", Threads.SHARED, Disk.ALLOWED),
  RECONNECT("reconnect", Threads.SHARED, Disk.ALLOWED),
  REAPER("reaper", Threads.SHARED, Disk.ALLOWED),
  NODE_REMOVALS("node-removals", Threads.SHARED, Disk.ALLOWED),
  NAMESAKES("namesakes", Threads.OWN, Disk.ALLOWED),
  ADDRESS("address", Threads.SHARED, Disk.ALLOWED),

  // Services

  CHECKS("checks", Threads.OWN, Disk.FORBIDDEN),
  CHECK_PORTS("check-ports", Threads.OWN, Disk.FORBIDDEN),
  CHECKS_STATUS("checks-status", Threads.SHARED, Disk.ALLOWED),
  SERVICE_RECORD("service-record", Threads.SHARED, Disk.FORBIDDEN),
  SERVICE_TAGS("service-tags", Threads.SHARED, Disk.ALLOWED),
  SERVICE_NAMES("service-names", Threads.SHARED, Disk.ALLOWED),
  SERVICE_LOOKUPS("service-names", Threads.OWN, Disk.ALLOWED),
  SERVICES("services", Threads.SHARED, Disk.ALLOWED),
  DOCKER_EVENTS("docker-events", Threads.OWN, Disk.ALLOWED),
  DOCKER("docker", Threads.SHARED, Disk.ALLOWED),
  CONTAINERS("containers", Threads.SHARED, Disk.ALLOWED),
  METADATA_PUBLISHER("metadata-publisher", Threads.SHARED, Disk.ALLOWED),
  SERVICE_METADATA("service-metadata", Threads.SHARED, Disk.ALLOWED),

  // Replication of service records

  RECORDS("records", Threads.SHARED, Disk.FORBIDDEN),
  RECORD_FILES("record-files", Threads.SHARED, Disk.ALLOWED),
  DIRECT_MESSAGES("direct-messages", Threads.SHARED, Disk.ALLOWED),
  DIRECT_MESSAGES_TIME("direct-messages-time", Threads.SHARED, Disk.ALLOWED),
  DIRECT_MESSAGES_KEY("direct-messages-key", Threads.SHARED, Disk.ALLOWED),
  DIRECT_MESSAGES_KEYRING("direct-messages-keyring", Threads.SHARED, Disk.ALLOWED),

  // Managed files and load balancers

  FILES("files", Threads.POOL, Disk.ALLOWED),
  EDITS("edits", Threads.POOL, Disk.ALLOWED),
  LIVE("live", Threads.POOL, Disk.FORBIDDEN),
  REQUESTS("requests", Threads.SHARED, Disk.FORBIDDEN),
  CONNECTIONS("connections", Threads.SHARED, Disk.FORBIDDEN),

  // Configuration

  CONFIG_SYNC("config-sync", Threads.SHARED, Disk.ALLOWED),
  CONFIG_INDEX("config-index", Threads.SHARED, Disk.ALLOWED),
  CONFIG_STATUS("config-status", Threads.OWN, Disk.ALLOWED),
  CONFIG_PURGE("config-purge", Threads.SHARED, Disk.ALLOWED),
  PUBLISH("publish", Threads.SHARED, Disk.ALLOWED),
  ROLLOUTS("rollouts", Threads.SHARED, Disk.ALLOWED),
  NODE_ROLLOUTS("node-rollouts", Threads.SHARED, Disk.ALLOWED),
  VERIFY("verify", Threads.OWN, Disk.ALLOWED),

  // Handlers

  HANDLER_EVENTS("handler-events", Threads.SHARED, Disk.ALLOWED),
  ROLLOUT_BYPASS("node-rollouts", Threads.OWN, Disk.ALLOWED),
  HANDLER_DELIVERY("handler-delivery", Threads.SHARED, Disk.ALLOWED),

  // Network interfaces

  NETWORK_SERVICES("network-services", Threads.SHARED, Disk.ALLOWED),
  API("api", Threads.OWN, Disk.ALLOWED),
  API_COMMANDS("api-commands", Threads.OWN, Disk.ALLOWED),
  API_FLEET("api-fleet", Threads.OWN, Disk.ALLOWED),
  API_CONFIGURATION("api-configuration", Threads.SHARED, Disk.ALLOWED),
  API_VALUES("api-values", Threads.OWN, Disk.ALLOWED),
  API_ALL("api-all", Threads.OWN, Disk.ALLOWED),
  API_KEYS("api-keys", Threads.OWN, Disk.ALLOWED),
  API_NAMES("api-names", Threads.OWN, Disk.ALLOWED),
  HOST_NAMES("host-names", Threads.SHARED, Disk.ALLOWED),
  HOST_LOOKUPS("host-names", Threads.OWN, Disk.ALLOWED),
  DASHBOARD("dashboard", Threads.OWN, Disk.ALLOWED),
  DASHBOARD_TIMER("dashboard-timer", Threads.SHARED, Disk.ALLOWED),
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
