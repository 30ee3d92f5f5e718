package io.github.serfhandler.problem.legacy;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.Reason.Code;
import io.github.serfhandler.testing.FrozenMessages;
import io.github.serfhandler.testing.FrozenMessages.Message;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Reads the sentences of released nodes as codes and fields, and writes the same bytes. */
class FrozenReasonsTest {
  private static final Reason REFUSED = Reason.of(Code.REFUSED);
  private static final Reason NOT_FOUND = Reason.of(Code.BAD_RESPONSE, "", "with the status 404");

  /** Reads the first group of each match in the responses, and checks that it is written alike. */
  private static List<Reason> read(
      String query,
      String regex,
      Function<String, Reason> reader,
      Function<Reason, String> writer) {
    List<Reason> reasons = new ArrayList<>();
    List<Message> responses =
        Arrays.stream(FrozenMessages.values())
            .flatMap(release -> release.all(query, "response").stream())
            .toList();
    for (Message frozen : responses) {
      for (String text :
          Pattern.compile(regex)
              .matcher(frozen.text())
              .results()
              .map(match -> match.group(1))
              .toList()) {
        Reason reason = reader.apply(text);
        assertThat(writer.apply(reason)).isEqualTo(text);
        reasons.add(reason);
      }
    }
    return reasons;
  }

  @Test
  void readsAndWritesWhyServicesAreOutOfRotation() {
    assertThat(
            read("services_down", ":\"([^\"]+)\"", LegacyReasons::readDown, LegacyReasons::write))
        .allMatch(reason -> reason.verbatim().isEmpty())
        .contains(
            Reason.since(Code.DRAINED, Instant.parse("2026-12-26T13:48:34Z"), "new disks"),
            Reason.since(Code.CHECK_FAILED, Instant.parse("2026-12-26T13:48:27Z"), "queue is full"),
            Reason.since(
                Code.DRAINED, Instant.parse("2026-12-30T07:57:15Z"), "by root: kernel update"),
            Reason.of(Code.SET_BY_HAND),
            Reason.of(Code.AWAITING_CHECK),
            Reason.of(Code.RETURNING));
  }

  @Test
  void readsAndWritesWhyADrainIsNotApplied() {
    assertThat(
            read("service_use", "not yet: (.*)", LegacyReasons::readDrainAck, LegacyReasons::write))
        .contains(
            Reason.of(Code.FAIL_OPEN, "shop/pair:8080", ""),
            Reason.unreachable("shop/remote", "192.0.2.22:8082", REFUSED),
            Reason.unreachable("shop/web", "127.0.0.2:8080", Reason.of(Code.CONNECTING)),
            Reason.unreachable("shop/web", "", NOT_FOUND),
            Reason.other("shop/closed:8081 is still in use"));
  }

  @Test
  void readsAndWritesWhyInstancesAreUnreachable() {
    assertThat(
            read(
                "service_uses",
                ",\\{\"([^\"]+)\"",
                LegacyReasons::readFailure,
                LegacyReasons::write))
        .containsOnly(REFUSED, REFUSED.at("192.0.2.22"), NOT_FOUND);
    assertThat(
            read(
                "service_reach",
                "\"(shop/[^\"]+)\"",
                LegacyReasons::readDoubt,
                LegacyReasons::writeDoubt))
        .contains(Reason.unreachable("shop/closed", "127.0.0.2:8081", REFUSED));
  }

  @Test
  void readsAndWritesWhyAChangeIsNotApplied() {
    String command = "the command for changes of shop/slow";
    assertThat(
            read(
                "config_status",
                "\"([^\"]*(?:waiting|failed)[^\"]*)\"",
                LegacyReasons::readPending,
                LegacyReasons::write))
        .contains(Reason.of(Code.WAITING, "", command), Reason.of(Code.WAITING, "slow", command))
        .anyMatch(reason -> reason.code() == Code.OTHER);
  }

  @Test
  void keepsTheCodeAndTheTextOfATruncatedSentence() {
    assertThat(LegacyReasons.readDown("drained since 2026-12..."))
        .isEqualTo(Reason.verbatim(Code.DRAINED, "drained since 2026-12..."));
    assertThat(LegacyReasons.readDown("set by hand in..."))
        .isEqualTo(Reason.verbatim(Code.SET_BY_HAND, "set by hand in..."));
    assertThat(LegacyReasons.readDown("drained since 2026-13-45Z").since()).isNull();
  }

  @Test
  void doesNotTakeTheOutputOfACheckForAnotherReason() {
    Reason failed = Reason.since(Code.CHECK_FAILED, Instant.EPOCH, "drained: waiting for a disk");
    assertThat(LegacyReasons.readDown(LegacyReasons.write(failed))).isEqualTo(failed);
  }

  @Test
  void readsAnIpv6AddressAndAFailureWithAColon() {
    Reason reason = Reason.unreachable("shop/web", "::1:80", Reason.other("error: no route"));
    assertThat(LegacyReasons.readDrainAck(LegacyReasons.write(reason))).isEqualTo(reason);
  }
}
