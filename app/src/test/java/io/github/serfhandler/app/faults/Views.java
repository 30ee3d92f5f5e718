package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Kind;
import io.github.serfhandler.problem.Problem.Severity;
import io.github.serfhandler.problem.ProblemList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Reads the problems on a machine as an operator sees them: from the command line, the dashboard
 * and the metrics. Stateless.
 */
final class Views {
  private static final Pattern METRIC =
      Pattern.compile(
          "(?m)^serf_handler_problem\\{(?=.*severity=\"(\\w+)\")(?=.*nodes=\"([^\"]*)\")(?=.*problem=\"([^\"]*)\")");

  private Views() {}

  /**
   * Returns the parts of a problem that appear in the metrics, for example {@code warning web1,
   * web2: node failed}.
   */
  static String head(Problem problem) {
    return problem.severity().word()
        + " "
        + String.join(", ", problem.nodes())
        + ": "
        + problem.text();
  }

  /** Returns what {@code serf-handler status} prints. */
  static List<Problem> status(Host host) {
    String out = host.command("status", "--format=json").out();
    assertThat(out).as("status on " + host.name()).startsWith("[");
    return parse(out);
  }

  /** Parses the output of {@code status --format=json}. */
  static List<Problem> parse(String json) {
    return JsonValue.parse(json).asArray().elements().stream().map(Problem::parse).toList();
  }

  /** Returns the problems on the dashboard, or empty if serf-handler does not respond. */
  static Optional<List<Problem>> page(Host host) {
    return get(host, "/ui/data/state")
        .map(JsonValue::parse)
        .filter(state -> state.member("problems").isPresent())
        .map(ProblemList::parse);
  }

  /**
   * Returns the {@link #head heads} of the problems in the metrics, or empty if serf-handler does
   * not respond.
   */
  static Optional<List<String>> metrics(Host host) {
    return get(host, "/metrics")
        .map(text ->
            METRIC
                .matcher(text)
                .results()
                .map(one -> one.group(1) + " " + one.group(2) + ": " + one.group(3))
                .toList());
  }

  /**
   * Returns the problems as an alert has them from the metrics: with cause and remedy, but no code.
   */
  static List<Problem> alerts(Host host) {
    return get(host, "/metrics")
        .orElse("")
        .lines()
        .filter(line -> line.startsWith("serf_handler_problem_info{"))
        .map(line ->
            Problem.of(
                    Severity.valueOf(label(line, "severity").toUpperCase(Locale.ROOT)),
                    Kind.valueOf(label(line, "kind").toUpperCase(Locale.ROOT)),
                    label(line, "problem"))
                .because(label(line, "cause"))
                .fix(label(line, "remedy"))
                .on(List.of(label(line, "nodes"))))
        .toList();
  }

  private static String label(String line, String name) {
    Matcher value = Pattern.compile("[{,]" + name + "=(\"(?:[^\"\\\\]++|\\\\.)*+\")").matcher(line);
    assertThat(value.find()).as("%s in %s", name, line).isTrue();
    return JsonValue.parse(value.group(1)).asText(); // Prometheus escapes as JSON does.
  }

  /** Sends a GET request to the API, with or without TLS. Accepts any certificate. */
  private static Optional<String> get(Host host, String path) {
    String body =
        host.run(
            """
            for scheme in http https; do
              if body=$(curl -sfk -m 10 "$scheme://127.0.0.1:8500$1"); then
                printf %s "$body"
                break
              fi
            done
            """,
            path);
    return Optional.of(body).filter(text -> !text.isEmpty());
  }
}
