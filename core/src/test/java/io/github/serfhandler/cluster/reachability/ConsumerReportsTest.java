package io.github.serfhandler.cluster.reachability;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.Reason.Code;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ConsumerReportsTest {
  private static ConsumerReport use(String node, String... unreached) {
    SortedMap<String, Reason> reasons = new TreeMap<>();
    Stream.of(unreached).forEach(name -> reasons.put(name, Reason.of(Code.REFUSED)));
    return certain(node, node.startsWith("lb") ? "HAProxy" : "", "shop/web", 3, reasons);
  }

  /** Returns the consumer reports as another node receives them. */
  private static ConsumerReports sent(String question, List<ConsumerReport> uses) {
    Map<String, Payload> answers = new HashMap<>();
    uses.stream()
        .collect(Collectors.groupingBy(ConsumerReport::node))
        .forEach((node, own) ->
            answers.put(
                node,
                Payload.of(
                    ConsumerReports.answer(
                        own, DependencyQuery.parse(question.getBytes(UTF_8)).first(), false))));
    assertThat(answers.values()).allMatch(answer -> answer.size() <= 900);
    return ConsumerReports.parse(answers);
  }

  private static List<String> judged(ConsumerReport... uses) {
    return sent("[]", List.of(uses)).mergeProblems(List.of()).stream()
        .map(one -> one.severity().word() + " " + one.nodes().get(0))
        .toList();
  }

  @Test
  void reportsHowManyInstancesEachConsumerReachesAndWhy() {
    assertThat(sent("[]", List.of(use("lb1", "web1", "web2", "web3"))).mergeProblems(List.of()))
        .singleElement()
        .returns(ProblemCode.INSTANCE_UNREACHABLE, Problem::code)
        .hasToString(
            "lb1: HAProxy reaches 0 of 3 instances of shop/web: web1, web2, web3:"
                + " connection refused; make the service listen on all addresses, not only on"
                + " 127.0.0.1, and open its port in the firewall");
  }

  @Test
  void weighsWhatOneUserSeesByWhatTheOthersSee() {
    assertThat(judged(use("lb1"), use("app1"))).isEmpty();
    assertThat(judged(use("lb1", "web2"), use("lb2"))).containsExactly("warning lb1");
    assertThat(judged(use("app1", "web2"), use("lb2"))).containsExactly("note app1");
    assertThat(judged(use("lb1", "web2"))).containsExactly("warning lb1");
    assertThat(judged(use("lb1", "web2"), use("app1", "web2")))
        .containsExactly("warning app1", "warning lb1");
    assertThat(judged(use("app1", "web1", "web2", "web3"), use("lb1")))
        .containsExactly("warning app1");
    assertThat(judged(use("app1", "web1", "web2", "web3"))).containsExactly("critical app1");
    assertThat(judged(use("lb1", "web1", "web2", "web3"), use("lb2")))
        .as("its customers get errors")
        .containsExactly("critical lb1");
  }

  @Test
  void onlyNotesWhatANodeMayNotBeMeantToReach() {
    SortedMap<String, Reason> all = new TreeMap<>(Map.of("db1", Reason.other("no answer")));
    assertThat(
            judged(
                new ConsumerReport(
                    "admin1", "", "shop/db", 1, 0, all, true, false, /* omitsNodes= */ false)))
        .containsExactly("note admin1");
  }

  @Test
  void replacesTheOwnReportOfANodeOnlyIfItsResponseHasArrived() {
    ConsumerReport use = use("app1", "web2");
    Problem told = use.problem(List.of()).found(1234);
    assertThat(ConsumerReports.NONE.mergeProblems(List.of(told))).containsExactly(told);
    assertThat(sent("[]", List.of(use, use("lb2"))).mergeProblems(List.of(told)))
        .singleElement()
        .returns(true, Problem::isNote)
        .returns(1234L, Problem::since);
    assertThat(sent("[]", List.of(use("app1"))).mergeProblems(List.of(told))).isEmpty();
  }

  @Test
  void listsFailingAndRequestedServicesFirst() {
    List<ConsumerReport> many = new ArrayList<>();
    for (int i = 0; i < 500; i++) {
      many.add(certain("lb1", "HAProxy", "shop/s" + i, 3, new TreeMap<>()));
    }
    SortedMap<String, Reason> reasons = new TreeMap<>();
    for (int i = 0; i < 900; i++) {
      reasons.put("web" + i, Reason.other("no answer"));
    }
    many.add(certain("lb1", "HAProxy", "shop/web", 1000, reasons));
    ConsumerReports sent = sent("{\"first\": [\"shop/s499\"]}", many);
    assertThat(sent.truncated()).containsExactly("lb1");
    assertThat(sent.all()).extracting(ConsumerReport::service).contains("shop/web", "shop/s499");
    assertThat(sent.mergeProblems(List.of()))
        .filteredOn(one -> !one.isNote())
        .singleElement()
        .returns("HAProxy reaches 100 of 1000 instances of shop/web", Problem::text);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "load: 0.3",
        "{}",
        "{\"uses\": [[]]}",
        "{\"uses\": [[\"a/b; rm -rf /\", \"\", 1, 0, \"\", {}]]}",
        "{\"uses\": [[\"a/b\", \"\", 1, 2, \"\", {}]]}",
        "{\"uses\": [[\"a/b\", \"\", 99999999999]]}",
        "{\"uses\": [[\"a/b\", \"\", 1, 0, \"\", []]]}"
      })
  void ignoresInvalidResponses(String text) {
    assertThat(ConsumerReports.parse(Map.of("x", Payload.ofText(text))))
        .isEqualTo(ConsumerReports.NONE);
  }

  @Test
  void showsNoControlCharactersOfOtherNodes() {
    String text = "{\"uses\": [[\"a/b\", \"\\u001b[2J\", 1, 0, \"\", {\"x\\ny\": [\"n\\r\"]}]]}";
    assertThat(ConsumerReports.parse(Map.of("x", Payload.ofText(text))).mergeProblems(List.of()))
        .singleElement()
        .asString()
        .doesNotContainPattern("\\p{Cntrl}");
  }

  @Test
  void reportsAConnectionThatIsInProgressOrHasJustFailed() {
    ConsumerReport doubt =
        new ConsumerReport(
            "lb1", "", "shop/web", 3, 3, new TreeMap<>(), false, true, /* omitsNodes= */ false);
    ConsumerReports uses =
        ConsumerReports.parse(
            Map.of(
                "lb1", Payload.of(ConsumerReports.answer(List.of(doubt), Set.of(), false)),
                "lb2", Payload.of(ConsumerReports.answer(List.of(use("lb2")), Set.of(), true))));
    assertThat(uses.pending()).containsExactly("lb2");
    assertThat(uses.mergeProblems(List.of())).isEmpty();
    assertThat(uses.doubts())
        .singleElement()
        .returns(ProblemCode.CONNECTION_FAILED, Problem::code)
        .returns(List.of("lb1"), Problem::nodes)
        .returns("shop/web", Problem::about)
        .returns("a connection to shop/web has just failed", Problem::text);
  }

  @Test
  void letsNoMemberDemandMoreThanOneConnectionASecond() {
    byte[] question =
        new DependencyQuery(Set.of(), "web1", Optional.of(Duration.ofMillis(-5))).payload();
    assertThat(DependencyQuery.parse(question))
        .isEqualTo(new DependencyQuery(Set.of(), "web1", Optional.of(Duration.ofSeconds(1))));
  }

  @Test
  void hasOthersConnectAgainIfTheyContradictAFailure() {
    assertThat(sent("", List.of(use("lb1", "web2"), use("app1"))).disputed())
        .contains(new ReachabilityQuery(Map.of("web2", 60L)));
    assertThat(sent("", List.of(use("lb1", "web2"), use("app1", "web2"))).disputed()).isEmpty();
    assertThat(sent("", List.of(use("lb1"), use("app1"))).disputed()).isEmpty();
  }

  private static ConsumerReport certain(
      String node,
      String program,
      String service,
      int instances,
      SortedMap<String, Reason> unreached) {
    return new ConsumerReport(
        node,
        program,
        service,
        instances,
        instances - unreached.size(),
        unreached,
        false,
        false,
        /* omitsNodes= */ false);
  }
}
