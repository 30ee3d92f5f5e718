package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs a catalogue of roles from one source file, with and without the daemon. */
@Timeout(600)
class OneFileHandlerIT {
  private static final String CATALOGUE =
      """
      import io.github.serfhandler.catalog.View;
      import io.github.serfhandler.client.Payload;
      import io.github.serfhandler.handler.*;
      import java.nio.file.*;

      @Role("web")
      class Web extends BalancedConsumerHandler {
        Web() {
          onEvent("deploy", event -> Notes.add(node(), "deployed " + event.payload().text()));
          onQuery("edition", query -> Payload.ofText(EDITION));
        }

        @Override protected void servicesChanged(View view) throws Exception {
          Notes.add(node(), view.instances("shop", "db").size() + " databases");
        }
      }

      @Role("mysql")
      class Mysql extends SerfHandler {
        Mysql() { onEvent("backup", event -> Notes.add(node(), "backed up")); }
      }

      @Role("default")
      class Audit extends ConfigHandler {
        @Override protected void configChanged(ConfigChange change) throws Exception {
          Notes.add(node(), "got " + change.product() + "/" + change.key());
        }
      }

      class Notes {
        static void add(LocalNode node, String text) throws Exception {
          Path file = Files.createDirectories(node.confDir()).resolve("notes");
          Files.writeString(file, text + "\\n", StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        }
      }
      """;

  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  @CanIgnoreReturnValue
  private Path write(String edition) throws IOException {
    Path directory = Files.createDirectories(temp.resolve("handlers"));
    return Files.writeString(
        directory.resolve("Roles.java"), CATALOGUE.replace("EDITION", edition));
  }

  private String[] command(String name, String node, String... more) {
    return Stream.concat(
            Stream.of(
                name,
                "--config=/dev/null",
                "--conf-dir=" + temp.resolve(node),
                "--handlers-dir=" + temp.resolve("handlers")),
            Stream.of(more))
        .toArray(String[]::new);
  }

  private SerfOptions options(String name, String role) {
    return SerfOptions.named(name)
        .withProfile("local")
        .withTag("products", "shop")
        .withTag("role", role);
  }

  private PackagedProgram startDaemon(SerfNode node) {
    PackagedProgram daemon =
        programs.start(command("agent", node.name(), "--rpc-addr=" + node.rpcAddr()));
    daemon.awaitEvents(node);
    return daemon;
  }

  private SerfNode start(SerfOptions options, String name, boolean hasDaemon) throws IOException {
    if (hasDaemon) {
      SerfNode node = serf.start(options);
      var unused = startDaemon(node);
      return node;
    }
    Path address = temp.resolve(name + ".rpc");
    String arguments =
        String.join(" ", command("event", name, "--rpc-addr=$(cat " + address + ")"));
    SerfNode node =
        serf.start(options.withEventHandler("*=" + temp + "/serf-handler " + arguments));
    Files.writeString(address, node.rpcAddr());
    return node;
  }

  private void awaitNotes(String node, String... notes) {
    Waiting.until(
        "the notes of " + node,
        () -> assertThat(temp.resolve(node + "/notes")).content().contains(notes));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void eachNodeRunsTheHandlersOfItsRole(boolean hasDaemon) throws IOException {
    write("\"first\"");
    Programs.writeLauncher(temp);
    SerfNode web = start(options("web1", "web"), "web1", hasDaemon);
    start(options("db1", "mysql").withTag("svc", "shop/db:3306"), "db1", hasDaemon).join(web);
    start(options("other", "none"), "other", hasDaemon).join(web);
    awaitNotes("web1", "1 databases");

    var unused = web.cli(List.of("event", "deploy", "1.4.2"));
    unused = web.cli(List.of("event", "backup"));
    String update = "{\"p\": \"shop\", \"k\": \"db\", \"v\": 1, \"c\": {}}";
    unused = web.cli(List.of("event", "config_updated", update));

    awaitNotes("web1", "deployed 1.4.2", "got shop/db");
    awaitNotes("db1", "backed up", "got shop/db");
    awaitNotes("other", "got shop/db");
    assertThat(temp.resolve("web1/notes")).content().doesNotContain("backed up");
    assertThat(temp.resolve("other/notes")).hasContent("got shop/db");
    Waiting.until(
        "the file of the built-in handler",
        () -> assertThat(temp.resolve("other/services.json")).content().contains("db1"));
  }

  @Test
  void aReloadKeepsThePreviousHandlersUntilTheFileCompiles() throws IOException {
    write("\"first\"");
    SerfNode web = serf.start(options("web1", "web"));
    PackagedProgram daemon = startDaemon(web);
    awaitNotes("web1", "0 databases");

    String error = write("misspelt") + ":10: cannot find symbol";
    PackagedProgram check = programs.run(command("agent", "web1", "--check"));
    assertThat(check.status()).isEqualTo(2);
    assertThat(check.err()).contains(error, "misspelt");
    var unused = daemon.signal("HUP").awaitErr(error);
    assertThat(web.cli(List.of("query", "edition"))).contains("first");

    assertThat(daemon.terminate()).isZero();
    daemon = startDaemon(web);
    awaitNotes("web1", "0 databases\n0 databases");
    assertThat(web.cli(List.of("query", "edition"))).contains("first");
    String rpc = "--rpc-addr=" + web.rpcAddr();
    assertThat(programs.run(command("doctor", "web1", rpc)).out()).contains("handlers: " + error);
    String conf = "--conf-dir=" + temp.resolve("web1");
    Waiting.until(
        "the warning",
        () -> assertThat(programs.run("status", rpc, conf).out()).contains("are not in effect"));
    assertThat(daemon.awaitErr("no node has the role mysql").err()).doesNotContain("role web");

    write("\"second\"");
    unused = daemon.signal("HUP");
    awaitNotes("web1", "0 databases\n0 databases\n0 databases");
    assertThat(web.cli(List.of("query", "edition"))).contains("second");
  }

  private String ask(Path tmp) {
    Map<String, String> event =
        Map.of(
            "SERF_SELF_NAME", "web1",
            "SERF_EVENT", "query",
            "SERF_QUERY_NAME", "edition",
            "SERF_TAG_ROLE", "web");
    return programs
        .run(
            child -> {
              child.environment().putAll(event);
              child.command().add(1, "-Djava.io.tmpdir=" + tmp);
            },
            command("event", "web1", "--rpc-addr=127.0.0.1:1"))
        .out();
  }

  @Test
  void compilesEachContentOnceAndTrustsNoResultThatOthersCanReplace() throws IOException {
    write("\"first\"");
    Path state = Files.createDirectories(temp.resolve("web1/.serf-handler"));
    Path compiled = state.resolve("compiled-handlers");
    Path tmp = Files.createDirectory(temp.resolve("tmp"));

    assertThat(ask(tmp)).isEqualTo("first");
    Object file = Files.getAttribute(compiled, "unix:ino");
    assertThat(ask(tmp)).isEqualTo("first");
    assertThat(Files.getAttribute(compiled, "unix:ino")).isEqualTo(file);

    write("\"second\"");
    assertThat(ask(tmp)).isEqualTo("second");
    write("misspelt");
    assertThat(ask(tmp)).as("the previous handlers").isEqualTo("second");
    write("\"second\"");
    Files.writeString(compiled, "damaged");
    assertThat(ask(tmp)).isEqualTo("second");
    assertThat(tmp).isEmptyDirectory();

    Files.setPosixFilePermissions(state, PosixFilePermissions.fromString("rwxrwxrwx"));
    assertThat(ask(tmp)).isEqualTo("second");
    assertThat(tmp).isDirectoryContaining("glob:**/serf-handler-compiled-*");
  }

  @Test
  void checkNamesAHandlerWithoutARole() throws IOException {
    Files.writeString(
        write("\"first\""),
        "public class Roles extends io.github.serfhandler.handler.SerfHandler {}");
    Files.createDirectories(temp.resolve("web1/.serf-handler"));

    assertThat(programs.run(command("agent", "web1", "--check")).err())
        .contains("the handler Roles never runs", "@Role");
  }

  @Test
  void checkNamesFilesThatAreNotRead() throws IOException {
    Path source = write("\"first\"");
    Path jar = Files.createFile(source.resolveSibling("library.jar"));
    Path nested = Files.createDirectory(source.resolveSibling("example"));
    Files.createFile(nested.resolve("Other.java"));

    assertThat(programs.run(command("agent", "web1", "--check", "--handlers=" + nested)).err())
        .contains(jar + " is ignored", nested + " is ignored", "has only source files");
  }

  @ParameterizedTest
  @CsvSource({
    "query version, serf query NAME",
    "event deploy 1.4.2, serf event NAME",
    "kv get shop/db, serf-handler config list",
    "catalog services, serf-handler services",
    "reload, systemctl reload serf-handler",
    "config del shop db, serf-handler config delete"
  })
  void aCommandOfSerfOrConsulNamesTheRightOne(String typed, String advice) {
    PackagedProgram program = programs.run(typed.split(" ", -1));

    assertThat(program.status()).isEqualTo(2);
    assertThat(program.err()).contains(advice);
  }

  @Test
  void aRuntimeWithoutACompilerIsNamed() throws IOException {
    write("\"first\"");

    PackagedProgram check =
        programs.run(
            child -> child.command().add(1, "--limit-modules=java.se,jdk.unsupported,jdk.net"),
            command("agent", "web1", "--check"));

    assertThat(check.status()).isEqualTo(2);
    assertThat(check.err()).contains("has no compiler", "handlers.jars");
  }
}
