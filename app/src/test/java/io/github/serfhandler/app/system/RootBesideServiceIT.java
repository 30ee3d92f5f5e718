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
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Runs commands as root in the directory of a service with its own user. */
class RootBesideServiceIT {
  private static final int SERVICE = 54_321;
  private static final int STRANGER = 54_322;

  @RegisterExtension final SerfCluster serf = SerfCluster.create();

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  @BeforeEach
  void needsRoot() throws IOException {
    assumeTrue(Files.getAttribute(temp, "unix:uid").equals(0), "run as root");
    Path unused = Files.setPosixFilePermissions(temp, PosixFilePermissions.fromString("rwxr-xr-x"));
  }

  private static void asService(ProcessBuilder builder, Path directory) {
    asUser(SERVICE, builder, directory);
  }

  private static void asUser(int user, ProcessBuilder builder, Path directory) {
    OtherUser.become(user, builder);
    builder.directory(directory.toFile());
  }

  private Path conf(SerfNode node) throws IOException {
    Path conf = temp.resolve(node.name());
    if (!Files.exists(conf)) {
      Files.setAttribute(Files.createDirectory(conf), "unix:uid", SERVICE);
      Files.setAttribute(conf, "unix:gid", SERVICE);
    }
    return conf;
  }

  @Test
  void allNodesGetALongUpdatePublishedByRoot() throws IOException {
    Path secret = Files.writeString(temp.resolve("secret"), "a secret of the fleet");
    List<SerfNode> nodes =
        serf.startJoined(
            List.of(
                SerfOptions.named("a").withProfile("local").withTag("products", "p"),
                SerfOptions.named("b").withProfile("local").withTag("products", "p")));
    Path there = Files.createDirectory(conf(nodes.get(1)).resolve("p")).resolve("db.json");
    Files.setAttribute(there.getParent(), "unix:uid", SERVICE);
    // A backup file created by root, which was never published.
    Path backup = Files.createFile(there.resolveSibling("db-old.json"));
    Files.setPosixFilePermissions(backup, PosixFilePermissions.fromString("rw-------"));
    List<PackagedProgram> agents = new ArrayList<>();
    for (SerfNode node : nodes) {
      Path conf = conf(node);
      agents.add(
          programs.start(
              builder -> asService(builder, conf),
              "agent",
              "--rpc-addr=" + node.rpcAddr(),
              "--conf-dir=" + conf,
              "--peer-secret-file=" + secret,
              "--peer-listen=" + node.host() + ":7947",
              "--api-listen=" + node.host() + ":8500",
              "--api-kv=on"));
    }
    SerfNode a = nodes.get(0);
    for (SerfNode node : nodes) {
      Waiting.until("the files", () -> assertThat(conf(node).resolve("services.json")).exists());
    }
    // The command cannot publish a large value until the node announces its peer port.
    Waiting.until("the tag", () -> assertThat(a.cli(List.of("info"))).contains("config_peer = "));
    Path content = Files.writeString(temp.resolve("c"), "{\"text\": \"" + "x".repeat(5000) + "\"}");
    PackagedProgram published =
        programs.run(
            "config",
            "publish",
            "p",
            "db",
            content.toString(),
            "--rpc-addr=" + a.rpcAddr(),
            "--conf-dir=" + conf(a));
    assertThat(published.status()).as(published.toString()).isZero();
    assertThat(published.out()).contains("too large for gossip");
    Waiting.until("the file of the other node", () -> assertThat(there).exists());
    assertThat(Files.getAttribute(conf(a).resolve("p/db.json"), "unix:uid")).isEqualTo(SERVICE);

    // Recreate the history file as an older release left it: as a new file owned by root, not just
    // with a changed owner.
    Path record = conf(a).resolve(".serf-handler/config/p/db.record");
    Path ofRoot = Files.copy(record, temp.resolve("record"));
    Files.move(ofRoot, record, StandardCopyOption.REPLACE_EXISTING);
    Waiting.until(
        "the record that cannot be read",
        () -> {
          PackagedProgram status =
              programs.run("config", "status", "p", "--rpc-addr=" + a.rpcAddr());
          // A reason follows if the daemon has just tried to store the version again.
          assertThat(status.out())
              .containsPattern("a +p .* unreadable( +db version 1: cannot read .*)?\n");
          assertThat(status.status()).isEqualTo(1);
          assertThat(status.err()).contains("chown -R --reference=");
        });
    agents.get(0).awaitErr("run as root: chown -R --reference=" + conf(a));
    // The API must report an error, because clients treat a 404 as a deleted key.
    for (String path : List.of("p/db", "p/?recurse", "?keys")) {
      awaitAnswer(a, path, "cannot read p");
    }
    awaitAnswer(nodes.get(1), "?keys", "[\"config/p/db\",\"p/db\"]");
  }

  private static void awaitAnswer(SerfNode node, String path, String start) {
    URI key = URI.create("http://" + node.host() + ":8500/v1/kv/" + path);
    Waiting.until(
        "the answer of the API",
        () ->
            assertThat(
                    HttpClient.newHttpClient()
                        .send(HttpRequest.newBuilder(key).build(), BodyHandlers.ofString())
                        .body())
                .startsWith(start));
  }

  @Test
  void appliesADrainByRootAndByTheService() throws IOException {
    SerfNode node =
        serf.start(SerfOptions.named("a").withTag("products", "p").withTag("svc", "p/web:80"));
    ConfDir conf = new ConfDir(conf(node));
    PackagedProgram unused =
        programs.start(
            builder -> asService(builder, conf.folder()),
            "agent",
            "--rpc-addr=" + node.rpcAddr(),
            conf.option());
    conf.awaitNodes("p", "web", "a");

    PackagedProgram drained =
        programs.run("drain", "--wait", "--rpc-addr=" + node.rpcAddr(), conf.option());
    assertThat(drained.status()).as(drained.toString()).isZero();
    assertThat(conf.nodes("p", "web")).isEmpty();

    PackagedProgram refused =
        programs.run(
            builder -> asUser(STRANGER, builder, conf.folder()),
            "undrain",
            "--rpc-addr=" + node.rpcAddr(),
            conf.option());
    assertThat(refused.status()).isEqualTo(1);
    assertThat(refused.err().lines())
        .singleElement()
        .asString()
        .endsWith("; run the command with sudo");

    PackagedProgram back =
        programs.run(
            builder -> asService(builder, conf.folder()),
            "undrain",
            "--wait",
            "--rpc-addr=" + node.rpcAddr(),
            conf.option());
    assertThat(back.status()).as(back.toString()).isZero();
    assertThat(conf.nodes("p", "web")).containsExactly("a");
  }
}
