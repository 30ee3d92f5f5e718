package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.system.ConfDir;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * Writes registrations and values, and checks that none is lost. After an acknowledged write, only
 * its result is allowed; after any other, the previous state is allowed too. Thread-safe, provided
 * that each item is written at most once between two calls of {@link #assertAgreed}.
 */
final class SoakWrites {
  static final String ROLLING_KEY = "db";
  private static final String ABSENT = "absent";

  /** The allowed values of each key. */
  private final Map<String, Set<String>> values = new ConcurrentHashMap<>();

  /** The allowed ports of the service "job" on each node. */
  private final Map<String, Set<String>> ports = new ConcurrentHashMap<>();

  private final AtomicLong acknowledged = new AtomicLong();

  /** Publishes a value with a padding, and returns the output of the command. */
  Host.Output publish(Host host, String key, String value, String padding, String... options) {
    JsonObject.Builder json = JsonObject.builder().put("value", value);
    if (!padding.isEmpty()) {
      json.put("padding", padding);
    }
    host.write(key + ".json", json.build().compact());
    List<String> command =
        new ArrayList<>(
            List.of("config", "publish", "shop", key, host.here("FOLDER/" + key + ".json")));
    command.addAll(List.of(options));
    Host.Output output = host.command(command.toArray(String[]::new));
    allow(values, key, value, output.status() == 0);
    return output;
  }

  /** Registers the service "job", and returns the HTTP status. */
  String register(Host host, int port) {
    return put(host, "register", "{\"Name\": \"job\", \"Port\": " + port + "}", "" + port);
  }

  String deregister(Host host) {
    return put(host, "deregister/job", "", ABSENT);
  }

  private String put(Host host, String path, String body, String result) {
    String status =
        host.run(
            """
            curl -s -m 5 -o /dev/null -w '%{http_code}' -X PUT -d "$2" "http://127.0.0.1:8500/v1/agent/service/$1" || :
            """,
            path, body);
    allow(ports, host.name(), result, status.equals("200"));
    return status;
  }

  private void allow(
      Map<String, Set<String>> allowed, String item, String result, boolean isAcknowledged) {
    Set<String> next = new TreeSet<>(Set.of(result));
    if (isAcknowledged) {
      acknowledged.incrementAndGet();
    } else {
      next.addAll(allowed.getOrDefault(item, Set.of(ABSENT)));
    }
    allowed.put(item, next);
  }

  long acknowledged() {
    return acknowledged.get();
  }

  /** Asserts that all nodes have the same allowed state, and that their programs have loaded it. */
  void assertAgreed(List<Host> hosts) {
    values.forEach(
        (key, allowed) -> assertSame("the key " + key, hosts, host -> value(host, key), allowed));
    Map<Host, List<JsonValue>> jobs = new HashMap<>();
    for (Host host : hosts) {
      assertThat(host.folder().resolve("db.loaded"))
          .hasContent("value=" + value(host, ROLLING_KEY));
      jobs.put(host, host.getArray("/v1/catalog/service/job"));
    }
    ports.forEach((node, allowed) ->
        assertSame("the job of " + node, hosts, host -> port(jobs.get(host), node), allowed));
  }

  private static void assertSame(
      String item, List<Host> hosts, Function<Host, String> read, Set<String> allowed) {
    Map<String, List<String>> found =
        hosts.stream()
            .collect(
                Collectors.groupingBy(read, Collectors.mapping(Host::name, Collectors.toList())));
    assertThat(found.keySet()).as("%s: %s", item, found).hasSize(1).isSubsetOf(allowed);
  }

  private static String value(Host host, String key) {
    ConfDir conf = new ConfDir(host.seen("disk/conf"));
    String file = "shop/" + key + ".json";
    return Files.exists(conf.file(file)) ? String.valueOf(conf.parsed(file).get("value")) : ABSENT;
  }

  private static String port(List<JsonValue> jobs, String node) {
    return jobs.stream()
        .filter(job -> job.required("Node").asText().equals(node))
        .map(job -> "" + job.required("ServicePort").asLong())
        .reduce((one, other) -> one + " and " + other)
        .orElse(ABSENT);
  }
}
