package io.github.serfhandler.service.registry;

import io.github.serfhandler.files.FileStore;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Opens the registries of one test. It saves the earlier ones first, as their background writers
 * would have done. Not thread-safe.
 */
public final class Registries {
  private final List<LocalServices> opened = new ArrayList<>();

  public void open(LocalServices services, FileStore store, Path confDir) {
    opened.forEach(LocalServices::save);
    opened.add(services);
    services.open(store, confDir);
  }

  /** Applies a change as the HTTP API does, and returns why it is not saved; empty if it is. */
  public static String unsaved(LocalServices services, Runnable change) {
    return services.saving(change, Duration.ofMinutes(1)).join();
  }
}
