package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Measures the traffic of the soak test's cluster, and the resources of its daemons. Confined to
 * the test's thread.
 */
final class SoakUsage {
  private static final Duration WINDOW = Duration.ofSeconds(15);

  /**
   * How far each figure may vary without a leak. Compiled code grows up to the launcher's limit.
   */
  private static final Map<String, Long> TOLERANCES =
      Map.of(
          "heap KiB",
          256L,
          "compiled KiB",
          16_384L,
          "other resident KiB",
          8192L,
          "threads",
          2L,
          "descriptors",
          2L);

  /** The code cache is the only mapping that is both writable and executable. */
  private static final Pattern CODE_CACHE = Pattern.compile("(?s) rwxp .*?\\nRss: +(\\d+)");

  private final Map<String, List<Long>> samples = new TreeMap<>();

  /** What a node sends per second, on average. Immutable. */
  record Traffic(double udpPackets, double tcpConnections) {
    void assertIsNear(Traffic idle) {
      assertThat(udpPackets).as("UDP packets per second").isLessThan(idle.udpPackets * 1.25);
      assertThat(tcpConnections)
          .as("TCP connections per second")
          .isLessThan(idle.tcpConnections * 1.25);
    }
  }

  /**
   * Measures the current traffic. The load balancers' connections carry the clients' requests, so
   * they do not count.
   */
  static Traffic traffic(SoakCluster cluster) throws IOException {
    List<Host> all = cluster.hosts();
    List<Host> servers = all.stream().filter(host -> !cluster.balancers().contains(host)).toList();
    double packets = mean(all, "Udp:", "OutDatagrams");
    double connections = mean(servers, "Tcp:", "ActiveOpens");
    Moment.after(WINDOW);
    return new Traffic(
        (mean(all, "Udp:", "OutDatagrams") - packets) / WINDOW.toSeconds(),
        (mean(servers, "Tcp:", "ActiveOpens") - connections) / WINDOW.toSeconds());
  }

  private static double mean(List<Host> hosts, String protocol, String counter) throws IOException {
    double sum = 0;
    for (Host host : hosts) {
      List<List<String>> rows = rows(host, "net/snmp", protocol);
      sum += Double.parseDouble(rows.get(1).get(rows.get(0).indexOf(counter)));
    }
    return sum / hosts.size();
  }

  private static List<List<String>> rows(Host host, String file, String prefix) throws IOException {
    return Files.readAllLines(process(host).resolve(file)).stream()
        .filter(line -> line.startsWith(prefix))
        .map(line -> List.of(line.split("\\s+")))
        .toList();
  }

  private static Path process(Host host) {
    return Path.of("/proc", "" + host.agent().pid());
  }

  /**
   * Records the resources of a daemon that runs throughout the test.
   *
   * @param histogramFile receives the size of each class in the heap, which shows what has grown
   */
  void sample(Host host, Path histogramFile) throws IOException {
    // Descriptors come first, because a garbage collection closes leaked ones.
    try (Stream<Path> open = Files.list(process(host).resolve("fd"))) {
      add(host, "descriptors", open.count());
    }
    String histogram = LiveHeap.histogram(host.agent().pid());
    Files.writeString(histogramFile, histogram);
    add(host, "heap KiB", LiveHeap.kib(histogram));
    long resident = Long.parseLong(rows(host, "status", "VmRSS:").get(0).get(1));
    long compiled =
        CODE_CACHE
            .matcher(Files.readString(process(host).resolve("smaps")))
            .results()
            .mapToLong(mapping -> Long.parseLong(mapping.group(1)))
            .sum();
    add(host, "compiled KiB", compiled);
    add(host, "other resident KiB", resident - compiled);
    add(host, "threads", Long.parseLong(rows(host, "status", "Threads:").get(0).get(1)));
  }

  private void add(Host host, String figure, long value) {
    samples.computeIfAbsent(host.name() + " " + figure, key -> new ArrayList<>()).add(value);
  }

  /** Compares the last third of the samples with the first, in which the daemons warm up. */
  void assertNoGrowth() {
    samples.forEach((name, values) -> {
      int third = (values.size() + 2) / 3;
      long early = Collections.max(values.subList(0, third));
      long late = Collections.min(values.subList(values.size() - third, values.size()));
      assertThat(late - early)
          .as("the growth of %s: %s", name, values)
          .isLessThanOrEqualTo(TOLERANCES.get(name.substring(name.indexOf(' ') + 1)));
    });
  }

  @Override
  public String toString() {
    return samples.toString();
  }
}
