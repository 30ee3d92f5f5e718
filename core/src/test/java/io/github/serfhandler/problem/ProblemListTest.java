package io.github.serfhandler.problem;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem.Kind;
import io.github.serfhandler.testkit.ManualClock;
import io.github.serfhandler.util.MetricSink;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class ProblemListTest {
  private static final Problem OLD_FILE =
      Problem.critical(ProblemCode.FILE_REJECTED, "haproxy.cfg is out of date")
          .because("unknown keyword");
  private static final Problem TAGS =
      Problem.warning(Kind.TAGS, "invalid tags").fix("correct them");
  private static final Problem DOWN =
      Problem.critical(ProblemCode.INSTANCE_UNHEALTHY, "1 of 3 instances of shop/web is down")
          .naming("shop/web");

  private final ManualClock clock = ManualClock.create();
  private final ProblemList list = new ProblemList(clock);
  private List<Problem> own = List.of();
  private List<Problem> others = List.of();

  ProblemListTest() {
    list.own("files", () -> own);
    list.others("fleet", () -> others);
  }

  @Test
  void showsTheWorstFirstAndWhereItIs() {
    own = List.of(TAGS, OLD_FILE);
    others = List.of(DOWN);
    assertThat(list.evaluate("web1"))
        .containsExactly(DOWN, OLD_FILE.on(List.of("web1")), TAGS.on(List.of("web1")))
        .isEqualTo(list.last());
    assertThat(list.lastOwn()).isEqualTo(list.last().subList(1, 3));
    assertThat(list.last().get(1)).hasToString("web1: haproxy.cfg is out of date: unknown keyword");
  }

  @Test
  void joinsProblemsThatSayTheSameOfSeveralNodes() {
    own = List.of(OLD_FILE);
    others = List.of(OLD_FILE.on(List.of("api1", "web2")).found(5), OLD_FILE.because("disk full"));
    assertThat(list.evaluate("web1"))
        .containsExactlyInAnyOrder(
            OLD_FILE.on(List.of("api1", "web1", "web2")).found(5), OLD_FILE.because("disk full"));
  }

  @Test
  void remembersSinceWhenAProblemLasts() {
    own = List.of(TAGS); // A problem that the first check finds probably existed before startup.
    assertThat(list.evaluate("web1")).extracting(Problem::since).containsExactly(0L);
    clock.advance(Duration.ofMinutes(1));
    long found = clock.millis();
    own = List.of(DOWN);
    assertThat(list.evaluate("web1")).extracting(Problem::since).containsExactly(found);
    clock.advance(Duration.ofMinutes(1));
    Problem more =
        Problem.critical(ProblemCode.INSTANCE_UNHEALTHY, "2 of 3 are down").naming("shop/web");
    own = List.of(more);
    assertThat(list.evaluate("web1")).extracting(Problem::since).containsExactly(found);

    ProblemList next = new ProblemList(clock);
    next.restore(
        ProblemList.parse(JsonValue.parse(ProblemList.json(list.last()).build().indented())));
    next.own("files", () -> own);
    assertThat(next.evaluate("web1")).containsExactly(more.on(List.of("web1")).found(found));
    own = List.of();
    assertThat(next.evaluate("web1")).isEmpty();
  }

  @Test
  void limitsWhatItShows() {
    List<Problem> many = new ArrayList<>();
    for (int i = 0; i < 300; i++) {
      many.add(Problem.warning(Kind.CONFIG, "shop/key" + i + " was edited"));
    }
    many.add(DOWN);
    many.add(DOWN.because("another reason"));
    own = many;
    assertThat(list.evaluate("web1")).hasSize(200).startsWith(DOWN.on(List.of("web1")));
    List<String> gauges = new ArrayList<>();
    list.collect(
        new MetricSink() {
          @Override
          public void gauge(String name, String help, double value, String... labels) {
            gauges.add(name + " " + (int) value + " " + String.join(" ", labels));
          }

          @Override
          public void counter(String name, String help, long value, String... labels) {
            throw new AssertionError(name);
          }
        });
    assertThat(gauges)
        .hasSize(101)
        .startsWith(
            "serf_handler_problems 200 ",
            "serf_handler_problem 1 severity critical kind service problem "
                + DOWN.text()
                + " nodes web1",
            "serf_handler_problem_info 1 severity critical kind service problem "
                + DOWN.text()
                + " nodes web1 cause  remedy run: serf-handler status");
  }

  @Test
  void showsTheTimeOfTheNodeThatFoundAProblemFirst() {
    ProblemList late = new ProblemList(clock);
    late.others("fleet", () -> others);
    late.foundElsewhere(list::found);
    list.foundElsewhere(late::found);
    clock.advance(Duration.ofMinutes(1));
    long first = clock.millis();
    others = List.of(DOWN.on(List.of("web2")));
    assertThat(list.evaluate("web1")).extracting(Problem::since).containsExactly(first);
    clock.advance(Duration.ofMinutes(1));
    assertThat(late.evaluate("lb1")).extracting(Problem::since).containsExactly(first);
    assertThat(list.evaluate("web1")).extracting(Problem::since).containsExactly(first);
    assertThat(late.found().values()).as("what it passes on").containsExactly(clock.millis());
    others = List.of(DOWN.on(List.of("web3")));
    assertThat(late.evaluate("lb1")).extracting(Problem::since).containsExactly(clock.millis());
  }

  @Test
  void mergesAProblemWithTheSameOneFromANodeThatSendsNoCode() {
    Problem withoutCode = Problem.critical(Kind.FILE, OLD_FILE.text()).because(OLD_FILE.reason());
    assertThat(withoutCode.identity()).isEqualTo(OLD_FILE.identity());
    assertThat(withoutCode.key()).isEqualTo(OLD_FILE.key());
    for (List<Problem> pair :
        List.of(List.of(OLD_FILE, withoutCode), List.of(withoutCode, OLD_FILE))) {
      own = List.of(pair.get(0));
      others = List.of(pair.get(1).on(List.of("web2")));
      assertThat(list.evaluate("web1")).containsExactly(OLD_FILE.on(List.of("web1", "web2")));
      assertThat(list.lastOwn()).hasSize(1);
    }
  }

  @Test
  void readsStatusFilesOfOlderAndNewerReleases() {
    String file = ProblemList.json(List.of(OLD_FILE)).build().compact();
    for (String code : List.of("", "\"code\":\"not_invented_yet\",")) {
      assertThat(
              ProblemList.parse(JsonValue.parse(file.replace("\"code\":\"file_rejected\",", code))))
          .extracting(Problem::code, Problem::kind, Problem::text)
          .containsExactly(tuple(ProblemCode.OTHER, Kind.FILE, OLD_FILE.text()));
    }
  }

  private static Problem outlier(String... instances) {
    return Problem.warning(ProblemCode.INSTANCE_OUTLIER, "fails on " + List.of(instances))
        .naming("shop/web")
        .at(List.of(instances));
  }

  /** Reports a problem 20 seconds later, and returns its duration in seconds. */
  private long durationOf(Problem problem) {
    clock.advance(Duration.ofSeconds(20));
    own = List.of(problem);
    assertThat(list.evaluate("lb1")).isNotEmpty();
    return (clock.millis() - list.lastOwn().get(0).since()) / 1000;
  }

  @Test
  void timesEachOutlierSeparately() {
    others = List.of(outlier("a:1", "c:1").on(List.of("lb2")).found(5));
    assertThat(durationOf(outlier("a:1"))).isZero();
    assertThat(durationOf(outlier("a:1", "b:1"))).isEqualTo(20);
    assertThat(durationOf(outlier("b:1"))).isEqualTo(20);
    assertThat(durationOf(outlier("c:1"))).isZero();
    Problem overload = Problem.warning(ProblemCode.SERVICE_OVERLOADED, "x").naming("shop/web");
    assertThat(durationOf(overload.at(List.of("c:1")))).isZero();
    assertThat(durationOf(outlier("c:1"))).isEqualTo(40);
  }

  @Test
  void continuesOnlyKnownDurationsOfLastingOutliersAfterARestart() {
    Problem ended = outlier("ended:1").found(5);
    List<Problem> saved =
        List.of(ended, outlier("unknown:1"), outlier("lasting:1").found(clock.millis()));
    list.restore(ProblemList.parse(ProblemList.json(saved).build()));
    list.disprovedBy(ended::equals);
    assertThat(durationOf(outlier("unknown:1"))).isZero();
    assertThat(durationOf(outlier("ended:1"))).isZero();
    assertThat(durationOf(outlier("lasting:1"))).isEqualTo(60);
  }
}
