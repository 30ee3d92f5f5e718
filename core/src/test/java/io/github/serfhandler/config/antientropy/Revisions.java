package io.github.serfhandler.config.antientropy;

import io.github.serfhandler.config.Version;
import io.github.serfhandler.json.JsonObject;

/** Creates {@code Version} objects for tests. */
final class Revisions {
  private Revisions() {}

  static Version revision(long version, String content) {
    return Version.of(version, JsonObject.builder().put("x", content).build());
  }
}
