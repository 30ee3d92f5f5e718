package io.github.serfhandler.config;

import static io.github.serfhandler.config.Updates.patient;
import static io.github.serfhandler.config.Updates.update;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.files.FileStore;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.ArrayList;
import java.util.List;

/** Applies updates in a separate process. */
final class ConfigProbe {
  private ConfigProbe() {}

  /** Prints {@code started}, then runs the command in the arguments: see the methods. */
  @SuppressWarnings("SystemOut")
  public static void main(String[] args) throws IOException, InterruptedException {
    Path confDir = Path.of(args[1]);
    if (args[0].equals("hold")) {
      hold(confDir);
    } else if (args[0].equals("loop")) {
      int go = System.in.read();
      System.out.println("started " + go);
      loop(confDir, args[2]);
    } else if (args[0].equals("mix")) {
      System.out.println("started");
      mix(confDir, Integer.parseInt(args[2]), Integer.parseInt(args[3]));
      System.out.println("done");
    } else {
      System.out.println("started");
      apply(confDir, Integer.parseInt(args[2]), Integer.parseInt(args[3]));
    }
  }

  /** {@code hold DIR}: holds the lock until standard input ends. */
  @SuppressWarnings("SystemOut")
  private static void hold(Path confDir) throws IOException, InterruptedException {
    ConfigLock lock = new ConfigLock(confDir, Updates.files(), ConfigLock.TIMEOUT);
    lock.acquire();
    System.out.println("started");
    int end = System.in.read();
    lock.close();
    System.out.println("released " + end);
  }

  /**
   * {@code apply DIR FIRST LAST}: applies every second version from FIRST to LAST. Checks after
   * each that the file is not older, and prints the number of updates.
   */
  @SuppressWarnings("SystemOut")
  private static void apply(Path confDir, int first, int last)
      throws IOException, InterruptedException {
    Path file = confDir.resolve("product1/security.json");
    LocalStore store = patient(confDir);
    int changes = 0;
    for (int version = first; version <= last; version += 2) {
      changes += store.apply(update(version, "u" + version), "test").changed() ? 1 : 0;
      long now = Update.ofFile(Updates.SECURITY, Files.readAllBytes(file)).version().number();
      if (now < version) {
        throw new IllegalStateException("version " + now + " after version " + version);
      }
    }
    System.out.println(changes);
  }

  /**
   * {@code loop DIR KEY}: waits for a byte, then applies increasing versions of several keys,
   * including KEY, alone and in batches, until killed. Prints {@code at work} after the first
   * update, so that the kill does not happen during class loading.
   */
  @SuppressWarnings("SystemOut")
  private static void loop(Path confDir, String key) throws InterruptedException {
    LocalStore store = new LocalStore(confDir, Updates.files(), Clock.systemUTC(), 3, notice -> {});
    long version = 0;
    for (String known : KEYS) {
      List<Entry> found = store.history(new Key("product1", known));
      version = Math.max(version, found.isEmpty() ? 0 : found.get(0).version().number());
    }
    boolean printed = false;
    while (true) {
      version++;
      if (version % 4 == 0) {
        List<Update> batch = new ArrayList<>();
        for (String known : KEYS) {
          batch.add(of(known, version));
        }
        batch.add(of(key, version));
        List<UpdateResult> unused = store.applyAll(batch, "test");
      } else {
        UpdateResult unused =
            store.apply(of(KEYS.get((int) (version % KEYS.size())), version), "test");
      }
      if (!printed) {
        printed = true;
        System.out.println("at work");
      }
    }
  }

  /** {@code mix DIR FIRST END}: applies every second version of all keys, alone and in batches. */
  private static void mix(Path confDir, int first, int end) throws InterruptedException {
    LocalStore store = patient(confDir);
    for (int version = first; version < end; version += 2) {
      List<Update> batch = new ArrayList<>();
      for (String key : KEYS) {
        batch.add(of(key, version));
      }
      UpdateResult alone = store.apply(batch.get(version % KEYS.size()), "test");
      for (UpdateResult applied : store.applyAll(batch, "test")) {
        if (applied.stored().number() < version || applied.notice().isPresent()) {
          throw new IllegalStateException(applied + " after " + alone);
        }
      }
    }
  }

  /** The keys of each loop. */
  static final List<String> KEYS = List.of("a", "b", "c");

  /** Returns the update for a version: every fifth one is a deletion; some are long. */
  static Update of(String key, long version) {
    return version % 5 == 0
        ? Update.ofDeletion(new Key("product1", key), version)
        : update("product1", key, version, "u".repeat((int) (version % 7) * 3000 + 1));
  }

  /** Returns the command line that runs this class in another JVM. */
  static List<String> command(String... args) {
    List<String> command =
        new ArrayList<>(
            List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xshare:auto",
                "-XX:TieredStopAtLevel=1",
                "-XX:+UseSerialGC",
                "-Xmx64m",
                "-cp",
                location(FileStore.class)
                    + ":"
                    + location(Payload.class)
                    + ":"
                    + location(ConfigProbe.class),
                ConfigProbe.class.getName()));
    command.addAll(List.of(args));
    return command;
  }

  private static String location(Class<?> type) {
    return Path.of(URI.create(type.getProtectionDomain().getCodeSource().getLocation().toString()))
        .toString();
  }
}
