package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.github.serfhandler.app.OtherUser;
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
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Runs commands as users who cannot read the RPC key. */
@Timeout(600)
class OrdinaryUserIT {
  private static final int ROOT = 0;
  private static final int SERVICE = 54_321;
  private static final int USER = 54_322;
  private static final int ALLOWED = 54_323;
  private static final String KEY = "the-key-of-the-rpc";
  private static final String SUDO = "; run the command with sudo";
  private static final String NOT_RUNNING =
      "is not running; start it, or run the command with sudo";

  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();

  @TempDir private Path temp;

  @BeforeEach
  void needsRoot() throws IOException {
    assumeTrue(Files.getAttribute(temp, "unix:uid").equals(0), "run as root");
    Files.setPosixFilePermissions(temp, PosixFilePermissions.fromString("rwxr-xr-x"));
    writeSecret("rpc.key", KEY);
  }

  private void writeSecret(String name, String text) throws IOException {
    Path file = Files.writeString(temp.resolve(name), text);
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r-----"));
    Files.setAttribute(file, "unix:gid", SERVICE);
  }

  private void as(int user, ProcessBuilder builder) {
    OtherUser.become(user, builder);
    builder.directory(temp.toFile());
  }

  private static SerfOptions options(String name) {
    return SerfOptions.named(name).withTag("products", "shop").withAuthKey(KEY);
  }

  private void configure(SerfNode node, String more) throws IOException {
    Path conf = Files.createDirectory(temp.resolve(node.name()));
    Files.setAttribute(conf, "unix:uid", SERVICE);
    Files.writeString(
        temp.resolve(node.name() + ".yml"),
        "conf_dir: %s\napi.socket: %s/api.sock\nrpc.addr: %s\nrpc.auth_file: %s/rpc.key\n%s"
            .formatted(conf, conf, node.rpcAddr(), temp, more));
  }

  private PackagedProgram startDaemon(String node) {
    return programs
        .start(builder -> as(SERVICE, builder), "agent", "--config=" + node + ".yml")
        .awaitErr("HTTP API listening at");
  }

  /** Starts a command on the node {@code a}. */
  private PackagedProgram start(int user, String line) {
    List<String> args = new ArrayList<>(List.of(line.split(" ", -1)));
    args.add("--config=" + temp.resolve("a.yml"));
    return programs.start(builder -> as(user, builder), args.toArray(String[]::new));
  }

  private PackagedProgram run(int user, String line) {
    PackagedProgram program = start(user, line);
    int unused = program.status();
    return program;
  }

  /** Returns the status and output of a command, without the durations. */
  private String result(int user, String line) {
    PackagedProgram program = run(user, line);
    return (program.status() + "\n" + program.out() + program.err())
        .replaceAll("\\d+ (s|min)\\b", "TIME");
  }

  @Test
  void seesWhatRootSees() throws IOException {
    List<SerfNode> nodes = serf.startJoined(List.of(options("a"), options("b")));
    configure(nodes.get(0), "services: [shop/worker]\n");
    configure(nodes.get(1), "services: [shop/worker]\n");
    startDaemon("a");
    startDaemon("b");
    PackagedProgram healthy = run(USER, "status --wait " + Waiting.PATIENT);
    assertThat(healthy.out()).as(healthy.toString()).contains("all is well", "runs on 2 nodes");
    assertThat(healthy.errWithoutProgress()).isEmpty();

    PackagedProgram drain =
        programs.run(
            builder -> builder.environment().put("SUDO_USER", "alice"),
            "drain",
            "--config=" + temp.resolve("b.yml"));
    assertThat(drain.status()).as(drain.toString()).isZero();
    // Only a query to the other node reveals the reason.
    Waiting.until("the drain", () -> assertThat(result(USER, "services")).contains("by alice"));
    for (String line :
        List.of(
            "status",
            "status --format=json",
            "services",
            "services --format=json",
            "nodes",
            "nodes --format=json",
            "why worker",
            "why worker b --format=json")) {
      assertThat(result(USER, line)).as(line).isEqualTo(result(ROOT, line));
    }

    PackagedProgram watch = start(USER, "status --watch");
    Waiting.until("the status", () -> assertThat(watch.out()).isNotEmpty());
    assertThat(watch.out()).doesNotContain("sudo");
    assertThat(watch.terminate()).isZero();
  }

  @Test
  void isToldToUseSudoIfTheDaemonDoesNotRelay() throws IOException {
    writeSecret("token", "the-token-of-the-http-api");
    configure(
        serf.startJoined(List.of(options("a"))).get(0),
        "api.token_file: %s/token\napi.allow: ['%d']\n".formatted(temp, ALLOWED));
    for (String line : List.of("status", "services", "nodes", "why web")) {
      run(USER, line).assertFailed("rpc.key", NOT_RUNNING);
    }
    PackagedProgram json = run(USER, "status --format=json");
    assertThat(json.status()).isEqualTo(1);
    assertThat(json.out()).contains(NOT_RUNNING).doesNotContain("invalid");

    startDaemon("a");
    assertThat(result(ALLOWED, "nodes")).startsWith("0\n").contains("alive");
    run(USER, "nodes").assertFailed("serves only the users in api.allow" + SUDO);
    run(USER, "status --wait").assertFailed("serves only the users in api.allow" + SUDO);
    run(ALLOWED, "nodes --rpc-addr=127.0.0.1:1").assertFailed("does not use the Serf agent");

    Files.setAttribute(temp.resolve("a/api.sock"), "unix:uid", USER);
    run(ALLOWED, "nodes").assertFailed("belongs to neither root nor the daemon's user" + SUDO);
  }

  @Test
  void theManualsNagiosCheckReportsEachSeverity() throws IOException {
    String page = Files.readString(Path.of("../docs/how-to/monitor-with-nagios.md"));
    Files.writeString(temp.resolve("check"), page.split("```(sh\n)?", -1)[1]);
    OtherUser.writeLauncher(temp);
    for (SerfNode node : serf.startJoined(List.of(options("a"), options("b")))) {
      configure(
          node,
          """
          services:
            - name: shop/worker
              checks: [{run: [test, -e, "%s"], warning: fails, interval: 1s}]
          """
              .formatted(Files.createFile(temp.resolve(node.name() + ".healthy"))));
    }
    awaitNagios("3 serf-handler: the daemon at ");

    startDaemon("a");
    startDaemon("b");
    awaitNagios("0 all is well");
    Files.delete(temp.resolve("b.healthy"));
    awaitNagios("1 warning ");
    Files.delete(temp.resolve("a.healthy"));
    awaitNagios("2 critical ");
  }

  /** Waits until the check's exit status and output begin with a text. */
  private void awaitNagios(String expected) {
    Waiting.until(
        "the result " + expected,
        () -> {
          PackagedProgram check =
              programs.shell(
                  builder -> as(USER, builder.command(new ArrayList<>(builder.command()))),
                  "PATH=$PWD:$PATH SERF_HANDLER_CONFIG=$PWD/a.yml sh check");
          assertThat(check.status() + " " + check.out()).startsWith(expected);
        });
  }

  @Test
  void otherCommandsNeedRoot() throws IOException {
    configure(serf.startJoined(List.of(options("a"))).get(0), "services: [shop/worker]\n");
    startDaemon("a");
    for (String line :
        List.of(
            "tags add svc shop/x",
            "tags list",
            "config status",
            "config delete shop db",
            "members",
            "drain")) {
      PackagedProgram program = run(USER, line);
      assertThat(program.status()).as(program.toString()).isNotZero();
      assertThat(program.err().lines())
          .as(line)
          .singleElement()
          .asString()
          .contains("needs root", "rpc.key; run it with sudo");
    }
  }
}
