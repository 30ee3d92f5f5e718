package io.github.serfhandler.handler;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.catalog.Fixtures;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.MemberEvent;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.render.EnvRenderer;
import io.github.serfhandler.render.JsonRenderer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BalancedConsumerHandlerIT {
  private static final MemberEvent JOIN = new MemberEvent(MemberEvent.Type.JOIN, List.of());
  private static final View ONE = StubNode.view(Fixtures.instance("a", "10.0.0.1", 80));
  private static final View TWO =
      StubNode.view(Fixtures.instance("a", "10.0.0.1", 80), Fixtures.instance("b", "10.0.0.2", 80));

  @TempDir Path temp;

  private StubNode node = new StubNode("web");
  private Path file = Path.of("unset");
  private Path reloads = Path.of("unset");
  private BalancedConsumerHandler handler = new BalancedConsumerHandler();

  @BeforeEach
  void keepOneFile() {
    node = new StubNode("web", temp);
    file = temp.resolve("services.env");
    reloads = temp.resolve("reloads");
    handler = newHandler();
  }

  /**
   * Creates a fresh handler, as each process forked by Serf does. The check rejects files that
   * contain 10.0.0.2.
   */
  private BalancedConsumerHandler newHandler() {
    Duration timeout = Duration.ofSeconds(30);
    return new BalancedConsumerHandler(
        FileSpec.of(file, new EnvRenderer())
            .check(
                Program.of(List.of("sh", "-c", "! grep -q 10.0.0.2 \"$1\"", "sh", "{}"), timeout))
            .reload(
                Program.of(
                    List.of(
                        "sh",
                        "-c",
                        "test ! -e \"$1.no\" && echo reloaded >> \"$1\"",
                        "sh",
                        reloads.toString()),
                    timeout))
            .build(),
        FileSpec.of(temp.resolve("plain.json"), new JsonRenderer()).build());
  }

  private void event(View view) throws Exception {
    node.passes(StubNode.pass(view, List.of(), List.of()));
    assertThat(handler.handle(JOIN, node)).isNull();
  }

  private List<String> reloads() throws IOException {
    return Files.exists(reloads) ? Files.readAllLines(reloads) : List.of();
  }

  @Test
  void updatesItsFilesAndReloadsOncePerChange() throws Exception {
    event(ONE);
    assertThat(file).content().contains("10.0.0.1:80");
    assertThat(temp.resolve("plain.json")).content().contains("10.0.0.1");
    assertThat(reloads()).hasSize(1);
    event(ONE);
    handler = newHandler();
    event(ONE);
    assertThat(reloads()).hasSize(1);
  }

  @Test
  void keepsTheOldFileIfTheCheckFailsAndLogsTheReason() throws Exception {
    event(ONE);
    assertThatThrownBy(() -> event(TWO))
        .isInstanceOf(HandlerException.class)
        .hasMessageContaining(
            "the check command rejected "
                + file
                + ", the old file is kept: sh -c '...' exited with status 1");
    assertThat(file).content().contains("10.0.0.1:80").doesNotContain("10.0.0.2");
    assertThat(temp.resolve("plain.json")).content().contains("10.0.0.2");
    assertThat(reloads()).hasSize(1);
  }

  @Test
  void retriesAFailedReloadInTheNextProcess() throws Exception {
    Path no = Files.createFile(temp.resolve("reloads.no"));
    assertThatThrownBy(() -> event(ONE))
        .isInstanceOf(HandlerException.class)
        .hasMessageContaining(
            "the reload command for services.env failed: sh -c 'test ...' exited with status 1");
    assertThat(file).content().contains("10.0.0.1:80");
    Files.delete(no);
    handler = newHandler();
    event(ONE);
    assertThat(reloads()).hasSize(1);
    event(ONE);
    assertThat(reloads()).hasSize(1);
  }

  @Test
  @SuppressWarnings("deprecation")
  void makesAReloadThatTheFirstFormatLeftPending() throws Exception {
    Path marker = temp.resolve(".serf-handler").resolve("reload-BalancedConsumerHandler");
    Files.createDirectories(marker.getParent());
    Files.createFile(marker);
    List<View> reloaded = new ArrayList<>();
    handler = new BalancedConsumerHandler(reloaded::add);
    event(ONE);
    event(ONE);
    assertThat(reloaded).containsExactly(ONE);
  }

  @Test
  void rejectsTwoFilesWithOnePath() {
    FileSpec spec = FileSpec.of(file, new EnvRenderer()).build();
    assertThatThrownBy(() -> new BalancedConsumerHandler(spec, spec))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining(file.toString());
  }
}
