package io.github.serfhandler.traefik;

import io.github.serfhandler.traefik.ObjectId.Kind;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * A tag or label that sets one option of a router, service or middleware. Immutable.
 *
 * @param text the whole tag, as {@code key=value}
 * @param option the rest of the key after the object's name, in lower case and without indexes
 */
public record TraefikTag(String text, ObjectId id, String option) {
  public static final String SERVER_PORT = "loadbalancer.server.port";
  public static final String CHECK_PORT = "loadbalancer.healthcheck.port";

  private static final Pattern KEY =
      Pattern.compile(
          "traefik\\.(?ius)(http|tcp|udp)\\.(router|service|middleware)s\\.([^.=]+)\\.([^=]+)=.*");
  private static final Pattern INDEX = Pattern.compile("\\[[^\\]]*]");
  private static final Pattern OWN_PROVIDER = Pattern.compile("@(docker|consulcatalog)$");

  /** Parses a tag; empty if it does not belong to a router, service or middleware. */
  static Optional<TraefikTag> parse(String text) {
    Matcher key = KEY.matcher(text);
    if (!key.matches()) {
      return Optional.empty();
    }
    Kind kind = Kind.valueOf(fold(key.group(2)).toUpperCase(Locale.ROOT));
    ObjectId id = new ObjectId(fold(key.group(1)), kind, fold(key.group(3)));
    return Optional.of(new TraefikTag(text, id, fold(key.group(4))));
  }

  /**
   * Normalises a key for comparisons, and removes indexes such as {@code [0]}. Traefik uses
   * Unicode's case folding, in which a long s (U+017F) equals {@code s}.
   */
  public static String fold(String key) {
    String text = key.strip();
    StringBuilder folded = new StringBuilder(text.length());
    for (int i = 0; i < text.length(); ) {
      int c = text.codePointAt(i);
      folded.appendCodePoint(Character.toLowerCase(Character.toUpperCase(c)));
      i += Character.charCount(c);
    }
    return text.indexOf('[') < 0 ? folded.toString() : INDEX.matcher(folded).replaceAll("");
  }

  /** Returns the key as the user wrote it. */
  public String key() {
    return text.substring(0, text.indexOf('='));
  }

  public String value() {
    return text.substring(text.indexOf('=') + 1).strip();
  }

  /** Returns the object's name as the user wrote it. */
  String name() {
    return text.split("\\.", 5)[3];
  }

  /** Returns the services or middlewares that the value names. */
  public List<ObjectId> references() {
    Kind kind =
        switch (option) {
          case "middlewares", "chain.middlewares" -> Kind.MIDDLEWARE;
          case "service", "errors.service" -> Kind.SERVICE;
          default -> null;
        };
    return kind == null
        ? List.of()
        : names().stream().map(name -> new ObjectId(id.protocol(), kind, fold(name))).toList();
  }

  /** Returns the elements of a value that is a list of names. */
  List<String> names() {
    return Stream.of(value().split(",", -1))
        .map(name -> OWN_PROVIDER.matcher(name.strip()).replaceFirst(""))
        .filter(name -> !name.isEmpty())
        .toList();
  }

  /** Returns the tag with a suffix on the name of its object, and on each name in its value. */
  String renamed(Function<ObjectId, String> suffix) {
    String[] key = key().split("\\.", 5);
    key[3] += suffix.apply(id);
    return String.join(".", key) + "=" + value(suffix);
  }

  /** Returns the value with a suffix on each name in it. */
  String value(Function<ObjectId, String> suffix) {
    List<ObjectId> references = references();
    if (references.stream().allMatch(one -> suffix.apply(one).isEmpty())) {
      return text.substring(text.indexOf('=') + 1);
    }
    List<String> names = names();
    return IntStream.range(0, names.size())
        .mapToObj(i -> names.get(i) + suffix.apply(references.get(i)))
        .collect(Collectors.joining(","));
  }
}
