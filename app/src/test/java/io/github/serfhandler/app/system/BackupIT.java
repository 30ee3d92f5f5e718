package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.FakeProductNodes;
import io.github.serfhandler.testkit.SerfCluster;
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Base64;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests export and import as processes: pipes, write errors, memory, and the documented backup. */
@Timeout(600)
class BackupIT {
  private static final int MIB = 1 << 20;

  @RegisterExtension static final SerfCluster serf = SerfCluster.create();
  @RegisterExtension static final Programs daemons = new Programs();
  @TempDir static Path shared;

  private static BackupNode node;

  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  /** The key is larger than the buffer of a pipe. */
  @BeforeAll
  static void startNodeWithOneKey() throws IOException {
    node = new BackupNode(serf, daemons, shared, "a", "");
    Path file =
        Files.writeString(shared.resolve("one.json"), "[" + entry("one", text(MIB / 8)) + "]");
    node.config("import", file.toString()).assertDone();
  }

  @BeforeEach
  void writeLauncher() throws IOException {
    Programs.writeLauncher(temp);
  }

  private static String entry(String key, String content) {
    return "{\"product\":\"p\",\"key\":\"%s\",\"version\":3,\"content\":%s}"
        .formatted(key, content);
  }

  private static String text(int length) {
    return "{\"a\":\"" + "x".repeat(length) + "\"}";
  }

  private PackagedProgram shell(String script) {
    return programs.shell(
        child -> {
          node.select(child.directory(temp.toFile()));
          child.environment().merge("PATH", temp.toString(), (old, own) -> own + ":" + old);
        },
        script);
  }

  private PackagedProgram done(String script) {
    PackagedProgram program = shell(script);
    assertThat(program.status()).as(program.err()).isZero();
    return program;
  }

  @Test
  void theDocumentedCommandKeepsThePreviousBackupIfItFails() throws IOException {
    String page = Files.readString(Path.of("../docs/how-to/back-up-and-restore.md"));
    String command = MarkdownBlocks.of(page, "sh").get(0);
    String help =
        Files.readString(
            Path.of("src/main/resources/io/github/serfhandler/app/help/config-export.txt"));
    assertThat(help).contains(command.lines().toList());
    Path backup = temp.resolve("config.json");

    done(command);
    String previous = Files.readString(backup);
    assertThat(previous).isEqualTo(node.config("export").out());
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(backup)))
        .isEqualTo("rw-------");

    for (String fault : List.of("ulimit -f 64", "export SERF_HANDLER_CONFIG=/dev/null")) {
      PackagedProgram failed = shell("set +e; " + fault + "\n" + command);
      assertThat(failed.status()).as(fault).isEqualTo(1);
      assertThat(failed.err()).containsAnyOf("cannot write", "nothing was exported");
      assertThat(Files.readString(backup).equals(previous)).as(fault).isTrue();
    }
  }

  @Test
  void theDocumentedCommandsReturnARunningClusterToTheBackup() throws IOException {
    String page = Files.readString(Path.of("../docs/how-to/back-up-and-restore.md"));
    List<String> commands = MarkdownBlocks.of(page, "sh");
    String contents = "serf-handler config export | jq 'map(del(.version))'";
    node.config("set p changed a=old").assertDone();
    node.config("set p deleted a=old").assertDone();
    String before = done(contents).out();
    done(commands.get(0));
    node.config("set p changed a=new").assertDone();
    node.config("delete p deleted").assertDone();
    node.config("set p added a=new").assertDone();

    done(commands.get(commands.size() - 1));

    assertThat(done(contents).out()).isEqualTo(before);
  }

  @Test
  void exportFailsOnAFullDiskAndOnAClosedPipe() {
    shell("serf-handler config export >/dev/full").assertFailed("the export is incomplete");
    assertThat(done("set +e; (serf-handler config export; echo status $? >&2) | true").err())
        .contains("the export is incomplete", "status 1");
  }

  /** The heap is 64 MiB. Repeated entries are read like others, but are published only once. */
  @Test
  @Tag("long")
  void importsAFileThatIsLargerThanTheHeapButRefusesItFromAPipe() throws IOException {
    try (Writer out = Files.newBufferedWriter(temp.resolve("big.json"))) {
      out.write("[\n");
      for (int i = 0; i < 8 * 64; i++) {
        out.write(entry("one", text(MIB / 8)) + ",\n");
      }
      out.write(entry("last", "{}") + "\n]\n");
    }
    assertThat(done("serf-handler config import big.json").out()).contains(" p/last version 3");
    useDefaultHeap();
    shell("cat big.json | serf-handler config import")
        .assertFailed("more than 64 MiB; save it to a regular file");
  }

  @Test
  void importsTheMostExpensiveValuesFromAFullPipeWithTheDefaultHeap() throws Exception {
    String deep = "[".repeat(62) + "]".repeat(62);
    String entries = entry("tiny", array("{\"\":0}")) + "," + entry("deep", array(deep));
    Files.writeString(temp.resolve("big.json"), "[" + entries + "\n".repeat(62 * MIB) + "]");
    useDefaultHeap();
    try (FakeProductNodes cluster = new FakeProductNodes().servingPeers().holds("node1", 1)) {
      String command =
          "serf-handler config import --conf-dir=conf --products=p " + cluster.option();
      PackagedProgram program = shell("cat big.json | " + command);
      assertThat(program.awaitStatus()).as(program::err).isZero();
      assertThat(program.out())
          .contains("published p/tiny version 3", "published p/deep version 3");
    }
  }

  /** Returns a content of almost 1 MiB. */
  private static String array(String element) {
    int count = (MIB - 100) / (element.length() + 1);
    return "{\"a\":[" + String.join(",", Collections.nCopies(count, element)) + "]}";
  }

  /** Uses the heap that the launcher gives to commands. */
  private void useDefaultHeap() throws IOException {
    assertThat(Path.of("../serf-handler")).content().contains("${heap:-256m}");
    Path launcher = temp.resolve("serf-handler");
    Files.writeString(launcher, Files.readString(launcher).replace("-Xmx64m", "-Xmx256m"));
  }

  @Test
  void consulClientsReadTheImportedBytesAndASecondImportChangesNothing() throws IOException {
    byte[] largest = new byte[512 * 1024];
    new Random(1).nextBytes(largest);
    String encoded = Base64.getEncoder().encodeToString(largest);
    Path file =
        Files.writeString(
            temp.resolve("kv.json"),
            """
            [
            \t{"key": "mail/", "flags": 0, "value": ""},
            \t{"key": "mail/blob", "flags": 18446744073709551615, "value": "%s"}
            ]
            """
                .formatted(encoded));

    done("cat kv.json | serf-handler config import --wait " + Waiting.PATIENT);

    String expected =
        "[{\"Key\":\"mail/\",\"Value\":null,\"Flags\":0},{\"Key\":\"mail/blob\",\"Value\":\"%s\",\"Flags\":18446744073709551615}]"
            .formatted(encoded);
    Waiting.until("the pairs", () -> assertThat(node.pairs("mail/").equals(expected)).isTrue());
    assertThat(node.config("import --force", file.toString()).assertDone().out().lines())
        .hasSize(2)
        .allMatch(line -> line.startsWith("unchanged mail/"));
  }
}
