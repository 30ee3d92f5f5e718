package io.github.serfhandler.health;

import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.Names;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Clock;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * What {@code drain} or {@code undrain} wants. Immutable. The running agent carries it out; without
 * one, the command does so itself: {@link #applyToFiles}.
 *
 * @param typed the service as the user has typed it; null for all of the node
 * @param inUse whether it is to come back
 * @param reason for those who ask why it is out of use
 * @param mustExist false if the service may register later
 */
public record DrainOrder(@Nullable String typed, boolean inUse, String reason, boolean mustExist) {
  private static final int MAX_LISTED = 10;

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
  public static DrainOrder of(JsonValue json) {
    return new DrainOrder(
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
    Outcome outcome = applyTo(services);
    if (serf != null && outcome.unsaved.isEmpty() && !outcome.isNodeDrained) {
      LocalTags.Change unused = services.announce(serf);
    }
    return outcome;
  }

  /**
   * Carries it out.
   *
   * @throws IllegalArgumentException if the node does not have the service
   */
  public Outcome applyTo(LocalServices services) {
    synchronized (services) {
      services.beginOrder();
      String service = typed == null ? LocalServices.ALL : find(typed, services);
      boolean isAll = service.equals(LocalServices.ALL);
      if (inUse && !isAll && services.isNodeDrained()) {
        return new Outcome(service, /* isNodeDrained= */ true, List.of(), List.of(), "");
      }
      Set<String> before = drained(services);
      String unsaved = "";
      try {
        if (!inUse) {
          services.drain(service, reason);
        } else if (isAll) {
          services.undrainAll();
        } else {
          services.undrain(service);
        }
      } catch (StoreException e) { // A node with a full disk must be able to go out of use.
        unsaved = String.valueOf(e.getMessage());
      }
      Set<String> after = drained(services);
      Set<String> changed = inUse ? before : after;
      changed.removeAll(inUse ? after : before);
      List<String> byHand = inUse ? services.downByHand() : List.of();
      return new Outcome(
          service,
          /* isNodeDrained= */ false,
          List.copyOf(changed),
          byHand.stream().filter(one -> isAll || ServiceTags.isMeant(one, service)).toList(),
          unsaved);
    }
  }

  /** Returns the service with its product, and with its legal name if it has registered another. */
  private String find(String name, LocalServices services) {
    Set<String> known = new TreeSet<>();
    services.services().forEach(state -> known.add(state.service().toString()));
    String legal = services.full(NameRules.withLegalService(name));
    String service =
        known.stream().anyMatch(one -> ServiceTags.withoutPort(one).equals(legal))
            ? legal
            : services.full(name);
    known.addAll(services.inTags());
    if (mustExist && known.stream().noneMatch(one -> ServiceTags.isMeant(one, service))) {
      throw new IllegalArgumentException(
          "this node has no service %s; it has %s"
              .formatted(
                  SafeText.quote(service),
                  known.isEmpty() ? "none" : Names.of(known, ", ", MAX_LISTED)));
    }
    return service;
  }

  private static Set<String> drained(LocalServices services) {
    Set<String> drained = new TreeSet<>(services.drainedWithoutChecks().keySet());
    for (ServiceState state : services.services()) {
      if (state.drained()) {
        drained.add(state.service().toString());
      }
    }
    return drained;
  }
}
