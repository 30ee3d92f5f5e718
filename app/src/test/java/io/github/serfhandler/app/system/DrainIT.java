package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs {@code drain} and {@code undrain} on two nodes that provide a service, with a third node as
 * its consumer.
 */
@Timeout(600)
class DrainIT {
  @RegisterExtension static final SerfCluster SERF = SerfCluster.create();
  @RegisterExtension static final Programs PROGRAMS = new Programs();

  @TempDir static Path folder;

  private static List<SerfNode> nodes = List.of();
  private static PackagedProgram daemon;

  @BeforeAll
  static void start() throws IOException {
    nodes =
        SERF.startJoined(
            List.of(
                SerfOptions.named("a")
                    .withTag("svc", "shop/web:80,shop/db:5432,shop/jobs:9001")
                    .withTag("down", "shop/jobs:9001"),
                SerfOptions.named("b").withTag("products", "shop").withTag("svc", "shop/web:81"),
                SerfOptions.named("user").withTag("products", "shop")));
    Path settings =
        Files.writeString(
            settings(),
            """
            api.socket: FOLDER/api.sock
            files.render:
              - {format: env, path: FOLDER/env, wait: 0s, reload: [test, "!", -e, FOLDER/broken]}
            """
                .replace("FOLDER", folder.toString()));
    // Block the status file, as a full disk would, so that the why command can learn about the
    // files only from the daemon itself.
    Files.createDirectories(folder.resolve("user/.serf-handler/files.json/blocked"));
    daemon =
        PROGRAMS.start(
            "agent",
            "--rpc-addr=" + nodes.get(2).rpcAddr(),
            "--conf-dir=" + folder.resolve("user"),
            "--config=" + settings);
    awaitAllUsed();
  }

  @AfterEach
  void bringBack() throws IOException {
    Files.deleteIfExists(folder.resolve("broken"));
    for (SerfNode node : nodes.subList(0, 2)) {
      assertThat(run(node, "undrain").status()).isZero();
    }
    awaitAllUsed();
  }

  private static Path settings() {
    return folder.resolve("settings.yml");
  }

  private static List<String> used() {
    return new ConfDir(folder.resolve("user")).nodes("shop", "web");
  }

  private static void awaitAllUsed() {
    Waiting.until("both instances", () -> assertThat(used()).containsExactly("a", "b"));
  }

  private static Run run(SerfNode node, String... command) {
    List<String> args = new ArrayList<>(List.of(command));
    args.add("--rpc-addr=" + node.rpcAddr());
    args.add("--conf-dir=" + folder.resolve(node.name()));
    return Run.of(args.toArray(String[]::new));
  }

  /**
   * Repeats {@code drain} on the second node until it reports this reason for still being in
   * rotation. A slow node may respond too late for one attempt.
   */
  private static void awaitUse(String reason, String... drain) {
    List<String> command = new ArrayList<>(List.of(drain));
    command.addAll(List.of("--wait", "--timeout=3s"));
    Waiting.until(
        reason,
        () -> {
          Run drained = run(nodes.get(1), command.toArray(String[]::new));
          assertThat(drained.status()).isEqualTo(1);
          assertThat(drained.err()).contains(reason);
        });
  }

  @Test
  void endsWhenNoNodeUsesTheServiceAnyMore() {
    for (int i = 0; i < 2; i++) { // Draining a second time changes nothing.
      Run drained = run(nodes.get(0), "drain", "shop/web:80", "--wait");
      assertThat(drained.status()).as(drained.toString()).isZero();
      assertThat(drained.err())
          .contains(
              "b: serf-handler does not respond on that node; consumers there may get errors");
      assertThat(used()).containsExactly("b");
    }
    Run back = run(nodes.get(0), "undrain", "shop/web", "--wait");
    assertThat(back.status()).as(back.toString()).isZero();
    assertThat(used()).containsExactly("a", "b");
  }

  @Test
  void waitsOnlyForServicesThatWereDrained() {
    assertThat(run(nodes.get(0), "drain", "shop/web", "--wait").status()).isZero();
    Run back = run(nodes.get(0), "undrain", "--wait", Waiting.PATIENT);
    assertThat(back.status()).as(back.toString()).isZero();
    assertThat(used()).containsExactly("a", "b");
    Run again = run(nodes.get(0), "undrain", "--wait", "--timeout=1s");
    assertThat(again.status()).isZero();
    assertThat(again.err()).contains("this node is not drained");
  }

  @Test
  void namesTheNodesThatStillUseTheService() throws IOException {
    Files.createFile(folder.resolve("broken"));
    awaitUse(
        "this node is still in rotation on some nodes: user: the reload command for env failed:"
            + " test exited with status 1",
        "drain");
    Waiting.until( // Retried because gossip can lose the query.
        "the reason",
        () -> {
          Run why = run(nodes.get(2), "why", "shop/web", "b", "--config=" + settings());
          assertThat(why.status()).isEqualTo(1);
          assertThat(why.out())
              .startsWith("shop/web:81 on b is out of rotation (")
              .contains(
                  "but the program that reads "
                      + folder.resolve("env")
                      + " may still have it in rotation: ");
        });
  }

  @Test
  void reportsThatTheServiceFailsOpen() {
    assertThat(run(nodes.get(0), "drain", "shop/web").status()).isZero();
    awaitUse(
        "user: shop/web:81 stays in rotation because no instance is healthy (fail-open)",
        "drain",
        "shop/web");
    assertThat(used()).containsExactly("a", "b");
  }

  @Test
  void aReloadTurnsFailOpenOffAndOn() throws IOException {
    String before = Files.readString(settings());
    String config = "--config=" + settings();
    SerfNode user = nodes.get(2);
    for (SerfNode node : nodes.subList(0, 2)) {
      Run drained = run(node, "drain", "shop/web");
      assertThat(drained.status()).as(drained.toString()).isZero();
    }
    try {
      Files.writeString(settings(), before + "fail_open: off\n");
      daemon.signal("HUP");
      Waiting.until("no instance", () -> assertThat(used()).isEmpty());

      assertThat(run(nodes.get(1), "drain", "shop/web", "--wait").status()).isZero();
      assertThat(run(user, "services", "shop/web", config).err()).contains("0 of 2 in rotation");
      assertThat(run(user, "why", "shop/web", "a", config).out())
          .contains("is out of rotation", "fail_open is off");
      // Without the settings file, status still reports what the daemon does.
      assertThat(run(user, "status").out())
          .contains("0 of 2 in rotation")
          .doesNotContain("fail-open");
      Path once = folder.resolve("once");
      Run members =
          Run.of(
              "members", "--rpc-addr=" + user.rpcAddr(), "--conf-dir=" + once, "--fail-open=off");
      assertThat(members.status()).as(members.toString()).isZero();
      assertThat(new ConfDir(once).nodes("shop", "db")).containsExactly("a");
      assertThat(new ConfDir(once).nodes("shop", "web")).isEmpty();
    } finally {
      Files.writeString(settings(), before);
      daemon.signal("HUP");
    }
    awaitAllUsed();
  }

  @Test
  void rejectsAServiceThatTheNodeDoesNotHave() {
    Run drained = run(nodes.get(0), "drain", "shop/wbe");
    assertThat(drained.status()).isEqualTo(1);
    assertThat(drained.err())
        .contains("this node has no service \"shop/wbe\"; it has shop/db:5432, shop/");
  }
}
