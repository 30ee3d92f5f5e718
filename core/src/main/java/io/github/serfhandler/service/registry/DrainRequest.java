package io.github.serfhandler.service.registry;

import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.tags.LocalTags;
import io.github.serfhandler.service.tags.ServiceTags;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Clock;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What {@code drain} or {@code undrain} wants. Immutable. The {@link Drainer} of the running agent
 * carries it out; without one, the command does so itself: {@link #applyToFiles}.
 *
 * @param typed the service as the user has typed it; null for all of the node
 * @param inUse whether it is to come back
 * @param reason for those who ask why it is out of use
 * @param mustExist false if the service may register later
 */
public record DrainRequest(
    @Nullable String typed, boolean inUse, String reason, boolean mustExist) {
  /**
   * What has become of an order. Immutable.
   *
   * @param service with its product, or {@link LocalServices#ALL}
   * @param isNodeDrained whether nothing has changed, as one service cannot come back alone
   * @param changed the instances that were drained or brought back
   * @param downByHand the instances that stay out of use, as somebody has set the tag {@code down}
   * @param unsaved why it is only in the memory of this process; empty if it was saved
   */
  public record Outcome(
      String service,
      boolean isNodeDrained,
      List<String> changed,
      List<String> downByHand,
      String unsaved) {
    /** Returns it for the answer of the agent. */
    public JsonObject json() {
      return JsonObject.builder()
          .put("service", service)
          .put("isNodeDrained", isNodeDrained)
          .put("changed", JsonArray.ofTexts(changed))
          .put("downByHand", JsonArray.ofTexts(downByHand))
          .put("unsaved", unsaved)
          .build();
    }

    /** Reads what {@link #json} returned. */
    public static Outcome of(JsonValue json) {
      return new Outcome(
          json.required("service").asText(),
          json.required("isNodeDrained").asBoolean(),
          texts(json.required("changed")),
          texts(json.required("downByHand")),
          json.required("unsaved").asText());
    }

    private static List<String> texts(JsonValue list) {
      return list.asArray().elements().stream().map(JsonValue::asText).toList();
    }
  }

  /** Returns it for the request to the agent. */
  public JsonObject json() {
    JsonObject.Builder json =
        JsonObject.builder().put("inUse", inUse).put("reason", reason).put("mustExist", mustExist);
    return (typed == null ? json : json.put("typed", typed)).build();
  }

  /** Reads what {@link #json} returned. */
  public static DrainRequest of(JsonValue json) {
    return new DrainRequest(
        json.member("typed").map(JsonValue::asText).orElse(null),
        json.required("inUse").asBoolean(),
        json.required("reason").asText(),
        json.required("mustExist").asBoolean());
  }

  /**
   * Carries it out in the files of an agent that does not answer. These, its settings and the tags
   * say which services the node has; it checks none of them.
   *
   * @param serf gets the new tags; null if it is away, or an agent runs that will set them
   * @throws IllegalArgumentException if the node does not have the service
   */
  public Outcome applyToFiles(
      FileStore store,
      Path confDir,
      List<LocalService> configured,
      ServiceTags present,
      @Nullable SerfClient serf)
      throws IOException, InterruptedException {
    LocalServices services = new LocalServices(Clock.systemUTC());
    services.open(store, confDir);
    services.configure(configured);
    services.adopt(present);
    Outcome outcome = services.drainer().apply(this);
    if (serf != null && outcome.unsaved.isEmpty() && !outcome.isNodeDrained) {
      LocalTags.Change unused = services.announce(serf);
    }
    return outcome;
  }
}
