package io.github.serfhandler.cluster.status;

import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.problem.Reason;
import java.util.Locale;

/**
 * The state of a service instance, as commands print it for people. JSON output has its own values,
 * which do not depend on this type.
 *
 * <p>The state of the node takes precedence, then a drain, then the checks. For example, a drained
 * instance whose check fails is {@link #DRAINED}.
 */
public enum InstanceState {
  /** All checks pass, or the instance has none. */
  HEALTHY,
  /** A check fails. */
  UNHEALTHY,
  /** The instance was taken out of rotation on purpose. */
  DRAINED,
  /** The instance is waiting to enter rotation after a start or an undrain. */
  STARTING,
  /** A check of an active/standby service fails, which is normal. */
  STANDBY,
  /** Serf reports the node as failed. */
  NODE_FAILED,
  /** The node has left the cluster or is leaving it. */
  NODE_LEFT,
  /** The node has disappeared, but the mass-loss guard keeps the instance in rotation. */
  RETAINED,
  /** The daemon on the node is not running, or has not reported a reason. */
  UNKNOWN;

  /**
   * Returns the state of an announced instance, without regard to the mass-loss guard.
   *
   * @param reason why the instance is in the tag {@code down}; {@link Reason#NONE} if unknown
   */
  public static InstanceState of(MemberStatus node, ServiceRegistration service, Reason reason) {
    if (node != MemberStatus.ALIVE) {
      return node == MemberStatus.FAILED ? NODE_FAILED : NODE_LEFT;
    } else if (!service.down()) {
      return HEALTHY;
    } else if (service.isInMaintenance()) {
      return DRAINED;
    }
    return switch (reason.code()) {
      case DRAINED, SHUTDOWN, SET_BY_HAND -> DRAINED;
      case AWAITING_CHECK, RETURNING -> service.isStandby() ? STANDBY : STARTING;
      default -> service.isStandby() ? STANDBY : reason.equals(Reason.NONE) ? UNKNOWN : UNHEALTHY;
    };
  }

  /** Returns the state of a local instance from its entry in the status file of the services. */
  public static InstanceState ofLocal(JsonValue entry) {
    if (entry.required("drained").asBoolean()) {
      return DRAINED;
    }
    // Earlier releases do not write this field.
    boolean isActiveStandby = Json.isTrue(entry, "active_standby");
    return switch (entry.required("status").asText()) {
      case "passing", "warning" -> HEALTHY;
      case "pending" -> STARTING;
      case "critical" -> isActiveStandby ? STANDBY : UNHEALTHY;
      default -> UNKNOWN;
    };
  }

  /** Returns the name for people, such as {@code node failed}. */
  public String word() {
    return name().toLowerCase(Locale.ROOT).replace('_', ' ');
  }

  /** Returns the state followed by its reason. The text of a drain already names the state. */
  public String describe(Reason reason) {
    return reason.isDrain() ? reason.text() : word() + ": " + reason.text();
  }
}
