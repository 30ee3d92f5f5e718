package io.github.serfhandler.app.commands.consul;

import static io.github.serfhandler.app.commands.consul.ConsulJson.text;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.github.serfhandler.json.JsonValue;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.zip.GZIPInputStream;

/**
 * Reads the keys of both systems, and keeps only the flags and a hash of each value. Stateless.
 *
 * <p>Consul's keys also reveal programs that need sessions while they have none. For example,
 * Terraform holds a lock only during a run, but its state is always there.
 */
final class KeyInventory {
  /** The fields that identify a value are at its beginning. */
  private static final int HEAD_BYTES = 1024;

  /** The size of a recursive read that the daemon serves with its default heap, with a margin. */
  private static final int MAX_EXPORT_MIB = 28;

  /** A program whose keys and values match these regular expressions. */
  private record SessionUser(String topic, String data, String key, String value, String step) {}

  private static final List<SessionUser> SESSION_USERS =
      List.of(
          new SessionUser(
              "vault",
              "Vault's storage",
              "(.*/)?core/(keyring|seal-config)",
              ".*",
              "Migrate Vault to its integrated storage (Raft). Its service_registration keeps working."),
          new SessionUser(
              "terraform",
              "state of Terraform or OpenTofu",
              ".*",
              "\\{.*\"serial\":.*\"lineage\":.*|\\{\\s*\"chunks\":.*/tfstate\\..*",
              "Migrate the state to another backend with locks, such as pg or s3."),
          new SessionUser(
              "patroni",
              "Patroni's cluster state",
              ".*/(initialize|config|members/[^/]+)",
              "\\d{19}|\\{.*\"(loop_wait|conn_url)\":.*",
              "Move Patroni to its backend etcd3 or zookeeper."));

  private static final Pattern NOT_IN_URLS = Pattern.compile("\\\\|(^|/)\\.\\.(/|$)");

  private KeyInventory() {}

  /** Returns Consul's keys by name, and reports those that cannot move. */
  static Map<String, JsonValue> ofConsul(ConsulAgent consul, Findings findings)
      throws IOException, InterruptedException {
    Map<SessionUser, List<String>> found = new LinkedHashMap<>();
    AtomicLong exportBytes = new AtomicLong();
    Map<String, JsonValue> keys =
        read(
            consul.api(),
            "?recurse&stale",
            pair -> {
              exportBytes.addAndGet(pair.compact().length());
              String name = text(pair, "Key");
              String head = head(text(pair, "Value"));
              for (SessionUser user : SESSION_USERS) {
                if (name.matches(user.key) && head.matches("(?s)" + user.value)) {
                  found.computeIfAbsent(user, unused -> new ArrayList<>()).add(name);
                }
              }
              if (NOT_IN_URLS.matcher(name).find()) {
                findings.blocks(
                    "keys",
                    name
                        + " has a backslash or the segment \"..\", which serf-handler rejects in URLs",
                    "Rename the key.");
              }
            });
    long mib = exportBytes.get() >> 20;
    if (mib >= MAX_EXPORT_MIB) {
      findings.step(
          "keys",
          "their export has " + mib + " MiB, which is too large for the daemon's default heap",
          "For a rollback or a recursive read, give it SERF_HANDLER_HEAP=" + mib * 10 + "m.");
    }
    found.forEach((user, names) ->
        findings.blocks(
            user.topic,
            "Consul holds %s, which needs sessions: %s".formatted(user.data, Findings.names(names)),
            user.step
                + "\nThen save a snapshot of Consul, and delete the program's keys, so that they are not imported."));
    return keys;
  }

  /**
   * Returns the daemon's keys by name. If they do not fit one response, each is read separately.
   */
  static Map<String, JsonValue> ofDaemon(ApiClient daemon)
      throws IOException, InterruptedException {
    try {
      return read(daemon, "?recurse", pair -> {});
    } catch (ApiClient.Rejection e) {
      if (e.status != 500) {
        throw e;
      }
    }
    Map<String, JsonValue> keys = new HashMap<>();
    for (String name : daemon.strings("/v1/kv/?keys")) {
      if (!NOT_IN_URLS.matcher(name).find()) {
        // As in Consul, a name such as a//b is redirected, and can be read only with its folder.
        String path = name.replaceFirst("(?<=^|/)(/|\\.(/|$)).*", "");
        String selection = ApiClient.encode(path) + (path.equals(name) ? "" : "?recurse");
        keys.putAll(read(daemon, selection, pair -> {}));
      }
    }
    return keys;
  }

  private static Map<String, JsonValue> read(
      ApiClient api, String selection, Consumer<JsonValue> observer)
      throws IOException, InterruptedException {
    Map<String, JsonValue> keys = new HashMap<>();
    try {
      api.list(
              "/v1/kv/" + selection,
              pair -> {
                observer.accept(pair);
                return ConsulJson.select(pair, Set.of("Key", "Flags")::contains)
                    .with("Value", JsonValue.of(JsonValue.of(text(pair, "Value")).sha256()));
              })
          .forEach(pair -> keys.put(pair.required("Key").asText(), pair));
    } catch (ApiClient.Rejection e) {
      // Status 404 means that there are no keys, unless the daemon names the setting api.kv.
      if (e.status != 404 || String.valueOf(e.getMessage()).contains("api.kv")) {
        throw e;
      }
    }
    return keys;
  }

  /** Returns the beginning of a value, which Terraform may have compressed. */
  private static String head(String base64) {
    byte[] value = Base64.getDecoder().decode(base64);
    try (InputStream in = new GZIPInputStream(new ByteArrayInputStream(value))) {
      return new String(in.readNBytes(HEAD_BYTES), ISO_8859_1);
    } catch (IOException notCompressed) {
      return new String(value, 0, Math.min(value.length, HEAD_BYTES), ISO_8859_1);
    }
  }
}
