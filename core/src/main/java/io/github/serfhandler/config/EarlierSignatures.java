package io.github.serfhandler.config;

import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * The last signatures that an unchanged content had before its present one. Immutable.
 *
 * <p>Publishing an unchanged value with another key signs it again, but only once per key.
 * Otherwise two scheduled jobs with different keys would create new versions for ever. For example,
 * after {@code old} and then {@code new} have published a value, it is unchanged for both.
 *
 * @param signatures the signatures, newest first
 */
public record EarlierSignatures(List<Numbered> signatures) {
  static final EarlierSignatures NONE = new EarlierSignatures(List.of());

  private static final int MAX = 4;
  private static final String FIELD = "earlier_signatures";

  /** A signature, and the version number that it covers. Immutable. */
  public record Numbered(long number, String signature) {}

  public EarlierSignatures {
    signatures = List.copyOf(signatures);
  }

  /**
   * Returns whether a publisher has a signing key that has not signed the content of an entry yet.
   *
   * @param same an update with the content of the entry
   * @param signer signs an update; without a key, it returns the update or rejects it
   */
  public static boolean isNewSigner(Entry entry, Update same, UnaryOperator<Update> signer) {
    try {
      return all(entry)
              .noneMatch(one ->
                  signer
                      .apply(same.withNumber(one.number))
                      .signature()
                      .equals(Optional.of(one.signature)))
          && signer.apply(same).signature().isPresent();
    } catch (RejectedException e) {
      return false;
    }
  }

  /** Returns {@code next} with the signatures of {@code last}, if both have the same content. */
  static Entry inherit(Entry last, Entry next) {
    if (last.signature().isEmpty() || !next.version().hasContentOf(last.version())) {
      return next;
    }
    return new Entry(
        next.version(),
        next.time(),
        next.origin(),
        next.signature(),
        next.size(),
        next.order(),
        next.authorship(),
        new EarlierSignatures(all(last).distinct().limit(MAX).toList()));
  }

  private static Stream<Numbered> all(Entry entry) {
    return Stream.concat(
        entry.signature().map(text -> new Numbered(entry.version().number(), text)).stream(),
        entry.earlier().signatures.stream());
  }

  /** Reads the field that {@link #addTo} writes. */
  static EarlierSignatures of(JsonObject entry) {
    if (entry.member(FIELD).isEmpty()) {
      return NONE;
    }
    List<Numbered> all = new ArrayList<>();
    for (JsonValue one : entry.required(FIELD).asArray()) {
      all.add(
          new Numbered(
              Update.number("version", one.asObject()), one.required("signature").asText()));
    }
    return new EarlierSignatures(all);
  }

  /** Adds these signatures to an entry of a history file. Earlier releases ignore the field. */
  void addTo(JsonObject.Builder entry) {
    List<JsonValue> all = new ArrayList<>();
    for (Numbered one : signatures) {
      all.add(
          JsonObject.builder().put("version", one.number).put("signature", one.signature).build());
    }
    if (!all.isEmpty()) {
      entry.put(FIELD, JsonArray.of(all));
    }
  }
}
