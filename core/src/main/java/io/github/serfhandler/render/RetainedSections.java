package io.github.serfhandler.render;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.schedule.DiskAccess;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * Tracks the services that have a section in a load balancer's file. A service keeps its section
 * after its last instance has left, because a load balancer rejects its whole configuration if the
 * user's own file refers to a missing section. Confined to one thread, except for {@link
 * #warnings}.
 *
 * <p>The number of service names is unbounded, for example with one service per tested branch. At
 * most {@link #MAX_EMPTY} sections without instances are therefore kept. Beyond that, the sections
 * with the lowest ratio of time with instances to time since then are evicted first. For example, a
 * service {@code web} that ran for months and has been gone for an hour is kept, while a branch
 * that ran for an hour and has been gone for a day is evicted.
 */
public final class RetainedSections {
  /** The maximum number of sections of services without instances. */
  static final int MAX_EMPTY = 1000;

  private static final int WARNING_THRESHOLD = MAX_EMPTY * 8 / 10;
  private static final int MAX_BYTES = 64 << 20;

  /**
   * The assumed lifetime of a service that is known only from the file, since it may have run for a
   * long time.
   */
  private static final long UNKNOWN_SECONDS = Duration.ofDays(1).toSeconds();

  private final Path file;
  private final String start;
  private final List<String> keywords;
  private final InstantSource clock;
  private Map<ServiceName, Presence> presences = new TreeMap<>();
  private String memory = "";
  private volatile int emptySections;

  /**
   * The period during which a service had instances, in seconds since the epoch. Immutable.
   *
   * @param from the end of the period minus the total time with instances
   * @param to when the last instance left; {@link #NOW} if the service has instances
   */
  private record Presence(long from, long to) {
    static final long NOW = Long.MAX_VALUE;

    Presence present(long now) {
      return to == NOW ? this : new Presence(now - (to - from), NOW);
    }

    Presence absent(long now) {
      return to == NOW ? new Presence(from, now) : this;
    }

    /**
     * Returns the retention priority: the time with instances divided by the time since the last
     * one left.
     */
    double weight(long now) {
      return (Math.max(0, to - from) + 1.0) / (Math.max(0, now - to) + 1.0);
    }
  }

  /**
   * Creates a tracker for a file.
   *
   * @param file the generated file
   * @param start text that precedes the first section; a file without it was not written by
   *     serf-handler
   * @param keywords the keywords that precede a section's name, such as {@code backend}
   */
  public RetainedSections(Path file, String start, List<String> keywords) {
    this(file, start, keywords, InstantSource.system());
  }

  RetainedSections(Path file, String start, List<String> keywords, InstantSource clock) {
    this.file = file;
    this.start = start;
    this.keywords = List.copyOf(keywords);
    this.clock = clock;
  }

  /**
   * Adds the services that have a section in the file but are missing from {@code services}, each
   * with no instances.
   *
   * @param wanted selects the services that may be added
   * @throws RenderException if the file cannot be read
   */
  public void addTo(
      SortedMap<ServiceName, List<Instance>> services, Predicate<ServiceName> wanted) {
    long now = clock.instant().getEpochSecond();
    Map<ServiceName, Presence> next = new TreeMap<>();
    for (ServiceName name : services.keySet()) {
      next.put(name, presences.getOrDefault(name, new Presence(now, Presence.NOW)).present(now));
    }
    Presence unknown = new Presence(now - UNKNOWN_SECONDS, now);
    List<ServiceName> empty = new ArrayList<>();
    for (ServiceName name : names()) {
      if (!services.containsKey(name) && wanted.test(name)) {
        empty.add(name);
        next.put(name, presences.getOrDefault(name, unknown).absent(now));
      }
    }
    if (empty.size() > MAX_EMPTY) {
      empty.sort(Comparator.comparingDouble(name -> -next.getOrDefault(name, unknown).weight(now)));
      List<ServiceName> dropped = empty.subList(MAX_EMPTY, empty.size());
      next.keySet().removeAll(Set.copyOf(dropped));
      dropped.clear();
    }
    empty.forEach(name -> services.put(name, List.of()));
    emptySections = empty.size();
    if (!next.equals(presences)) {
      presences = next;
      memory = text();
    }
  }

  /** Returns the services that have a section in the file. */
  public Set<ServiceName> names() {
    Set<ServiceName> names = new TreeSet<>();
    String text = read();
    int begin = text.indexOf(start);
    for (String keyword : keywords) {
      String before = "\n" + keyword + " ";
      int at = begin < 0 ? -1 : text.indexOf(before, begin);
      while (at >= 0) {
        int from = at + before.length();
        int end = from;
        while (end < text.length() && text.charAt(end) > ' ') {
          end++;
        }
        ServiceName.parse(text.substring(from, end)).ifPresent(names::add);
        at = text.indexOf(before, end);
      }
    }
    return names;
  }

  private String read() {
    DiskAccess.check(file);
    if (!Files.isRegularFile(file)) {
      return "";
    }
    try {
      if (Files.size(file) > MAX_BYTES) {
        throw new RenderException(file + " is larger than 64 MiB; delete it");
      }
      return Files.readString(file, StandardCharsets.ISO_8859_1); // The names are ASCII.
    } catch (IOException e) {
      throw new RenderException(
          "cannot read " + file + " to keep its sections; give this user read permission: " + e, e);
    }
  }

  /**
   * Serializes the periods during which the services had instances, for {@link #restore} in the
   * next process.
   */
  public String memory() {
    return memory;
  }

  private String text() {
    StringBuilder text = new StringBuilder(presences.size() * 40);
    presences.forEach((name, presence) -> {
      text.append(name).append(' ').append(presence.from);
      text.append(presence.to == Presence.NOW ? "" : " " + presence.to).append('\n');
    });
    return text.toString();
  }

  /**
   * Restores the state that {@link #memory} returned in an earlier process. Malformed lines are
   * ignored.
   */
  public void restore(String saved) {
    memory = saved;
    for (String line : saved.split("\n", -1)) {
      String[] parts = line.split("[/ ]", -1);
      try {
        long from = parts.length < 3 ? 0 : Long.parseLong(parts[2]);
        long to = parts.length < 4 ? Presence.NOW : Long.parseLong(parts[3]);
        if (from > 0) {
          presences.put(new ServiceName(parts[0], parts[1]), new Presence(from, to));
        }
      } catch (IllegalArgumentException e) {
        // A service with a malformed line is treated as unknown.
      }
    }
  }

  /**
   * Returns a warning when the number of empty sections approaches the eviction limit. Thread-safe.
   */
  public List<String> warnings() {
    return emptySections < WARNING_THRESHOLD
        ? List.of()
        : List.of(
            ("more than %d services without instances have a section; above %d, the "
                    + "sections of the shortest-lived services are removed. To remove them all, "
                    + "delete the file, which is then regenerated")
                .formatted(WARNING_THRESHOLD, MAX_EMPTY));
  }
}
