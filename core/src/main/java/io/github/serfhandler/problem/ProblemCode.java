package io.github.serfhandler.problem;

import io.github.serfhandler.problem.Problem.Kind;
import java.util.Locale;
import java.util.stream.Stream;

/**
 * The stable name by which programs recognise a {@link Problem}, whatever its wording. Immutable.
 *
 * <p>{@code docs/reference/problems.md} defines each code. Users read its name and other nodes
 * receive its number, so neither may change. A new code takes the next unused number.
 */
public enum ProblemCode {
  /** A problem of any kind whose code is not known, for example one from an older node. */
  OTHER(0, Kind.MACHINE),
  SERF_UNAVAILABLE(1, Kind.AGENT),
  EVENT_STREAM_DOWN(2, Kind.AGENT),
  EVENTS_BLOCKED(3, Kind.AGENT),
  DIRECT_MESSAGES_FAILING(4, Kind.AGENT),
  UDP_BLOCKED(5, Kind.AGENT),
  SETTINGS_INVALID(6, Kind.MACHINE),
  SETTINGS_REJECTED(7, Kind.MACHINE),
  SETTINGS_CHANGED(8, Kind.MACHINE),
  SETTING_IGNORED(9, Kind.MACHINE),
  PROGRAM_MISSING(10, Kind.MACHINE),
  CONF_DIR_READ_ONLY(11, Kind.MACHINE),
  DISK_NEARLY_FULL(12, Kind.MACHINE),
  LISTEN_FAILED(13, Kind.MACHINE),
  CERT_RELOAD_FAILED(14, Kind.MACHINE),
  CERT_EXPIRING(15, Kind.MACHINE),
  CERT_EXPIRED(16, Kind.MACHINE),
  SERF_KEY_EXPOSED(17, Kind.MACHINE),
  DISCOVERY_FAILING(18, Kind.MACHINE),
  INTERNAL_ERROR(19, Kind.MACHINE),
  EVENTS_LOST(20, Kind.MACHINE),
  THREAD_LIMIT(21, Kind.MACHINE),
  STATE_FILE_DAMAGED(22, Kind.MACHINE),
  SERVICE_EVICTED(23, Kind.MACHINE),
  SERVICE_NOT_ALLOWED(24, Kind.MACHINE),
  REGISTRATION_LOST(25, Kind.MACHINE),
  CHECK_LOST(26, Kind.MACHINE),
  MORE_INCIDENTS(27, Kind.MACHINE),
  NODE_FAILED(28, Kind.NODE),
  NODE_ISOLATED(29, Kind.NODE),
  NODE_NOT_JOINED(30, Kind.NODE),
  NODE_UNREACHABLE(31, Kind.NODE),
  NODE_LOST_MEMBERS(32, Kind.NODE),
  NODE_NAME_CONFLICT(33, Kind.NODE),
  DRAINED_NODE_DOWN(34, Kind.NODE),
  DRAINED_NODE_OVERDUE(35, Kind.NODE),
  DAEMON_UNAVAILABLE(36, Kind.NODE),
  NO_DAEMONS(37, Kind.NODE),
  RECORD_MISSING(38, Kind.NODE),
  STATUS_INCOMPLETE(39, Kind.NODE),
  MORE_PROBLEMS(40, Kind.NODE),
  SERVICE_DOWN(41, Kind.SERVICE),
  SERVICE_DRAINED(42, Kind.SERVICE),
  INSTANCE_UNHEALTHY(43, Kind.SERVICE),
  DRAIN_FORGOTTEN(44, Kind.SERVICE),
  REQUIRED_SERVICE_MISSING(45, Kind.SERVICE),
  SERVICE_NOT_ANNOUNCED(46, Kind.SERVICE),
  ANNOUNCE_FAILED(47, Kind.SERVICE),
  TOO_MANY_INSTANCES(48, Kind.SERVICE),
  METADATA_OMITTED(49, Kind.SERVICE),
  CHECK_REASONS_OMITTED(50, Kind.SERVICE),
  METADATA_NOT_PUBLISHED(51, Kind.SERVICE),
  ADDRESS_UNRESOLVED(52, Kind.SERVICE),
  CHECK_CANNOT_RUN(53, Kind.SERVICE),
  CHECKS_OVERRIDDEN_BY_TAG(54, Kind.SERVICE),
  CHECKS_OVERRIDDEN_BY_SETTINGS(55, Kind.SERVICE),
  TTL_STATE_NOT_SAVED(56, Kind.SERVICE),
  HAPROXY_CANNOT_CHECK(57, Kind.SERVICE),
  INSTANCE_UNREACHABLE(58, Kind.REACH),
  CONNECTION_FAILED(59, Kind.REACH),
  FILE_OUTDATED(60, Kind.FILE),
  FILE_REJECTED(61, Kind.FILE),
  FILE_WAITING(62, Kind.FILE),
  FILE_CONFLICT(63, Kind.FILE),
  FILE_WRITE_STUCK(64, Kind.FILE),
  RELOAD_FAILED(65, Kind.FILE),
  TEMPLATE_UNRENDERED(66, Kind.FILE),
  SERVICES_OMITTED(67, Kind.FILE),
  METRICS_FILE_OUTDATED(68, Kind.FILE),
  HAPROXY_DOWN(69, Kind.FILE),
  HAPROXY_SERVER_UNUSED(70, Kind.FILE),
  KEY_MISSING(71, Kind.CONFIG),
  KEY_OUTDATED(72, Kind.CONFIG),
  KEY_FILE_EDITED(73, Kind.CONFIG),
  KEY_FILE_DAMAGED(74, Kind.CONFIG),
  KEY_FILE_UNREADABLE(75, Kind.CONFIG),
  KEY_NOT_REPLICATED(76, Kind.CONFIG),
  KEY_UNTRUSTED(77, Kind.CONFIG),
  KEY_LIMIT_NEAR(78, Kind.CONFIG),
  CONFIG_MISSING(79, Kind.CONFIG),
  CONFIG_INCOMPLETE(80, Kind.CONFIG),
  CONFIG_UNREADABLE(81, Kind.CONFIG),
  CONFIG_DIVERGED(82, Kind.CONFIG),
  FLEET_MISMATCH(83, Kind.CONFIG),
  PEER_PORT_UNAVAILABLE(84, Kind.CONFIG),
  PROGRAM_OUTDATED(85, Kind.CONFIG),
  ROLLOUT_ORPHANED(86, Kind.CONFIG),
  ROLLOUT_ROLLED_BACK(87, Kind.CONFIG),
  SOURCE_UNREADABLE(88, Kind.CONFIG),
  SOURCE_OUTDATED(89, Kind.CONFIG),
  SOURCE_EMPTY(90, Kind.CONFIG),
  SOURCE_NOT_PUBLISHED(91, Kind.CONFIG),
  SOURCE_PARTLY_PUBLISHED(92, Kind.CONFIG),
  SOURCE_PARTLY_SYNCED(93, Kind.CONFIG),
  SOURCE_KEYS_LOST(94, Kind.CONFIG),
  SOURCE_FILES_IGNORED(95, Kind.CONFIG),
  PRODUCT_WITHOUT_NODES(96, Kind.CONFIG),
  COMMAND_FAILING(97, Kind.HANDLER),
  HANDLER_FAILING(98, Kind.HANDLER),
  HANDLER_STUCK(99, Kind.HANDLER),
  HANDLER_TOO_SLOW(100, Kind.HANDLER),
  TAG_INVALID(101, Kind.TAGS),
  GUARD_ACTIVE(102, Kind.GUARD),
  KEYRING_UNREADABLE(103, Kind.MACHINE),
  KEY_ROTATION_INCOMPLETE(104, Kind.MACHINE),
  INSTANCE_RESTARTING(105, Kind.SERVICE),
  DOCKER_UNREACHABLE(106, Kind.MACHINE),
  CONTAINER_UNREACHABLE(107, Kind.SERVICE),
  CONTAINER_LABEL_INVALID(108, Kind.SERVICE),
  CONTAINER_NOT_REGISTERED(109, Kind.SERVICE),
  CONTAINER_CRASHING(110, Kind.SERVICE),
  GOSSIP_OVERLOADED(111, Kind.NODE),
  ZONE_FAILOVER(112, Kind.SERVICE),
  ZONE_PREFERENCE_UNUSED(113, Kind.MACHINE),
  NODE_ADDRESS_LOST(114, Kind.NODE),
  OUT_OF_MEMORY(115, Kind.MACHINE),
  CHECK_WARNING(116, Kind.SERVICE),
  ROUTE_CONFLICT(117, Kind.SERVICE),
  HISTORY_NOT_SAVED(118, Kind.MACHINE),
  INSTANCE_DRAINED(119, Kind.SERVICE),
  CPU_SHORTAGE(120, Kind.MACHINE),
  DISK_STALLED(121, Kind.MACHINE),
  LOG_STALLED(122, Kind.MACHINE),
  INSTANCE_OUTLIER(123, Kind.SERVICE),
  REQUESTS_FAILING(124, Kind.SERVICE),
  CHECK_UNSTABLE(125, Kind.SERVICE),
  MULTIPLE_ACTIVE(126, Kind.SERVICE),
  EPHEMERAL_NODE_FAILED(127, Kind.NODE),
  CONFIG_HANDLER_MISSING(128, Kind.HANDLER),
  KV_DISABLED(129, Kind.MACHINE),
  FAILED_AFTER_CHANGE(130, Kind.SERVICE),
  ROLLOUT_UNVERIFIED(131, Kind.CONFIG),
  CONFIG_ONLY_EPHEMERAL(132, Kind.CONFIG),
  SERVICE_OVERLOADED(133, Kind.SERVICE),
  SIGNATURE_UNTRUSTED(134, Kind.CONFIG),
  TRUSTED_KEY_INVALID(135, Kind.MACHINE),
  VALUES_NOT_ERASED(136, Kind.CONFIG),
  CHECK_OVERLOADED(137, Kind.SERVICE),
  EJECTION_INEFFECTIVE(138, Kind.SERVICE),
  ADDRESS_REASSIGNED(139, Kind.NODE),
  REMOVAL_FAILED(140, Kind.NODE),
  FILES_POLLED(141, Kind.MACHINE),
  FAIL_OPEN_MISMATCH(142, Kind.NODE),
  RUN_FAILED(143, Kind.HANDLER),
  RUN_MISSING(144, Kind.HANDLER),
  EVENTS_HANDLED_TWICE(145, Kind.HANDLER),
  CONNECTIONS_UNMANAGED(146, Kind.MACHINE),
  PROTOCOL_MISMATCH(147, Kind.SERVICE),
  ERROR_RATE_HIGH(148, Kind.SERVICE),
  CONFIG_NOT_COMPARED(149, Kind.CONFIG),
  API_CLIENT_REJECTED(150, Kind.MACHINE),
  API_UNSUPPORTED(151, Kind.MACHINE),
  NODE_REBOOTING(152, Kind.NODE),
  CHANGE_SET_SPLIT(153, Kind.CONFIG);

  private final int number;
  private final Kind kind;

  ProblemCode(int number, Kind kind) {
    this.number = number;
    this.kind = kind;
  }

  /** Returns the code with this name in JSON, or {@link #OTHER} if there is none. */
  public static ProblemCode of(String word) {
    return Stream.of(values()).filter(code -> code.word().equals(word)).findAny().orElse(OTHER);
  }

  /** Returns the code with this number, or {@link #OTHER} if there is none. */
  public static ProblemCode of(long number) {
    return Stream.of(values()).filter(code -> code.number == number).findAny().orElse(OTHER);
  }

  /** Returns the name in JSON, such as {@code node_failed}. */
  public String word() {
    return name().toLowerCase(Locale.ROOT);
  }

  /** Returns the short form for messages between nodes. */
  public int number() {
    return number;
  }

  /**
   * Returns whether the problem can exist although all instances of its service are in rotation.
   */
  public boolean isIndependentOfRotation() {
    return isOfRequests()
        || this == EJECTION_INEFFECTIVE
        || this == PROTOCOL_MISMATCH
        || this == FAILED_AFTER_CHANGE
        || this == CHECK_UNSTABLE
        || this == CHECK_OVERLOADED
        || this == MULTIPLE_ACTIVE;
  }

  /** Returns whether a load balancer reports the problem because requests fail. */
  public boolean isOfRequests() {
    return this == INSTANCE_OUTLIER
        || this == REQUESTS_FAILING
        || this == SERVICE_OVERLOADED
        || this == ERROR_RATE_HIGH;
  }

  /** Returns the kind of the problems that are created with this code. */
  public Kind kind() {
    return kind;
  }
}
