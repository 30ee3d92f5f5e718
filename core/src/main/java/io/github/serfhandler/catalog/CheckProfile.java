package io.github.serfhandler.catalog;

import io.github.serfhandler.json.JsonObject;

/**
 * The properties of an instance's health checks that other nodes need, apart from its state.
 * Immutable. These fields travel only in the service record of the instance's node, and older
 * releases ignore them.
 *
 * @param isUdp whether the instance is checked over UDP and not over TCP, so that consumers must
 *     not probe it over TCP
 * @param detectionSeconds how long its checks need to detect a failure; 0 if that is unknown
 * @param isStandby whether it belongs to an active/standby service and is out of rotation only
 *     because its own check fails
 */
public record CheckProfile(boolean isUdp, int detectionSeconds, boolean isStandby) {
  /** The profile of an instance without checks or without a service record. */
  public static final CheckProfile NONE = new CheckProfile(false, 0, false);

  /** The limit of {@link #detectionSeconds}: one day. */
  public static final int MAX_DETECTION_SECONDS = 86_400;

  private static final String UDP = "udp";
  private static final String DETECTION = "detection";
  private static final String STANDBY = "standby";

  /** Returns whether all fields have their defaults. */
  public boolean isEmpty() {
    return !isUdp && detectionSeconds == 0 && !isStandby;
  }

  /** Adds the fields that {@link #of} reads, without those that have their defaults. */
  void addTo(JsonObject.Builder content) {
    if (isUdp) {
      content.put(UDP, true);
    }
    if (detectionSeconds > 0) {
      content.put(DETECTION, detectionSeconds);
    }
    if (isStandby) {
      content.put(STANDBY, true);
    }
  }

  /** Reads the fields. Any member can send them, so invalid values are ignored. */
  static CheckProfile of(JsonObject content) {
    int seconds = InstanceMetadata.number(content, DETECTION, MAX_DETECTION_SECONDS, 0);
    CheckProfile profile =
        new CheckProfile(Listing.isSet(content, UDP), seconds, Listing.isSet(content, STANDBY));
    return profile.isEmpty() ? NONE : profile;
  }
}
