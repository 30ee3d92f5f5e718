package io.github.serfhandler.memberlist;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.client.KeyResponse;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.testing.RecordingLog;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SerfKeyTest {
  private static final String OLD = "HvY8ubRZMgafUOWvrOadwOckVa1wN3QWAo46FVKbVN8=";
  private static final String NEW = "5K9OtfP7efFrNKe5WCQvXg==";

  private static final InetSocketAddress AGENT = InetSocketAddress.createUnresolved("agent", 7946);

  @TempDir Path folder;

  private final RecordingLog log = new RecordingLog();
  private String agentKey = OLD;
  private boolean isSilent;
  private int pings;
  private long now;
  private final SerfKey key =
      new SerfKey(
          (agent, sent) -> {
            pings++;
            if (isSilent) {
              throw new IOException("timed out");
            }
            return SerfMessage.stream(new byte[50], bytes(agentKey));
          },
          () -> now);

  private static KeyResponse answers(Map<String, Integer> keys) {
    return new KeyResponse(Map.of(), keys, 9, 5, 0);
  }

  private static byte[] bytes(String key) {
    return Base64.getDecoder().decode(key);
  }

  private Optional<String> primary() throws IOException {
    now += Duration.ofSeconds(1).toNanos();
    return key.primary(AGENT, List::of).map(Base64.getEncoder()::encodeToString);
  }

  private Path writeLegacyFile(String text) throws IOException {
    Path file = folder.resolve(".serf-handler/serf-key.json");
    Files.createDirectories(file.getParent());
    return Files.writeString(file, text);
  }

  private void migrate() {
    key.migrate(new FileStore(Clock.systemUTC(), log::add), folder, log);
  }

  @ParameterizedTest
  @ValueSource(strings = {OLD, NEW})
  void isThePrimaryKeyEvenIfMoreMembersHaveAnother(String primary) throws IOException {
    agentKey = primary;
    key.offer(SerfKey.keys(answers(Map.of(OLD, 3, NEW, 2, "no base64!", 4, "dG9vIHNob3J0", 5))));
    assertThat(primary()).contains(primary);
  }

  @Test
  void isForgottenAsSoonAsTheAgentUsesAnother() throws IOException {
    key.offer(List.of(bytes(OLD)));
    assertThat(primary()).contains(OLD);
    agentKey = NEW;
    assertThat(primary()).isEmpty();
    int before = pings;
    assertThat(primary()).isEmpty();
    assertThat(pings).as("pings under the old key").isEqualTo(before);
  }

  @Test
  void followsTheKeyringFileWithOnePingPerChange() throws IOException {
    for (String current : List.of(OLD, OLD, NEW, NEW)) {
      agentKey = current;
      now += Duration.ofSeconds(1).toNanos();
      assertThat(key.primary(AGENT, () -> List.of(bytes(current))).orElseThrow())
          .isEqualTo(bytes(current));
    }
    assertThat(pings).isEqualTo(2);
  }

  @Test
  void doesNotKeepUsingAKeyringFileThatTheAgentCannotRewrite() throws IOException {
    assertThat(key.primary(AGENT, () -> List.of(bytes(OLD)))).isPresent();
    agentKey = NEW;
    now += Duration.ofSeconds(11).toNanos();
    assertThat(key.primary(AGENT, () -> List.of(bytes(OLD)))).isEmpty();
  }

  @Test
  void isConfirmedByAPingWhileTheKeyringFileIsUnavailable() throws IOException {
    assertThat(key.primary(AGENT, () -> List.of(bytes(OLD)))).isPresent();
    assertThat(primary()).contains(OLD);
    assertThat(pings).isEqualTo(2);
    agentKey = NEW;
    assertThat(primary()).isEmpty();
  }

  @Test
  void isNotUsedButKeptWhileTheAgentIsSilent() throws IOException {
    key.offer(List.of(bytes(OLD)));
    assertThat(primary()).contains(OLD);
    isSilent = true;
    assertThatThrownBy(this::primary).isInstanceOf(IOException.class);
    assertThatThrownBy(() -> key.primary(AGENT, List::of)).isInstanceOf(IOException.class);
    isSilent = false;
    assertThat(primary()).contains(OLD);
  }

  @Test
  void isForgottenIfTheAgentNoLongerEncrypts() throws IOException {
    key.offer(List.of(bytes(OLD)));
    agentKey = "";
    assertThat(primary()).isEmpty();
  }

  @Test
  void aBurstOfMessagesSharesOnePing() throws IOException {
    key.offer(List.of(bytes(OLD)));
    for (int i = 0; i < 100; i++) {
      assertThat(key.primary(AGENT, List::of)).isPresent();
    }
    assertThat(pings).isOne();
  }

  @Test
  void movesTheFileOfAnEarlierReleaseIntoMemory() throws IOException {
    Path file = writeLegacyFile("{\"key\": \"" + OLD + "\"}");
    migrate();
    assertThat(primary()).contains(OLD);
    assertThat(file.getParent()).isEmptyDirectory();
    assertThat(key.problems()).isEmpty();
    assertThat(log.lines().toString()).contains(file.toString()).doesNotContain(OLD);
  }

  @Test
  void reportsAFileThatCannotBeDeleted() throws IOException {
    Path file = folder.resolve(".serf-handler/serf-key.json");
    // A non-empty directory makes the deletion fail even for root.
    Path obstacle = Files.createDirectories(file.resolve("obstacle"));
    migrate();
    assertThat(key.problems())
        .singleElement()
        .returns(ProblemCode.SERF_KEY_EXPOSED, Problem::code)
        .asString()
        .contains(file.toString());
    Files.delete(obstacle);
    Files.delete(file);
    assertThat(key.problems()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "{}", "[1]", "{\"key\": 5}", "{\"key\": \"secret!\"}"})
  void deletesADamagedFile(String text) throws IOException {
    Path file = writeLegacyFile(text);
    migrate();
    assertThat(primary()).isEmpty();
    assertThat(file.getParent()).isEmptyDirectory();
    assertThat(log.visibleLines().toString()).contains(file.toString()).doesNotContain("secret");
  }
}
