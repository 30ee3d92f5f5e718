package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Changes a published value as users do, with {@code config set} and {@code config edit}. */
@Timeout(600)
class ChangeConfigIT {
  private static final String CONTENT =
      "{\"account\": 70000000023456781, \"port\": 5432, \"release\": 1.10}";

  @RegisterExtension static final SerfCluster serf = SerfCluster.create();
  @RegisterExtension static final Programs programs = new Programs();

  @TempDir static Path temp;

  private static ConfigCluster cluster;
  private static List<SerfNode> nodes;
  private static Path settings;

  @BeforeAll
  static void start() throws IOException {
    Path schema =
        Files.writeString(
            temp.resolve("schema.json"), "{\"properties\": {\"port\": {\"type\": \"integer\"}}}");
    settings =
        Files.writeString(
            temp.resolve("conf.yml"), "config.rules: [{match: p/*, schema: " + schema + "}]\n");
    cluster = new ConfigCluster(serf, programs, temp, "--config=" + settings);
    nodes = cluster.start("a", "b");
  }

  private static String[] config(SerfNode node, String... words) {
    List<String> args = new ArrayList<>(List.of("config"));
    args.addAll(List.of(words));
    args.add("--rpc-addr=" + node.rpcAddr());
    args.add("--config=" + settings);
    args.add(cluster.conf(node).option());
    return args.toArray(new String[0]);
  }

  private static void publish(String key) throws IOException {
    Path file = Files.writeString(temp.resolve(key + ".json"), CONTENT);
    String[] args =
        config(nodes.get(0), "publish", "p", key, file.toString(), "--wait", Waiting.PATIENT);
    assertThat(Run.of(args).status()).isZero();
  }

  private static String shown(String key) {
    return cluster.conf(nodes.get(1)).text("p/" + key + ".json");
  }

  @Test
  @Tag("smoke")
  void setsMembersOnAllNodes() throws IOException {
    publish("set");
    Run set =
        Run.of(
            config(
                nodes.get(1),
                "set",
                "p",
                "set",
                "port=5433",
                "pool:={\"max\": 5}",
                "--wait",
                Waiting.PATIENT));
    assertThat(set.status()).as(set.toString()).isZero();
    assertThat(set.out())
        .startsWith("port: 5432 -> 5433\npool: new\npublished p/set version 2 (")
        .containsPattern("a +applied +-\nb +applied");
    assertThat(shown("set"))
        .contains("\"account\": 70000000023456781", "\"port\": 5433", "\"release\": 1.10")
        .containsPattern("\"pool\": \\{\\s+\"max\": 5\\s+}");
    programs
        .run(config(nodes.get(0), "set", "p", "set", "port:=\"high\""))
        .assertFailed("p/set was not changed: the new content is rejected: /port must be");
  }

  /** Runs {@code config edit} in a terminal, with a script as the editor. */
  private static PackagedProgram edit(String key, String script) throws IOException {
    Path editor = Files.writeString(temp.resolve(key + "-editor"), "#!/bin/sh -e\n" + script);
    Files.setPosixFilePermissions(editor, PosixFilePermissions.fromString("rwx------"));
    String[] args = config(nodes.get(0), "edit", "p", key);
    String command = String.join(" ", Programs.command(args));
    return programs.run(child -> {
      child.command("script", "-qefc", command, "/dev/null");
      child.environment().put("VISUAL", "");
      child.environment().put("EDITOR", editor + " --wait");
      child.directory(temp.toFile());
    });
  }

  @Test
  void opensTheEditorAgainWithWhatIsWrong() throws IOException {
    publish("edited");
    PackagedProgram edit =
        edit(
            "edited",
            """
            head -n 1 "$2" >> seen
            dirname "$2" > folder
            # Not the first line: it names a temporary folder, whose number may contain 5432.
            sed -i '2,$ {s/"high"/5433/; s/5432/"high"/}' "$2"
            """);
    assertThat(edit.status()).as(edit.toString()).isZero();
    assertThat(edit.out()).contains("published p/edited version 2 (");
    assertThat(temp.resolve("seen"))
        .content()
        .startsWith("// serf-handler: p/edited version 1. Save and close this file to publish it")
        .contains("\n// serf-handler: not published: /port must be");
    assertThat(Path.of(Files.readString(temp.resolve("folder")).strip())).doesNotExist();
    Waiting.until(
        "the new port",
        () ->
            assertThat(shown("edited"))
                .contains("70000000023456781", "\"port\": 5433", "\"release\": 1.10"));
    assertThat(edit("edited", "true").out()).contains("nothing was published: the content is unch");
  }

  @Test
  void keepsTheTextIfSomebodyElseIsFaster() throws IOException {
    publish("both");
    String other = String.join(" ", Programs.command(config(nodes.get(0), "set", "p", "both")));
    PackagedProgram edit = edit("both", other + " port=1\nsed -i s/5432/2/ \"$2\"\n");
    assertThat(edit.status()).as(edit.toString()).isEqualTo(1);
    assertThat(edit.out())
        .contains("nothing was published: version 2 was published while you were editing");
    Path kept = Path.of(edit.out().strip().replaceFirst("(?s).* your changes are saved in ", ""));
    assertThat(kept).content().contains("\"port\": 2");
    programs
        .run(config(nodes.get(0), "publish", "p", "both", kept.toString()))
        .assertFailed("the content is based on version 1, but version 2 has been published since");
    Files.delete(kept);
    Files.delete(Objects.requireNonNull(kept.getParent()));
  }
}
