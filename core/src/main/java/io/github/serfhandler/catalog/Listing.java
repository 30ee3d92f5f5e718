package io.github.serfhandler.catalog;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The service IDs, names and checks of an instance as its application registered them, for the
 * Consul-compatible catalog. Immutable. These strings can contain any visible characters, so
 * generated files do not contain them.
 *
 * @param entries one entry for each registration at this address and port (several, for example,
 *     for workers without a port); empty if the instance is only defined by settings or tags
 * @param isInMaintenance whether the instance is in Consul's maintenance mode, which keeps it out
 *     of rotation even if no other instance is left
 */
public record Listing(List<Entry> entries, boolean isInMaintenance) {
  /** A listing with no entries and no maintenance mode. */
  public static final Listing NONE = new Listing(List.of(), false);

  /** Maximum length of a check's notes and of its output, in characters. */
  public static final int MAX_NOTE = 200;

  /** Maximum number of entries that other nodes read. */
  public static final int MAX_ENTRIES = 1000;

  private static final int MAX_TEXT = 300;
  private static final int MAX_CHECKS = 64;
  private static final Pattern CONTAINER_ID =
      Pattern.compile("^[^/]+:([\\w.-]+):\\d+(?::udp)?(?:-\\d+)?$");

  /**
   * One service registration. Immutable.
   *
   * @param name the service name as registered if it is not a {@linkplain NameRules legal name};
   *     otherwise empty
   * @param hasAddress whether the registration specified an IP address
   * @param unused JSON fields that have no effect and are only kept for clients that read them back
   * @param labels this registration's own tags and metadata if there are several entries; the
   *     instance has the union of all
   */
  public record Entry(
      String id,
      String name,
      boolean hasAddress,
      List<Check> checks,
      JsonObject unused,
      ServiceMetadata labels) {
    public Entry {
      checks = List.copyOf(checks);
    }

    /** Returns a copy with the given ID. */
    public Entry withId(String other) {
      return new Entry(other, name, hasAddress, checks, unused, labels);
    }
  }

  /**
   * A health check of a registration. Immutable.
   *
   * @param type the check type, such as {@code ttl}
   * @param status {@code passing}, {@code warning} or {@code critical}
   * @param output the check's output; ignored by {@code equals} so that a change of output alone is
   *     not broadcast to all nodes
   * @param isOfNode whether this is a node check, which applies to all services of the node
   */
  public record Check(
      String id,
      String name,
      String type,
      String status,
      String notes,
      String output,
      boolean isOfNode) {
    public static final String PASSING = "passing";
    public static final String WARNING = "warning";
    public static final String CRITICAL = "critical";

    /** The type of the checks that represent maintenance mode. */
    public static final String MAINTENANCE = "maintenance";

    /** Returns the check that represents the maintenance mode of a service. */
    public static Check ofMaintenance(String serviceId, String reason, String output) {
      String id = "_service_maintenance:" + serviceId;
      return new Check(
          id, "Service Maintenance Mode", MAINTENANCE, CRITICAL, reason, output, false);
    }

    /** Returns the check that represents the maintenance mode of a node. */
    public static Check ofNodeMaintenance(String reason, String output) {
      return new Check(
          "_node_maintenance",
          "Node Maintenance Mode",
          MAINTENANCE,
          CRITICAL,
          reason,
          output,
          true);
    }

    public boolean isCritical() {
      return status.equals(CRITICAL);
    }

    /** Returns a copy with the given status and output. */
    public Check with(String otherStatus, String otherOutput) {
      return new Check(id, name, type, otherStatus, notes, otherOutput, isOfNode);
    }

    @Override
    public boolean equals(Object other) {
      return other instanceof Check that
          && id.equals(that.id)
          && name.equals(that.name)
          && type.equals(that.type)
          && status.equals(that.status)
          && notes.equals(that.notes)
          && isOfNode == that.isOfNode;
    }

    @Override
    public int hashCode() {
      return Objects.hash(id, status);
    }
  }

  public Listing {
    entries = List.copyOf(entries);
  }

  /** Returns the container in an ID of the form {@code NODE:CONTAINER:PORT[:udp]}, else the ID. */
  public static String nameOf(String id) {
    return CONTAINER_ID.matcher(id).replaceFirst("$1");
  }

  /** Returns whether a user has typed this ID or the name of its container. */
  public static boolean isNamed(String id, String typed) {
    return typed.equals(id) || typed.equals(nameOf(id));
  }

  /** Adds the JSON fields that {@link #of} reads. Empty fields are omitted. */
  void addTo(JsonObject.Builder content) {
    if (!entries.isEmpty()) {
      content.put("entries", Json.toArray(entries, Listing::json));
    }
    if (isInMaintenance) {
      content.put("maintenance", true);
    }
  }

  private static JsonObject json(Entry entry) {
    JsonObject.Builder json = JsonObject.builder().put("id", entry.id);
    put(json, "name", entry.name);
    if (!entry.labels.isEmpty()) {
      entry.labels.content().members().forEach(json::put);
    }
    if (entry.hasAddress) {
      json.put("address", true);
    }
    if (!entry.checks.isEmpty()) {
      json.put("checks", JsonArray.of(entry.checks.stream().map(Listing::json).toList()));
    }
    return entry.unused.size() == 0 ? json.build() : json.put("unused", entry.unused).build();
  }

  private static JsonObject json(Check check) {
    JsonObject.Builder json = JsonObject.builder().put("id", check.id).put("status", check.status);
    put(json, "name", check.name);
    put(json, "type", check.type);
    put(json, "notes", check.notes);
    put(json, "output", check.output);
    return check.isOfNode ? json.put("node", true).build() : json.build();
  }

  private static void put(JsonObject.Builder json, String name, String text) {
    if (!text.isEmpty()) {
      json.put(name, text);
    }
  }

  /** Parses the JSON form. Any cluster member can send it, so invalid fields are ignored. */
  static Listing of(JsonObject content) {
    List<Entry> entries = new ArrayList<>();
    for (JsonObject entry : withIds(content, "entries", MAX_ENTRIES)) {
      entries.add(
          new Entry(
              text(entry, "id"),
              Interner.text(text(entry, "name")),
              isSet(entry, "address"),
              withIds(entry, "checks", MAX_CHECKS).stream().map(Listing::check).toList(),
              unused(entry),
              ServiceMetadata.of(entry)));
    }
    boolean isInMaintenance = isSet(content, "maintenance");
    return entries.isEmpty() && !isInMaintenance ? NONE : new Listing(entries, isInMaintenance);
  }

  private static Check check(JsonObject json) {
    String status = Interner.text(text(json, "status"));
    return new Check(
        text(json, "id"),
        Interner.text(text(json, "name")),
        Interner.text(text(json, "type")),
        status.equals(Check.PASSING) || status.equals(Check.WARNING) ? status : Check.CRITICAL,
        Interner.text(text(json, "notes")),
        Interner.text(text(json, "output")),
        isSet(json, "node"));
  }

  /**
   * Returns the pass-through fields of an entry, forced to their expected types. A field of the
   * wrong type would prevent clients from reading any instance of the service.
   */
  private static JsonObject unused(JsonObject entry) {
    if (!(entry.member("unused").orElse(null) instanceof JsonObject sent)) {
      return JsonObject.EMPTY;
    }
    JsonObject.Builder unused = JsonObject.builder();
    if (isSet(sent, "EnableTagOverride")) {
      unused.put("EnableTagOverride", true);
    }
    put(unused, "SocketPath", text(sent, "SocketPath"));
    if (sent.member("Locality").orElse(null) instanceof JsonObject locality) {
      unused.put(
          "Locality",
          JsonObject.builder()
              .put("Region", text(locality, "Region"))
              .put("Zone", text(locality, "Zone"))
              .build());
    }
    return unused.build();
  }

  private static List<JsonObject> withIds(JsonObject json, String name, int max) {
    List<JsonObject> found = new ArrayList<>();
    if (json.member(name).orElse(null) instanceof JsonArray all) {
      for (JsonValue one : all) {
        if (found.size() < max
            && one instanceof JsonObject object
            && !text(object, "id").isEmpty()) {
          found.add(object);
        }
      }
    }
    return found;
  }

  private static String text(JsonObject json, String name) {
    return json.member(name).orElse(null) instanceof JsonText text
        ? SafeText.shorten(SafeText.replace(text.asText(), ' '), MAX_TEXT)
        : "";
  }

  static boolean isSet(JsonObject json, String name) {
    return json.member(name).equals(Optional.of(JsonValue.of(true)));
  }

  // Written out, because linking the generated methods would slow down each start.
  @Override
  public boolean equals(@Nullable Object other) {
    return this == other
        || (other instanceof Listing that
            && entries.equals(that.entries)
            && isInMaintenance == that.isInMaintenance);
  }

  @Override
  public int hashCode() {
    return 31 * entries.hashCode() + Boolean.hashCode(isInMaintenance);
  }
}
