package io.github.serfhandler.traefik;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.traefik.Rule.Region;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.math.BigInteger;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Compares rules with what real Traefik matched, as {@code scripts/testing/traefik-rules} recorded
 * it.
 */
class RuleParserTest {
  private static final JsonObject RECORDING = recording();
  private static final List<Sample> SAMPLES =
      list(RECORDING, "rules").stream().map(row -> Sample.of(row.asArray().elements())).toList();

  /** A rule, with a bit for each request that any version of Traefik matched. */
  private record Sample(String kind, String text, Rule rule, BigInteger matched) {
    static Sample of(List<JsonValue> row) {
      String text = row.get(1).asText();
      return new Sample(
          row.get(0).asText(),
          text,
          RuleParser.parse(text),
          row.stream()
              .skip(2)
              .map(mask -> new BigInteger(mask.asText(), 16))
              .reduce(BigInteger.ZERO, BigInteger::or));
    }

    String protocol() {
      return kind.equals("tcp") ? "tcp" : "http";
    }

    /** Returns a bit for each request that the parsed rule may match. */
    BigInteger predicted() {
      List<JsonValue> requests =
          list(RECORDING.member("requests").orElseThrow().asObject(), protocol());
      BigInteger bits = BigInteger.ZERO;
      for (int i = 0; i < requests.size(); i++) {
        List<JsonValue> parts = requests.get(i).asArray().elements();
        Region request =
            new Region(
                List.of(Literal.exact(parts.get(0).asText()).forHost()),
                List.of(Literal.exact(parts.get(1).asText())));
        bits = rule.regions().stream().anyMatch(request::mayOverlap) ? bits.setBit(i) : bits;
      }
      return bits;
    }
  }

  private static JsonObject recording() {
    try (InputStream in = requireNonNull(RuleParserTest.class.getResourceAsStream("rules.json"))) {
      return JsonValue.parse(new String(in.readAllBytes(), UTF_8)).asObject();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static List<JsonValue> list(JsonObject object, String field) {
    return object.member(field).orElseThrow().asArray().elements();
  }

  private static boolean mayOverlap(Rule one, Rule other) {
    return one.regions().stream()
        .anyMatch(region -> other.regions().stream().anyMatch(region::mayOverlap));
  }

  private static boolean mayOverlap(String one, String other) {
    return mayOverlap(RuleParser.parse(one), RuleParser.parse(other));
  }

  @Test
  void includesEveryRequestThatTraefikMatched() {
    assertThat(SAMPLES).filteredOn(one -> one.matched().signum() > 0).hasSizeGreaterThan(300);
    assertThat(SAMPLES)
        .filteredOn(one -> one.matched().andNot(one.predicted()).signum() > 0)
        .map(Sample::text)
        .isEmpty();
  }

  @Test
  void findsAnOverlapWhereverTraefikMatchedOneRequestWithTwoRules() {
    for (Sample one : SAMPLES) {
      assertThat(SAMPLES)
          .as(one.text())
          .filteredOn(other ->
              one.protocol().equals(other.protocol())
                  && one.matched().and(other.matched()).signum() > 0
                  && !mayOverlap(one.rule(), other.rule()))
          .map(Sample::text)
          .isEmpty();
    }
  }

  @Test
  void agreesExactlyWithTraefikOnPlainHostsAndPaths() {
    assertThat(SAMPLES)
        .filteredOn(one -> one.kind().equals("plain"))
        .isNotEmpty()
        .filteredOn(one -> !one.matched().equals(one.predicted()))
        .map(Sample::text)
        .isEmpty();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '#',
      commentCharacter = '%',
      textBlock =
          """
          Host(`a.test`) && !Host(`b.test`)           # Host(`b.test`)
          !(!Host(`a.test`) || Method(`GET`))         # Host(`b.test`)
          Host(`*.a.test`)                            # Host(`a.test`, `*.b.test`)
          HostHeader(`a.test`)                        # Host(`{{ .Name }}.test`)
          HostRegexp(`^.+\\.a\\.test$`)               # HostRegexp(`{s:[a-z]+}.b.test`)
          HostRegexp(`.+\\.a\\.test`)                 # Host(`www.b.test`)
          HostSNI(`a.test`) && ALPN(`h2`)             # HostSNIRegexp(`^.+\\.b\\.test$`)
          PathRegexp(`^/api/v[12]`)                   # PathPrefix(`/users/{id}`)
          Path(`/`)                                   # PathPrefix(`/admin`)
          """)
  void tellsRulesApart(String one, String other) {
    assertThat(mayOverlap(one, other)).isFalse();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "Host(`a`) && (Path(`/`)",
        "Host('a')",
        "Host() && PathPrefix()",
        "Host:a",
        "Host(`a",
        "Host(`{{ env `A` }}`)",
        "HostRegexp(\"a\\.test\")"
      })
  void matchesNothingWithASyntaxError(String rule) {
    assertThat(RuleParser.parse(rule).regions()).isEmpty();
  }

  @Test
  void spellsEquivalentRulesInOneWay() {
    assertThat(RuleParser.parse("(path(\"/x\")||Path(`/y`)) && HOST(`A.`)").alternatives())
        .isEqualTo(RuleParser.parse("Host(`a`) && Path(`/y`, `/x`)").alternatives())
        .isNotEqualTo(RuleParser.parse("Host(`a`) && Path(`/y`, `/X`)").alternatives());
  }

  @Test
  void ignoresTheOrderAndRepetitionOfManyConditions() {
    String excluded =
        IntStream.range(0, 90)
            .mapToObj("!ClientIP(`10.9.%d.0/24`)"::formatted)
            .collect(Collectors.joining(" && "));
    String hosts = "Host(`a`, `b`) && ";
    assertThat(RuleParser.parse(hosts + excluded).alternatives())
        .hasSize(2)
        .isEqualTo(RuleParser.parse("(" + excluded + ") && " + hosts + excluded).alternatives())
        .doesNotContainAnyElementsOf(
            RuleParser.parse(hosts + excluded.replace(".89.", ".90.")).alternatives());
  }

  @Test
  void mayMatchAnythingBeyondItsLimits() {
    assertThat(
            List.of(
                "(".repeat(5000) + "Host(`a`)" + ")".repeat(5000),
                "!".repeat(10_000) + "Host(`a`)",
                "Host(`a`) || ".repeat(100_000) + "Host(`a`)",
                "FutureMatcher(`a`)"))
        .allMatch(rule -> mayOverlap(rule, "Host(`b`)"));
  }

  @Test
  void keepsTheHostOfARuleWithExponentiallyManyAlternatives() {
    String rule =
        IntStream.range(0, 100)
            .mapToObj(i -> "(PathRegexp(`a%1$d`) || PathRegexp(`b%1$d`)) && ".formatted(i))
            .collect(Collectors.joining("", "", "Host(`a`, `b`)"));
    assertThat(RuleParser.parse(rule).alternatives()).hasSize(1);
    assertThat(mayOverlap(rule, "Host(`b`)")).isTrue();
    assertThat(mayOverlap(rule, "Host(`c`)")).isFalse();
  }
}
