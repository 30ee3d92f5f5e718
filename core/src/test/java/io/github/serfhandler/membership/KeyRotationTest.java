package io.github.serfhandler.membership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.cluster.ProgressWait;
import io.github.serfhandler.testing.VirtualTime;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class KeyRotationTest {
  private static final String OLD_KEY = Keyring.generate().keys().get(0);

  private final FakeAgent agent = FakeAgent.start();
  private final SerfClient client =
      SerfClient.open(SerfClientOptions.builder().address(agent.address()).build());
  private final List<String> shown = new ArrayList<>();
  private final List<String> stages = new ArrayList<>();
  private final KeyRotation rotation =
      new KeyRotation(
          client,
          (stage, key) -> stages.add(stage + " " + agent.requests("remove-key").size()),
          Duration.ZERO,
          new ProgressWait(Optional.empty(), shown::add, new VirtualTime()),
          line -> {});

  @BeforeEach
  void start() {
    agent.members(
        IntStream.range(0, 150)
            .mapToObj(i -> FakeMember.named("n" + i))
            .toArray(FakeMember[]::new));
    for (String command : List.of("list-keys", "install-key", "use-key", "remove-key")) {
      agent.on(command, x -> x.reply(response(150, 150, Map.of())));
    }
  }

  @AfterEach
  void close() {
    client.close();
    agent.close();
  }

  private Map<String, Object> response(int responses, int nodes, Map<String, String> errors) {
    return Map.of(
        "Messages",
        errors,
        "Keys",
        Map.of(listedKey(), responses),
        "NumNodes",
        nodes,
        "NumResp",
        responses,
        "NumErr",
        errors.size());
  }

  private String listedKey() {
    boolean isRemoved =
        agent.requests("remove-key").stream().anyMatch(one -> OLD_KEY.equals(one.field("Key")));
    return isRemoved ? String.valueOf(agent.requests("use-key").get(0).field("Key")) : OLD_KEY;
  }

  @Test
  void checksTheMembersBeforeAndAfterItRemovesTheOldKey() throws Exception {
    rotation.run();
    assertThat(stages)
        .containsExactly("NOTHING 0", "REWRITTEN 1", "INSTALLED 1", "SWITCHED 1", "REMOVED 2");
  }

  @Test
  void changesNoKeyIfAKeyringFileIsUnwritable() {
    agent.on("remove-key", x -> x.error("failed", response(150, 150, Map.of("n7", "denied"))));
    assertThatThrownBy(rotation::run).hasMessageContainingAll("keyring file", "n7 (denied)");
    assertThat(agent.requests("install-key")).isEmpty();
    assertThat(listedKey()).isEqualTo(OLD_KEY);
  }

  @Test
  void failsIfTheOldKeyRemains() {
    Map<String, Object> unchanged = response(150, 150, Map.of());
    agent.on("list-keys", x -> x.reply(unchanged));
    assertThatThrownBy(rotation::run).hasMessageContaining("still has another key");
  }

  @Test
  void continuesWhileMoreMembersRespond() throws Exception {
    IntStream.range(120, 150)
        .forEach(count ->
            agent.once("install-key", x -> x.error("incomplete", response(count, 150, Map.of()))));
    rotation.run();
    assertThat(shown)
        .hasSize(30)
        .startsWith("trying again to install the new key: 120 of 150 responded");
  }

  @Test
  void stopsAfterFewQueriesIfAMemberStaysSilent() {
    agent.on("install-key", x -> x.error("incomplete", response(149, 150, Map.of())));
    assertThatThrownBy(rotation::run).hasMessageContaining("149 of 150 responded");
    assertThat(agent.requests("install-key")).hasSizeBetween(4, 20);
    assertThat(agent.requests("use-key")).isEmpty();
  }

  @Test
  void doesNotWaitForAMemberThatReportsAnError() {
    agent.on(
        "install-key",
        x -> x.error("failed", response(150, 150, Map.of("n7", "read-only file system"))));
    assertThatThrownBy(rotation::run).hasMessageContaining("n7 (read-only file system)");
    assertThat(agent.requests("install-key")).hasSize(3);
  }

  @Test
  void repeatsAStepThatAMemberMissedWhileItWasConsideredFailed() throws Exception {
    agent.once("install-key", x -> x.reply(response(149, 149, Map.of())));
    rotation.run();
    assertThat(agent.requests("install-key")).hasSize(2);
  }
}
