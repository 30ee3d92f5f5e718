package io.github.serfhandler.config.publish;

import io.github.serfhandler.config.Announcement;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.Preview;

/** The user events and queries about configuration, with their names in Serf. */
public enum ConfigEvent {
  /** A new version of a key; see {@link ConfigMessage}. */
  UPDATED("config_updated"),
  /** The deletion of a key. */
  DELETED("config_deleted"),
  /** A version that is too long for gossip, see {@link Announcement}. */
  ANNOUNCED("config_announced"),
  /** A digest of a node's keys, for anti-entropy. */
  DIGEST("config_digest"),
  /** Requests a node's configuration status; see {@link ConfigStatus}. Only sent as a query. */
  STATUS("config_status"),
  /** Stages a version on a batch of nodes during a rolling update. Only sent as a query. */
  BATCH("config_turn"),
  /** Asks what an update would do; see {@link Preview}. Only sent as a query. */
  PREVIEW("config_preview");

  private final String wireName;

  ConfigEvent(String wireName) {
    this.wireName = wireName;
  }

  /** Returns the name in Serf. */
  public String wireName() {
    return wireName;
  }
}
