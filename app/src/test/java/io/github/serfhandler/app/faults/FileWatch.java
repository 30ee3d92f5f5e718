package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.exceptions.YamlEngineException;

/**
 * Reads files repeatedly on another thread, as applications do, and records everything that readers
 * must never see: a missing, incomplete or older file, or a file without a node that it had before.
 * Thread-safe.
 */
final class FileWatch implements AutoCloseable {
  private static final long PAUSE_NANOS = 500_000;

  private final List<Path> files;
  private final Thread thread;
  private final Queue<String> faults = new ConcurrentLinkedQueue<>();
  private final Map<Gap, String> gaps = new ConcurrentHashMap<>();
  private final Set<Path> allowedMissing = ConcurrentHashMap.newKeySet();
  private final Set<String> maybeMissing = ConcurrentHashMap.newKeySet();
  private volatile boolean closing;
  private volatile boolean oldPortsAllowed;
  private final AtomicLong reads = new AtomicLong();
  private final AtomicLong contents = new AtomicLong();

  // Used only by the thread.
  private final Map<Path, byte[]> last = new HashMap<>();
  private final Map<String, Long> numbers = new HashMap<>();
  private final Map<Path, Set<String>> nodes = new HashMap<>();

  private FileWatch(List<Path> files) {
    this.files = List.copyOf(files);
    this.thread = new Thread(this::run, "file-watch");
    this.thread.setDaemon(true);
  }

  /** Starts reading. Files that do not exist yet are ignored. */
  static FileWatch of(List<Path> files) {
    FileWatch watch = new FileWatch(files);
    watch.thread.start();
    return watch;
  }

  /** Allows old ports from this call on, because a restarted Serf agent has its original tags. */
  void allowOldPorts() {
    oldPortsAllowed = true;
  }

  /**
   * Declares that the Serf agent of a node may be down. Other nodes' files may then omit the node,
   * and its own files may omit all nodes. Also applies to earlier reads.
   */
  void allowMissing(Path folder, String node) {
    boolean ignored = allowedMissing.add(folder);
    ignored = maybeMissing.add(node);
  }

  /** Returns how often a file was read. */
  long reads() {
    return reads.get();
  }

  /** Returns the number of different contents. */
  long contents() {
    return contents.get();
  }

  /** Checks that no error was recorded. */
  void assertNoErrors() {
    assertThat(faults).as("what readers saw").isEmpty();
    assertThat(gaps.entrySet().stream().filter(gap -> isFault(gap.getKey())))
        .as("nodes that readers missed")
        .isEmpty();
    assertThat(thread.isAlive()).as("the reader").isTrue();
    assertThat(contents.get()).as("different contents that were read").isPositive();
  }

  private void run() {
    while (!closing) {
      for (Path file : files) {
        read(file);
      }
      LockSupport.parkNanos(PAUSE_NANOS);
    }
  }

  private void read(Path file) {
    byte[] before = last.get(file);
    try {
      byte[] now = Files.readAllBytes(file);
      long ignored = reads.incrementAndGet();
      if (before == null || !Arrays.equals(before, now)) {
        ignored = contents.incrementAndGet();
        last.put(file, now);
        look(file, new String(now, StandardCharsets.UTF_8));
      }
    } catch (NoSuchFileException e) {
      if (before != null) {
        fault(file, "is gone", "");
      }
    } catch (IOException e) {
      fault(file, "cannot be read: " + e, "");
    } catch (RuntimeException e) {
      fault(file, "is not what it should be: " + e, "");
    }
  }

  private void look(Path file, String text) {
    boolean json = file.toString().endsWith(".json");
    if (!text.endsWith(json ? "}\n" : "\n")) {
      fault(file, "is incomplete", text);
      return;
    }
    Map<?, ?> parsed;
    try {
      Object value = new Load(LoadSettings.builder().build()).loadFromString(text);
      if (!(value instanceof Map<?, ?> map)) {
        fault(file, "holds no mapping", text);
        return;
      }
      parsed = map;
    } catch (YamlEngineException e) {
      fault(file, "does not parse", text);
      return;
    }
    if (file.getFileName().toString().startsWith("services.")) {
      services(file, parsed, text);
    } else {
      update(file, parsed, text);
    }
  }

  private void services(Path file, Map<?, ?> products, String text) {
    Set<String> names = new HashSet<>();
    for (Object services : products.values()) {
      for (Object instances : ((Map<?, ?>) services).values()) {
        for (Object instance : (List<?>) instances) {
          String name = String.valueOf(((Map<?, ?>) instance).get("name"));
          boolean ignored = names.add(name);
          if (((Map<?, ?>) instance).get("port") instanceof Integer port
              && ((Map<?, ?>) instance).get("addr") instanceof String) {
            if (rose(file + " " + name, port) || oldPortsAllowed) {
              continue;
            }
            fault(file, "is older than it was", text);
          } else {
            fault(file, "has an incomplete instance", text);
          }
        }
      }
    }
    Set<String> seen = nodes.computeIfAbsent(file, key -> new HashSet<>());
    for (String name : seen) {
      if (!names.contains(name)) {
        String ignored = gaps.putIfAbsent(new Gap(file, name), text);
      }
    }
    boolean ignored = seen.addAll(names);
  }

  private void update(Path file, Map<?, ?> content, String text) {
    if (!(content.get("_version") instanceof Number version)
        || !FaultCluster.text(version.longValue()).equals(content.get("text"))) {
      fault(file, "is of two versions", text);
    } else if (!rose(file.toString(), version.longValue())) {
      fault(file, "is older than it was", text);
    }
  }

  private boolean rose(String what, long number) {
    @Nullable Long before = numbers.put(what, number);
    return before == null || before <= number;
  }

  private boolean isFault(Gap gap) {
    return !maybeMissing.contains(gap.node())
        && allowedMissing.stream().noneMatch(folder -> gap.file().startsWith(folder));
  }

  private void fault(Path file, String what, String text) {
    if (faults.size() < 10) {
      faults.add(file + " " + what + ":\n" + text);
    }
  }

  /** A node that disappeared from a file. */
  private record Gap(Path file, String node) {}

  @Override
  public void close() {
    closing = true;
    try {
      thread.join();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
