package com.example.fleet;

import io.github.serfhandler.handler.ConfigChange;
import io.github.serfhandler.handler.ConfigHandler;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Applies published configuration, and keeps the file {@code maintenance.txt} for as long as the
 * key {@code shop/maintenance} exists. Stateless.
 */
final class MaintenanceHandler extends ConfigHandler {
  @Override
  protected void configChanged(ConfigChange change) throws IOException {
    if (!change.product().equals("shop") || !change.key().equals("maintenance")) {
      return;
    }
    Path page = node().confDir().resolve("maintenance.txt");
    if (change.isDeletion()) {
      Files.deleteIfExists(page);
    } else {
      Files.writeString(page, change.content().orElseThrow().required("message").asText());
    }
  }
}
