package io.github.serfhandler.config;

import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonObject;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.OptionalInt;
import java.util.function.Consumer;

/** Shared fixtures for configuration tests. */
final class Updates {
  /** The timestamp that {@link #CLOCK} puts into history files. */
  static final String TIME = "2026-11-25T08:30:00Z";

  static final Clock CLOCK = Clock.fixed(Instant.parse(TIME), ZoneOffset.UTC);

  static final Key SECURITY = new Key("product1", "security");

  private Updates() {}

  /** Creates a version of product1/security. */
  static Update update(long version, String user) {
    return update("product1", "security", version, user);
  }

  static Update update(String product, String key, long version, String user) {
    return Update.of(
        new Key(product, key), version, JsonObject.builder().put("user", user).build());
  }

  static Update deletion(long version) {
    return Update.ofDeletion(SECURITY, version);
  }

  /** Creates a store that fails the test if it reports a notice. */
  static LocalStore store(Path confDir) {
    return store(confDir, Updates::none);
  }

  static LocalStore store(Path confDir, Consumer<String> notices) {
    return store(confDir, ConfigStore.DEFAULT_HISTORY, notices);
  }

  static LocalStore store(Path confDir, int history, Consumer<String> notices) {
    return new LocalStore(confDir, files(), CLOCK, history, notices);
  }

  static LocalStore impatient(Path confDir) {
    return store(configFiles(confDir), Duration.ofMillis(20), 1000);
  }

  /**
   * Creates a store with a long lock timeout, for processes that compete for the lock and may
   * rarely find it free.
   */
  static LocalStore patient(Path confDir) {
    return store(configFiles(confDir), Duration.ofMinutes(5), 1000);
  }

  static LocalStore store(ConfigFiles files, Duration lockTimeout, int maxKeys) {
    return new LocalStore(
        files, lockTimeout, maxKeys, CLOCK, ConfigStore.DEFAULT_HISTORY, Updates::none);
  }

  static ConfigFiles configFiles(Path confDir) {
    return new ConfigFiles(confDir, files(), OptionalInt.empty());
  }

  static FileStore files() {
    return new FileStore(Clock.systemUTC(), Updates::none);
  }

  private static void none(String notice) {
    throw new AssertionError(notice);
  }
}
