package io.github.serfhandler.handler;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.handler.HandlerCall.Outcome;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ConfigHandlerTest {
  private static final String UPDATE =
      "{\"p\":\"product1\",\"k\":\"security\",\"v\":%,\"c\":{\"pass\":\"hunter2\"}}";

  /** A node of product1 that observes product2. */
  private record FakeNode(Path confDir, List<String> lines) implements LocalNode {
    @Override
    public Self self() {
      return Self.of("n1", Map.of());
    }

    @Override
    public List<Member> members() {
      throw new AssertionError("not used in this test");
    }

    @Override
    public PassResult refreshFiles() {
      throw new AssertionError("not used in this test");
    }

    @Override
    public ProductSubscription subscription() {
      return ProductSubscription.of(List.of("product1"), List.of("product2"));
    }

    @Override
    public void log(System.Logger.Level level, String text) {
      lines.add(level + " " + text);
    }
  }

  @TempDir Path folder;

  private final ConfigHandler handler = new ConfigHandler();
  private final List<String> lines = new ArrayList<>();
  private FakeNode node;

  @BeforeEach
  void makeNode() {
    node = new FakeNode(folder, lines);
  }

  private HandlerCall call(SerfEvent event) {
    return HandlerCall.run(handler, event, node);
  }

  private HandlerCall query(String payload) {
    return call(new QueryEvent(0, 0, 1, "config_updated", Payload.ofText(payload)));
  }

  private HandlerCall event(String payload) {
    return call(new UserEvent(1, "config_updated", Payload.ofText(payload), false));
  }

  private static String answer(HandlerCall result) {
    return result.answer().isEmpty() ? "none" : result.answer().text();
  }

  private Path file() {
    return folder.resolve("product1/security.json");
  }

  @Test
  void hasMoreTimeThanOtherHandlers() {
    // A busy machine would lose updates with a short handlers.timeout.
    assertThat(new ConfigHandler().timeout()).contains(Duration.ofMinutes(5));
  }

  @Test
  void appliesAnEventWithoutAResponse() {
    HandlerCall result = event(UPDATE.replace("%", "12") + "\n");
    assertThat(result.outcome()).isEqualTo(Outcome.HANDLED);
    assertThat(result.answer()).isEqualTo(Payload.EMPTY);
    assertThat(file()).hasContent("{\n    \"_version\": 12,\n    \"pass\": \"hunter2\"\n}\n");
    assertThat(lines).containsExactly("INFO ConfigHandler: product1/security version 12 applied");
  }

  @Test
  void respondsOkForNewAndForKnownVersions() {
    assertThat(answer(query(UPDATE.replace("%", "12")))).isEqualTo("ok");
    assertThat(answer(query(UPDATE.replace("%", "12")))).isEqualTo("ok");
    assertThat(answer(query(UPDATE.replace("%", "\"11\"")))).isEqualTo("ok");
    assertThat(file()).content().contains("\"_version\": 12");
    assertThat(lines)
        .containsExactly(
            "INFO ConfigHandler: product1/security version 12 applied",
            "DEBUG ConfigHandler: product1/security version 12 ignored, the stored version is 12",
            "DEBUG ConfigHandler: product1/security version 11 ignored, the stored version is 12");
    assertThat(handler.rejected()).isZero();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "{\"p\":\"product2\",\"k\":\"security\",\"v\":1,\"c\":{}}",
        "{\"p\":\"product3\",\"k\":\"../x\",\"v\":-1,\"c\":0}",
      })
  void doesNotRespondForOtherProducts(String payload) {
    HandlerCall result = query(payload);
    assertThat(result.outcome()).isEqualTo(Outcome.HANDLED);
    assertThat(result.answer()).isEqualTo(Payload.EMPTY);
    assertThat(lines)
        .singleElement()
        .asString()
        .startsWith("DEBUG ConfigHandler: ignoring a message for the unrelated product");
    assertThat(folder).isEmptyDirectory();
    assertThat(handler.rejected()).isZero();
  }

  @Test
  void respondsToLogsAndCountsRejectedUpdates() {
    assertThat(answer(query(UPDATE.replace("%", "-1")))).startsWith("error: v ");
    assertThat(event("hunter2").outcome()).isEqualTo(Outcome.HANDLED);
    assertThat(answer(query(""))).startsWith("error: not JSON: line 1");
    assertThat(lines)
        .allMatch(line -> line.startsWith("WARNING ConfigHandler: config_updated rejected: "))
        .noneMatch(line -> line.contains("hunter2"))
        .satisfiesExactly(
            version -> assertThat(version).contains(": v ", "9007199254740991"),
            word -> assertThat(word).contains("line 1, column 1"),
            empty -> assertThat(empty).contains("line 1, column 1"));
    assertThat(handler.rejected()).isEqualTo(3);
    assertThat(folder).isEmptyDirectory();
  }

  @Test
  void limitsTheLengthOfItsResponse() {
    for (String letter : List.of("x", "\\u0001", "\uD83D\uDE00", "\\n")) {
      String name = "a" + letter.repeat(2000);
      String answer = answer(query(UPDATE.replace("%", "1").replace("security", name)));
      assertThat(answer)
          .startsWith("error: key ")
          .hasLineCount(1)
          .matches("[ -~…\uD83D\uDE00]*")
          .doesNotContain("\uFFFD");
      assertThat(answer.getBytes(StandardCharsets.UTF_8)).hasSizeLessThan(800);
    }
  }

  @Test
  void reportsTwoContentsWithTheSameVersion() {
    query(UPDATE.replace("%", "1"));
    assertThat(answer(query(UPDATE.replace("%", "1").replace("hunter2", "hunter3"))))
        .startsWith("ok\n");
    assertThat(lines)
        .filteredOn(line -> line.startsWith("WARNING"))
        .singleElement()
        .asString()
        .contains("product1/security version 1 exists with two different contents");
    assertThat(lines).noneMatch(line -> line.contains("hunter"));
  }

  @Test
  void failsWithOneLineIfItCannotWrite() throws IOException {
    Files.writeString(folder.resolve("product1"), "in the way");
    HandlerCall result = query(UPDATE.replace("%", "1"));
    assertThat(result.outcome()).isEqualTo(Outcome.FAILED);
    assertThat(answer(result)).startsWith("error: cannot write " + file() + ": ");
    assertThat(result.failure())
        .hasValueSatisfying(failure ->
            assertThat(failure)
                .isInstanceOf(HandlerException.class)
                .hasMessageStartingWith("cannot write " + file() + ": ")
                .hasMessageContaining("ot a directory"));
    assertThat(handler.rejected()).isZero();
  }

  @Test
  void failsIfItCannotLock() throws IOException {
    Files.writeString(folder.resolve(".serf-handler"), "in the way");
    HandlerCall result = event(UPDATE.replace("%", "1"));
    assertThat(result.outcome()).isEqualTo(Outcome.FAILED);
    assertThat(result.failure()).containsInstanceOf(HandlerException.class);
    assertThat(file()).doesNotExist();
  }

  @Test
  void rejectsPathsOutsideOfTheDirectory() throws IOException {
    Path outside = Files.createDirectory(folder.resolve("outside"));
    Files.createSymbolicLink(folder.resolve("product1"), outside);
    assertThat(answer(query(UPDATE.replace("%", "1"))))
        .startsWith("error: product1 is a symbolic link");
    assertThat(outside).isEmptyDirectory();
    assertThat(handler.rejected()).isEqualTo(1);
  }

  @Test
  void doesNotHandleOtherEvents() {
    assertThat(call(new UserEvent(1, "deploy", Payload.EMPTY, false)).outcome())
        .isEqualTo(Outcome.NOT_HANDLED);
    assertThat(lines).isEmpty();
  }

  @Test
  void readsAndWritesJsonForHandlers() {
    SerfHandler echo =
        new SerfHandler() {
          {
            onQuery("echo", query -> payload(json(query.payload()).required("a")));
          }
        };
    Payload good = Payload.ofText("{\"a\": [1, \"é\"]}\n");
    HandlerCall result = HandlerCall.run(echo, new QueryEvent(0, 0, 1, "echo", good), node);
    assertThat(answer(result)).isEqualTo("[1,\"é\"]");
    Payload bad = Payload.ofText("{\"a\": hunter2}");
    assertThat(HandlerCall.run(echo, new QueryEvent(0, 0, 1, "echo", bad), node).failure())
        .hasValueSatisfying(failure ->
            assertThat(failure)
                .isInstanceOf(HandlerException.class)
                .hasMessageStartingWith("the payload is not JSON: line 1, column 7: ")
                .hasMessageNotContaining("hunter2"));
  }
}
