package io.github.serfhandler.app.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.LiveFiles;
import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Opens what earlier versions have stored on their nodes. Nothing may be lost, put aside or
 * reported as damaged. Each released state has its data here, see {@code compat/make-data}.
 */
@Timeout(600)
class UpgradeIT {
  /**
   * Warnings about edited or missing files, a version whose publisher has gone and, because the
   * data was moved, about addresses and services that do not run.
   */
  private static final String EXPECTED =
      ".*(shop/(edited|broken|missing|unmanaged).json|shop/limits version 2 is not in use|etcd http|other nodes cannot reach the peer port|reaches 0 of).*";

  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  @ParameterizedTest
  @ValueSource(strings = {"first", "second", "third"})
  void readsWhatIsStoredWithoutAnAgent(String version) throws IOException {
    for (String name : List.of("n1", "s1")) {
      try (OldNode node = new OldNode(programs, temp.resolve(name), version, name)) {
        assertContains(
            node.run("config", "list", "--format=json"),
            node.beside("expected/" + name + "-list.json"));
        assertContains(
            node.run("config", "history", "shop", "db", "--format=json"),
            node.beside("expected/" + name + "-history.json"));
        if (name.equals("n1")) {
          String unused = node.run("members");
          assertFilesAreTheSame(node);
        }
        assertThat(node.putAside()).isEmpty();
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"first", "second", "third"})
  void continuesWhatTheOldAgentsDid(String version) throws IOException {
    try (OldNode signed = new OldNode(programs, temp.resolve("s1"), version, "s1");
        OldNode node = new OldNode(programs, temp.resolve("n1"), version, "n1")) {
      boolean hasTrial = Files.exists(signed.file(".serf-handler/config/shop/limits.turn"));
      PackagedProgram signedAgent = signed.startAgent();
      Files.delete(node.beside("tree/shop/t1.json"));
      Files.createFile(node.beside("may-reload"));
      Files.createFile(node.beside("may-run"));
      boolean hasPendingCommands = Files.exists(node.file(".serf-handler/pending-commands.json"));
      boolean hasReasons = Files.exists(node.file(".serf-handler/drain-reasons.json"));
      boolean hasServices = Files.exists(node.file(".serf-handler/registrations.json"));
      PackagedProgram agent = node.startAgent();

      Path content = Files.writeString(temp.resolve("gone.json"), "{\"x\": 2}");
      String key = "--signing-key=" + signed.beside("ops.key");
      String unused = signed.run("config", "publish", "shop", "gone", content.toString(), key);
      awaitText(signed.file("shop/gone.json"), "\"_version\": 3");
      if (hasTrial) { // Whoever published it has ended.
        awaitText(signed.file("shop/limits.json"), "\"x\": 1");
      }
      assertNothingWasReported(signedAgent, signed);

      awaitText(node.beside("reloaded"), "reloaded");
      Waiting.until("the deletion", () -> assertThat(node.file("shop/t1.json")).doesNotExist());
      assertThat(node.file("shop/fromEtcd.json")).exists(); // etcd does not answer.
      assertThat(node.file("shop/edited.json")).content().contains("77");
      assertThat(node.file("shop/unmanaged.json")).exists();
      assertFilesAreTheSame(node);
      assertServices(parsed(node.run("services", "--format=json")), node);
      if (hasPendingCommands) {
        awaitText(node.beside("runs.json"), "\"key\":\"db\"");
      }
      if (hasServices) {
        assertThat(node.run("checks")).containsPattern("shop/worker +drained").contains("app:9090");
      }
      if (hasReasons) {
        assertThat(node.run("checks")).contains("full:9091", "new disks", "the node");
      }
      assertNothingWasReported(agent, node);
    }
  }

  /**
   * Compares all files with those that the old agent left. The mass-loss guard keeps the instances
   * of three failed nodes.
   */
  private static void assertFilesAreTheSame(OldNode node) {
    for (Path expected :
        LiveFiles.below(node.beside("expected"), name -> !name.matches("[ns]1.*"))) {
      String name = expected.getFileName().toString();
      Path file = Files.exists(node.file(name)) ? node.file(name) : node.beside(name);
      assertThat(file).hasSameTextualContentAs(expected);
    }
  }

  /** The node may have announced more of its own services by now. */
  private static void assertServices(List<JsonValue> now, OldNode node) throws IOException {
    for (JsonValue before : parsed(Files.readString(node.beside("expected/n1-services.json")))) {
      JsonObject row = before.asObject().without("reason"); // It is for people.
      assertThat(now)
          .anySatisfy(
              each -> assertThat(each.asObject().members()).containsAllEntriesOf(row.members()));
    }
  }

  /** Compares with what the old program printed. New members may have been added. */
  private static void assertContains(String json, Path expected) throws IOException {
    List<JsonValue> now = parsed(json);
    List<JsonValue> before = parsed(Files.readString(expected));
    assertThat(now).hasSameSizeAs(before);
    for (int i = 0; i < before.size(); i++) {
      JsonObject row = now.get(i).asObject();
      before
          .get(i)
          .asObject()
          .without("reason") // It is for people.
          .members()
          .forEach((name, value) -> assertThat(row.member(name)).as(name).contains(value));
    }
  }

  private static List<JsonValue> parsed(String json) {
    return JsonValue.parse(json.getBytes(StandardCharsets.UTF_8)).asArray().elements();
  }

  private static void awaitText(Path file, String text) {
    Waiting.until(file + " with " + text, () -> assertThat(file).content().contains(text));
  }

  /** Checks that no file was put aside, and that the agent ends without other warnings. */
  private static void assertNothingWasReported(PackagedProgram agent, OldNode node) {
    assertThat(agent.terminate()).isZero();
    assertThat(agent.logged("ERROR")).isEmpty();
    assertThat(agent.logged("WARN")).allMatch(line -> line.matches(EXPECTED), EXPECTED);
    assertThat(node.putAside()).isEmpty();
  }
}
