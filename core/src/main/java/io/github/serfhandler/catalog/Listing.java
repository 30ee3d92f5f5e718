package io.github.serfhandler.catalog;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * How Consul's catalog lists an instance: with the ID, the name and the checks that its application
 * has registered. Immutable. These texts can have any visible characters, so only the HTTP API
 * shows them.
 *
 * @param entries one for each registration at this place, as for workers without a port; empty if
 *     only the settings or the tags name the instance
 * @param isInMaintenance whether somebody has taken it out of use with Consul's maintenance mode.
 *     Then it stays out, also if no other instance is left
 */
public record Listing(List<Entry> entries, boolean isInMaintenance) {
  /** Nothing of all this. */
  public static final Listing NONE = new Listing(List.of(), false);

  /** The longest notes and output of a check, in characters. */
  public static final int MAX_NOTE = 200;

  /** The most entries that other nodes read. */
  public static final int MAX_ENTRIES = 1000;

  private static final int MAX_TEXT = 300;
  private static final int MAX_CHECKS = 64;

  /**
   * A registration. Immutable.
   *
   * @param name as it was sent if that is no {@linkplain NameRules legal name}; otherwise empty
   * @param hasAddress whether it has named an IP address
   * @param unused its members that change nothing, for clients that read them
   * @param labels its own tags and metadata, if there are several entries: the instance has those
   *     of all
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

    /** Returns the same with another ID. */
    public Entry withId(String other) {
      return new Entry(other, name, hasAddress, checks, unused, labels);
    }
  }

  /**
   * A check of a registration. Immutable.
   *
   * @param type as {@code ttl}
   * @param status {@code passing}, {@code warning} or {@code critical}
   * @param output not compared: other words alone are no reason to tell all nodes
   * @param isOfNode whether it counts for all services of the node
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

    /** The type of the checks that stand for maintenance. */
    public static final String MAINTENANCE = "maintenance";

    /** Returns the check that stands for the maintenance of a service. */
    public static Check ofMaintenance(String serviceId, String reason, String output) {
      String id = "_service_maintenance:" + serviceId;
      return new Check(
          id, "Service Maintenance Mode", MAINTENANCE, CRITICAL, reason, output, false);
    }

    /** Returns the check that stands for the maintenance of a node. */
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

    /** Returns the same with another result. */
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

  /** Adds the members that {@link #of} reads; none that are empty. */
  void addTo(JsonObject.Builder content) {
    if (!entries.isEmpty()) {
      content.put("entries", JsonArray.of(entries.stream().map(Listing::json).toList()));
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

  /** Reads a content. Any member can send it, so whatever is not as it should be is ignored. */
  static Listing of(JsonObject content) {
    List<Entry> entries = new ArrayList<>();
    for (JsonObject entry : withIds(content, "entries", MAX_ENTRIES)) {
      entries.add(
          new Entry(
              text(entry, "id"),
              text(entry, "name"),
              isSet(entry, "address"),
              withIds(entry, "checks", MAX_CHECKS).stream().map(Listing::check).toList(),
              unused(entry),
              ServiceMetadata.of(entry)));
    }
    boolean isInMaintenance = isSet(content, "maintenance");
    return entries.isEmpty() && !isInMaintenance ? NONE : new Listing(entries, isInMaintenance);
  }

  private static Check check(JsonObject json) {
    String status = text(json, "status");
    return new Check(
        text(json, "id"),
        text(json, "name"),
        text(json, "type"),
        status.equals(Check.PASSING) || status.equals(Check.WARNING) ? status : Check.CRITICAL,
        text(json, "notes"),
        text(json, "output"),
        isSet(json, "node"));
  }

  /** A member of another type would keep clients from reading all instances of the service. */
  private static JsonObject unused(JsonObject entry) {
    if (!(entry.member("unused").orElse(null) instanceof JsonObject sent)) {
      return JsonObject.EMPTY;
    }
    JsonObject.Builder unused = JsonObject.builder();
    if (isSet(sent, "EnableTagOverride")) {
      unused.put("EnableTagOverride", true);
    }
    put(unused, "SocketPath", text(sent, "SocketPath"));
    if (sent.member("Locality").orElse(null) instanceof JsonObject place) {
      unused.put(
          "Locality",
          JsonObject.builder()
              .put("Region", text(place, "Region"))
              .put("Zone", text(place, "Zone"))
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

  private static boolean isSet(JsonObject json, String name) {
    return json.member(name).equals(Optional.of(JsonValue.of(true)));
  }
}
