package io.github.serfhandler.service.registry;

import io.github.serfhandler.catalog.StateTag;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.tags.LocalTags;
import io.github.serfhandler.service.tags.ServiceTags;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A request of the command {@code drain} or {@code undrain}. Immutable. The {@link Drainer} of the
 * running daemon executes it. If no daemon is running, the command executes it with {@link
 * #applyToFiles}.
 *
 * @param typed the service, container or ID as the user typed it; null for all services of the node
 * @param inUse true to undrain, false to drain
 * @param reason the reason to show while the service is drained
 * @param keepsReason whether an earlier drain by an operator keeps its reason
 * @param mustExist false if the service may register later
 * @param isAutomatic whether a shutdown or an automatic start has caused the request. Such a drain
 *     lasts until the next boot, and such an undrain ends only the drains by {@link #UNIT}.
 */
public record DrainRequest(
    @Nullable String typed,
    boolean inUse,
    String reason,
    boolean keepsReason,
    boolean mustExist,
    boolean isAutomatic) {
  /** Begins the reason of a drain by the service's own unit. It is stored, so it cannot change. */
  public static final String UNIT = "by the systemd unit of the service";

  /** Drains all services until the next boot. An earlier release recognises the reason. */
  public static final DrainRequest SHUTDOWN =
      new DrainRequest(
          null,
          /* inUse= */ false,
          LegacyReasons.SHUTDOWN,
          /* keepsReason= */ true,
          /* mustExist= */ false,
          /* isAutomatic= */ true);

  /** Creates the request of a user. */
  public DrainRequest(
      @Nullable String typed,
      boolean inUse,
      String reason,
      boolean keepsReason,
      boolean mustExist) {
    this(typed, inUse, reason, keepsReason, mustExist, /* isAutomatic= */ false);
  }

  /**
   * The result of a drain request. Immutable.
   *
   * @param service the service with its product, a container or ID, or {@link LocalServices#ALL}
   * @param isKept whether an undrain has changed nothing, because the whole node is drained, or
   *     because it is automatic and a user has drained the service
   * @param changed the instances that were drained or undrained
   * @param downByHand the instances that stay out of rotation because the tag {@code down} was set
   *     manually
   * @param unsaved why the change exists only in memory; empty if it was saved
   * @param awaited the services whose change other nodes can confirm
   */
  public record Outcome(
      String service,
      boolean isKept,
      List<String> changed,
      List<String> downByHand,
      String unsaved,
      List<String> awaited) {
    Outcome withUnsaved(String reason) {
      return new Outcome(service, isKept, changed, downByHand, reason, awaited);
    }

    /** Serializes this outcome for the daemon's response. */
    public JsonObject json() {
      return JsonObject.builder()
          .put("service", service)
          .put("isNodeDrained", isKept)
          .put("changed", JsonArray.ofTexts(changed))
          .put("downByHand", JsonArray.ofTexts(downByHand))
          .put("unsaved", unsaved)
          .put("awaited", JsonArray.ofTexts(awaited))
          .build();
    }

    /** Parses the result of {@link #json}. */
    public static Outcome of(JsonValue json) {
      return new Outcome(
          json.required("service").asText(),
          json.required("isNodeDrained").asBoolean(),
          Json.texts(json.required("changed")),
          Json.texts(json.required("downByHand")),
          json.required("unsaved").asText(),
          // Earlier releases do not send this field.
          Json.texts(json.member("awaited").orElse(JsonArray.of(json.required("service")))));
    }
  }

  /** Serializes this request for sending to the daemon. */
  public JsonObject json() {
    JsonObject.Builder json =
        JsonObject.builder().put("inUse", inUse).put("reason", reason).put("mustExist", mustExist);
    json.put("keepsReason", keepsReason).put("isAutomatic", isAutomatic);
    return (typed == null ? json : json.put("typed", typed)).build();
  }

  /** Parses the result of {@link #json}. */
  public static DrainRequest of(JsonValue json) {
    return new DrainRequest(
        json.member("typed").map(JsonValue::asText).orElse(null),
        json.required("inUse").asBoolean(),
        json.required("reason").asText(),
        Json.isTrue(json, "keepsReason"),
        json.required("mustExist").asBoolean(),
        Json.isTrue(json, "isAutomatic"));
  }

  /**
   * Executes this request directly on the state files of a daemon that does not respond. The node's
   * services are determined from those files, the settings and the tags; no checks are run.
   *
   * @param serf the client through which the tags are updated, under {@link LocalTags#lock}; null
   *     if the Serf agent is unavailable or a running daemon will set the tags
   * @throws IllegalArgumentException if the node does not have the service
   */
  public Outcome applyToFiles(
      FileStore store,
      Path confDir,
      List<LocalService> configured,
      ServiceTags present,
      @Nullable SerfClient serf)
      throws IOException, InterruptedException {
    LocalServices services = new LocalServices(Scheduler.SYSTEM);
    services.open(store, confDir);
    services.configure(configured);
    services.adopt(present);
    if (serf != null && !present.all().containsKey(StateTag.NAME)) {
      services.drainer().endShutdown(); // No daemon does it after the boot.
    }
    Outcome outcome = services.drainer().apply(this);
    if (serf != null && outcome.unsaved.isEmpty() && !outcome.isKept) {
      LocalTags.Change unused = services.announceWithoutLock(serf);
    }
    return outcome;
  }
}
