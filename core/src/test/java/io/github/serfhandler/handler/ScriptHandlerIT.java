package io.github.serfhandler.handler;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.client.EventFilter;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.UnknownEvent;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.handler.HandlerCall.Outcome;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the input of scripts and the use of their output, with a real shell. */
class ScriptHandlerIT {
  @TempDir Path folder;
  private final StubNode node = StubNode.withTags(Map.of("role", "web", "zone", "ä"));

  @Test
  void respondsToAQueryWithTheWholeOutput() throws Exception {
    Payload answer = run("echo out; echo err >&2; cat", Events.query("load", "in"));
    assertThat(answer).isEqualTo(Payload.ofText("out\nerr\nin\n"));
    assertThat(node.logged).isEmpty(); // The response is not logged, because it may be secret.
  }

  @Test
  void sendsNoResponseWithoutOutput() throws Exception {
    assertThat(run("true", Events.query("load", ""))).isEqualTo(Payload.EMPTY);
  }

  @Test
  void respondsOnlyToQueries() throws Exception {
    assertThat(run("echo hello; echo again", Events.user("deploy", ""))).isEqualTo(Payload.EMPTY);
    assertThat(node.logged).containsExactly("DEBUG echo …: hello", "DEBUG echo …: again");
  }

  @Test
  void ignoresEventsThatDoNotMatchItsFilter() throws Exception {
    ScriptHandler handler = new ScriptHandler(ScriptSpec.parse("user:deploy=x"));
    assertThat(handler.wants(Events.user("other", ""))).isFalse();
    assertThat(handler.wants(Events.query("deploy", ""))).isFalse();
    assertThat(new ScriptHandler(ScriptSpec.parse("x")).wants(new UnknownEvent("news"))).isFalse();
  }

  @Test
  void passesTheWholePayloadAndANewline() throws Exception {
    byte[] bytes = new byte[256];
    for (int i = 0; i < 256; i++) {
      bytes[i] = (byte) i;
    }
    Path file = folder.resolve("stdin");
    run("cat > " + file, new UserEvent(1, "e", Payload.of(bytes), false));
    byte[] expected = Arrays.copyOf(bytes, 257);
    expected[256] = '\n';
    assertThat(file).hasBinaryContent(expected);
    run("cat > " + file, Events.user("e", "ends with one\n"));
    assertThat(file).hasContent("ends with one\n");
    run("cat > " + file, Events.user("e", ""));
    assertThat(file).isEmptyFile();
  }

  @Test
  void setsTheEnvironment() throws Exception {
    Payload answer =
        run(
            "printf '%s|%s|%s|%s|%s' \"$SERF_EVENT\" \"$SERF_SELF_NAME\" \"$SERF_TAG_ZONE\""
                + " \"$(cat)\" \"$SERF_HANDLER_CONF_DIR\"",
            Events.query("load", "a b"));
    assertThat(answer)
        .isEqualTo(Payload.ofText("query|n1|ä|a b|" + Path.of("conf").toAbsolutePath()));
  }

  @Test
  void runsOnceForEachPartOfManyMembers() throws Exception {
    Path file = folder.resolve("runs");
    String script = "echo \"$(wc -l) ${#SERF_HANDLER_MEMBERS}\" >> " + file + "; exit 3";
    assertThatThrownBy(() -> run(script, Events.join(Events.members(1000))))
        .hasMessageContaining("exited with status 3");
    assertThat(file).content().matches("(500 [0-9]{5}\n){2}");
  }

  @Test
  void runsAProgramWithoutAShellInItsDirectory() throws Exception {
    ScriptSpec spec =
        new ScriptSpec(
            "default",
            EventFilter.all(),
            List.of("/bin/sh", "-c", "echo \"$0|$1|$(pwd)\"", "zero", "$HOME; *"),
            Optional.of(Duration.ofSeconds(5)),
            Optional.of(folder.toRealPath()),
            "mine");
    ScriptHandler handler = new ScriptHandler(spec);
    assertThat(handler.name()).isEqualTo("mine");
    assertThat(handler.timeout()).contains(Duration.ofSeconds(5));
    assertThat(handler.handle(Events.query("q", ""), node))
        .isEqualTo(Payload.ofText("zero|$HOME; *|" + folder.toRealPath() + "\n"));
  }

  @Test
  void failsWithTheStatusAndLogsTheEndOfTheOutput() {
    assertThatThrownBy(
            () -> run("echo first; echo 'no \u001b[31mspace' >&2; exit 3", Events.user("q", "")))
        .isInstanceOf(HandlerException.class)
        .hasMessage(
            "exited with status 3; see the log of serf-handler for its last lines of output");
    assertThat(node.logged)
        .singleElement()
        .asString()
        .startsWith("WARNING echo … printed: first | no ")
        .endsWith("first | no space");
    assertThatThrownBy(() -> run("cat; exit 3", Events.user("config_updated", "a password")))
        .hasMessage("exited with status 3");
    assertThatThrownBy(() -> run("echo secret; exit 3", Events.query("q", "")))
        .as("output of a failed script")
        .hasMessage("exited with status 3");
    assertThatThrownBy(() -> run("exit 1", Events.user("q", "")))
        .hasMessage("exited with status 1 and printed nothing");
    assertThatThrownBy(() -> run("kill -9 $$", Events.user("q", "")))
        .hasMessageContaining("exited with status 137");
  }

  @Test
  void explainsHowToFixAScriptThatCannotBeRun() throws IOException {
    Path plain = Files.writeString(folder.resolve("plain"), "#!/bin/sh\n");
    Files.setPosixFilePermissions(plain, PosixFilePermissions.fromString("rw-r--r--"));
    assertThatThrownBy(() -> run(folder + "/none", Events.user("e", "")))
        .hasMessageContaining("status 127")
        .hasMessageContaining("not found");
    assertThatThrownBy(() -> run(plain.toString(), Events.user("e", "")))
        .hasMessageContaining("status 126")
        .hasMessageContaining("ermission denied");
    for (String program : List.of(folder + "/none", plain.toString())) {
      ScriptSpec spec = ScriptSpec.of(EventFilter.all(), List.of(program));
      assertThatThrownBy(() -> new ScriptHandler(spec).handle(Events.user("e", ""), node))
          .isInstanceOf(HandlerException.class)
          .hasMessageContaining("cannot start " + program)
          .hasMessageContaining("check that");
    }
  }

  @Test
  void returnsTheDuration() {
    var result =
        HandlerCall.run(new ScriptHandler(ScriptSpec.parse("exit 2")), Events.user("e", ""), node);
    assertThat(result.outcome()).isEqualTo(Outcome.FAILED);
    assertThat(result.duration()).isPositive();
  }

  private Payload run(String script, SerfEvent event) throws InterruptedException {
    ScriptSpec spec = ScriptSpec.of(EventFilter.all(), ScriptSpec.shell(script));
    return Objects.requireNonNullElse(new ScriptHandler(spec).handle(event, node), Payload.EMPTY);
  }
}
