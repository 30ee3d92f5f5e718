package io.github.serfhandler.rollout;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.json.JsonArray;
import java.util.List;

/**
 * The effects that the operator intends, which do not stop a rolling update. Immutable.
 *
 * @param entries each has the form {@code PRODUCT/SERVICE:EFFECT}, where the effect is {@code
 *     stopped} or an {@link Effect#word}
 */
public record AcceptedEffects(List<String> entries) {
  public static final AcceptedEffects NONE = new AcceptedEffects(List.of());

  private static final String STOPPED = "stopped";

  /** The entries travel in queries. */
  private static final int MAX_BYTES = 250;

  public AcceptedEffects {
    entries = List.copyOf(entries);
  }

  /**
   * Validates the entries that a user has typed.
   *
   * @throws IllegalArgumentException with a one-line message
   */
  public static AcceptedEffects parse(List<String> entries) {
    for (String entry : entries) {
      String[] parts = entry.split("[/:]", -1);
      if (!entry.matches("[^/:]+/[^/:]+:[^/:]+")
          || !NameRules.isLegal(parts[0])
          || !NameRules.isLegal(parts[1])
          || !(parts[2].equals(STOPPED) || Effect.of(parts[2]).isPresent())) {
        throw new IllegalArgumentException(
            SafeText.quote(entry)
                + " is not PRODUCT/SERVICE:EFFECT with the effect stopped, errors, 3xx, 4xx or slow; use, for example, shop/web:4xx");
      }
    }
    int size = JsonArray.ofTexts(entries).compact().getBytes(UTF_8).length;
    if (size > MAX_BYTES) {
      throw new IllegalArgumentException(
          "the list needs %d bytes, and the limit is %d; split the change into several updates"
              .formatted(size, MAX_BYTES));
    }
    return new AcceptedEffects(entries);
  }

  /** Returns whether an effect is accepted. Requests to a service that is stopped may fail. */
  public boolean contains(String service, Effect effect) {
    return entries.contains(service + ":" + effect.word())
        || (effect == Effect.ERRORS && entries.contains(service + ":" + STOPPED));
  }

  /** Returns the services that may lose instances. */
  public List<String> stoppedServices() {
    return entries.stream()
        .filter(entry -> entry.endsWith(":" + STOPPED))
        .map(AcceptedEffects::service)
        .toList();
  }

  /** Returns the service of a valid entry. */
  public static String service(String entry) {
    return entry.substring(0, entry.indexOf(':'));
  }

  /** Returns the end of a rollback's message, which names the option that accepts the effect. */
  public static String advice(String service, Effect effect) {
    return "; if that is intended, add --accept=%s:%s".formatted(service, effect.word());
  }
}
