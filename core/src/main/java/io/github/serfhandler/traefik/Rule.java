package io.github.serfhandler.traefik;

import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.BinaryOperator;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The requests that a rule of Traefik 2 or 3 may match. Immutable.
 *
 * <p>The result decides whether a router could bypass the authentication of another, so it may
 * include too many requests, but never too few. Only conditions on the host name and the path
 * restrict it, and negated ones do not. Traefik's own settings choose the syntax, so an argument
 * stands for what it matches in either version.
 *
 * <p>For example, {@code Host(`a`) && (Path(`/b`) || !Method(`GET`))} has two regions: the path
 * {@code /b} of the host {@code a}, and all paths of that host.
 *
 * @param alternatives the disjunctive normal form, with each matcher spelled in one way. While a
 *     rule is parsed, it is empty if it has become too large
 * @param regions empty if the rule matches nothing
 */
record Rule(Set<Conjunction> alternatives, Set<Region> regions) {
  /** Limits the alternatives and the regions, which {@code &&} multiplies. */
  private static final int MAX_SIZE = 512;

  /** The characters that Go's HTTP server rejects in a host name, and patterns often contain. */
  private static final Pattern NOT_IN_HOST = Pattern.compile("[{}^\\\\|?]");

  /** Traefik 2 may match a pattern against the port too, so a literal must not fit a port. */
  private static final Pattern PART_OF_NAME = Pattern.compile("[\\d.-]*+[a-z_][\\w.-]*+");

  /** The requests whose host name and path contain all of these literals. Immutable. */
  record Region(List<Literal> host, List<Literal> path) {
    static final Region ALL = new Region(List.of(), List.of());

    Region {
      host = strongest(host);
      path = strongest(path);
    }

    /** Keeps a few literals, which bounds the cost of a comparison and can only add requests. */
    private static List<Literal> strongest(List<Literal> literals) {
      if (literals.size() < 2) {
        return List.copyOf(literals);
      }
      return literals.stream()
          .distinct()
          .sorted(
              Comparator.comparing((Literal one) -> !one.isExact())
                  .thenComparing(one -> !one.isPrefix() && !one.isSuffix())
                  .thenComparingInt(one -> -one.text().length()))
          .limit(4)
          .toList();
    }

    /** Returns the end of all host names; may be empty. */
    String hostSuffix() {
      return host.stream().filter(Literal::isSuffix).map(Literal::text).findFirst().orElse("");
    }

    /** Returns the beginning of all paths; may be empty. */
    String pathPrefix() {
      return path.stream().filter(Literal::isPrefix).map(Literal::text).findFirst().orElse("");
    }

    /** Returns false only if no request is in both regions. */
    boolean mayOverlap(Region other) {
      return mayOverlap(host, other.host) && mayOverlap(path, other.path);
    }

    private static boolean mayOverlap(List<Literal> some, List<Literal> others) {
      for (Literal one : some) {
        for (Literal other : others) {
          if (!one.mayOverlap(other)) {
            return false;
          }
        }
      }
      return true;
    }

    private Region and(Region other) {
      return new Region(concat(host, other.host), concat(path, other.path));
    }

    private static List<Literal> concat(List<Literal> some, List<Literal> others) {
      if (some.isEmpty() || others.isEmpty()) {
        return some.isEmpty() ? others : some;
      }
      return Stream.concat(some.stream(), others.stream()).toList();
    }
  }

  /** Returns a rule that may match any request, and equals only rules with the same text. */
  static Rule opaque(String text) {
    return new Rule(Set.of(Conjunction.of(text)), Set.of(Region.ALL));
  }

  /**
   * Returns the rule of a matcher with one value.
   *
   * @param matcher the name in lower case
   */
  static Rule of(String matcher, String value, boolean isNegated) {
    boolean isHost = List.of("host", "hostheader", "hostsni").contains(matcher);
    String text = isHost ? "host " + Literal.exact(value).forHost().text() : matcher + " " + value;
    Stream<Region> regions;
    if (isNegated) {
      return opaque("!" + text);
    } else if (isHost) {
      // Traefik 3 accepts a wildcard for the first label, or for the whole name.
      boolean isWildcard = value.startsWith("*");
      Literal name =
          new Literal(value.substring(isWildcard ? 1 : 0), !isWildcard, /* isSuffix= */ true);
      regions = Stream.of(new Region(List.of(name.forHost()), List.of()));
    } else if (matcher.equals("hostregexp") || matcher.equals("hostsniregexp")) {
      regions = ofHostPattern(value, /* isHttp= */ matcher.equals("hostregexp"));
    } else if (matcher.equals("path") || matcher.equals("pathprefix")) {
      boolean isComplete = matcher.equals("path");
      Literal path = new Literal(value, /* isPrefix= */ true, /* isSuffix= */ isComplete);
      List<List<Literal>> template =
          value.contains("{") ? Literal.ofTemplate(value, isComplete) : List.of();
      regions =
          Stream.concat(Stream.of(List.of(path)), template.stream())
              .map(all -> new Region(List.of(), all));
    } else if (matcher.equals("pathregexp")) {
      regions = Literal.ofRegexp(value).stream().map(all -> new Region(List.of(), all));
    } else {
      return opaque(text);
    }
    return new Rule(Set.of(Conjunction.of(text)), toSet(regions));
  }

  /** The limits on host names apply only to HTTP, because a TLS client can send any name. */
  private static Stream<Region> ofHostPattern(String pattern, boolean isHttp) {
    return Stream.concat(
            Literal.ofRegexp(pattern.replaceFirst("^\\(\\?i\\)", "")).stream(),
            Literal.ofTemplate(pattern, /* isComplete= */ true).stream())
        .filter(
            all -> !isHttp || all.stream().noneMatch(one -> NOT_IN_HOST.matcher(one.text()).find()))
        .map(all ->
            all.stream()
                .map(Literal::forHost)
                .filter(one -> !isHttp || PART_OF_NAME.matcher(one.text()).matches())
                .toList())
        .map(host -> new Region(host, List.of()));
  }

  /** Returns the rule that matches if any of these rules does. */
  static Rule any(List<Rule> rules) {
    Set<Conjunction> alternatives = toSet(rules.stream().flatMap(one -> one.alternatives.stream()));
    Set<Region> regions = toSet(rules.stream().flatMap(one -> one.regions.stream()));
    boolean isTooLarge =
        alternatives.size() > MAX_SIZE
            || rules.stream().anyMatch(one -> one.alternatives.isEmpty());
    return new Rule(
        isTooLarge ? Set.of() : alternatives,
        regions.size() > MAX_SIZE ? Set.of(Region.ALL) : regions);
  }

  /** Returns the rule that matches if all of these rules do. */
  static Rule all(List<Rule> rules) {
    if (rules.size() == 1) {
      return rules.get(0);
    }
    // Conditions beyond the limit are ignored, so those on the host name come first.
    return rules.stream()
        .sorted(
            Comparator.comparing((Rule one) -> one.regions.size() > 1 && !one.namesHosts())
                .thenComparingInt(one -> one.alternatives.size()))
        .reduce(Rule::and)
        .orElseThrow();
  }

  private Rule and(Rule other) {
    return new Rule(
        alternatives.size() * other.alternatives.size() > MAX_SIZE
            ? Set.of()
            : product(alternatives, other.alternatives, Conjunction::and),
        regions.size() * other.regions.size() > MAX_SIZE
            ? regions
            : product(regions, other.regions, Region::and));
  }

  private static <T> Set<T> product(Set<T> some, Set<T> others, BinaryOperator<T> both) {
    return toSet(some.stream().flatMap(a -> others.stream().map(b -> both.apply(a, b))));
  }

  /** Keeps the order, so that all nodes reach the same result. */
  private static <T> Set<T> toSet(Stream<T> elements) {
    return elements.collect(Collectors.toCollection(LinkedHashSet::new));
  }

  /** Returns whether the rule matches only host names that it lists. */
  boolean namesHosts() {
    return !regions.isEmpty()
        && regions.stream().allMatch(one -> one.host.stream().anyMatch(Literal::isExact));
  }
}
