package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.system.ConfDir;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Attacks by another user of a machine on which serf-handler runs as root. */
class HostileUserIT {
  private static final String AS_NOBODY =
      "PATH=/usr/bin:/bin exec setpriv --reuid=65534 --regid=65534 --clear-groups ";

  @RegisterExtension final SerfCluster serf = SerfCluster.create();

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  @BeforeEach
  void letOthersIn() throws IOException {
    Trial.require("root".equals(System.getProperty("user.name")), "only root can become others");
    Files.setPosixFilePermissions(temp, PosixFilePermissions.fromString("rwxr-xr-x"));
  }

  private SerfNode node() {
    return serf.start(
        SerfOptions.named("node")
            .withProfile("local")
            .withTag("products", "p")
            .withTag("svc", "p/web:1000"));
  }

  @Fault("another user listens in place of the Serf agent")
  void doesNotSendTheKeyToAnotherUsersProgram(Trial trial) throws IOException {
    Path key = Files.writeString(temp.resolve("rpc.key"), "the-secret-rpc-key");
    Path listener =
        Files.writeString(
            temp.resolve("listener.py"),
            """
            import socket, sys
            server = socket.create_server(("127.0.0.1", 0))
            print(server.getsockname()[1], flush=True)
            while True:
                client = server.accept()[0]
                client.settimeout(60)
                try:
                    while data := client.recv(4096):
                        print(data, flush=True)
                        if b"handshake" in data:
                            seq = data.index(b"Seq") + 3
                            client.sendall(b"\\x82\\xa3Seq" + data[seq:seq + 1] + b"\\xa5Error\\xa0")
                            if len(sys.argv) > 1:
                                client.shutdown(socket.SHUT_WR)
                except OSError:
                    pass
                print("closed", flush=True)
            """);
    // A client that has closed its own direction of the connection can still receive.
    for (String option : List.of("", " half-closed")) {
      PackagedProgram attacker = programs.shell(temp, AS_NOBODY + "python3 " + listener + option);
      Waiting.until("the listener", () -> assertThat(attacker.out()).endsWith("\n"));
      String port = attacker.out().strip();
      PackagedProgram members =
          programs.run("members", "--rpc-addr=127.0.0.1:" + port, "--rpc-auth-file=" + key);
      assertThat(members.status()).as(members.toString()).isEqualTo(1);
      assertThat(members.err()).contains("65534");
      Waiting.until("the connection's end", () -> assertThat(attacker.out()).contains("closed"));
      assertThat(attacker.out()).doesNotContain("the-secret-rpc-key");
      trial.report("the connection was closed without the key: %s", members.err().strip());
    }
  }

  @Fault("another user reads the configuration files")
  void keepsConfigurationFromOtherUsers(Trial trial) {
    SerfNode node = node();
    ConfDir conf = new ConfDir(temp.resolve("conf"));
    PackagedProgram ignored =
        programs
            .start("agent", "--rpc-addr=" + node.rpcAddr(), conf.option(), "--log-level=debug")
            .awaitErr("listening to user events and queries");
    node.event(
        "config_updated", "{\"p\":\"p\",\"k\":\"db\",\"v\":1,\"c\":{\"password\":\"s3cret\"}}");
    Waiting.until("the file", () -> assertThat(conf.text("p/db.json")).contains("s3cret"));
    PackagedProgram reader = programs.shell(temp, AS_NOBODY + "grep -rs . conf");
    assertThat(reader.status()).as("grep's status for unreadable files").isEqualTo(2);
    assertThat(reader.out()).contains("web").doesNotContain("s3cret");
    trial.report("services can be read, configuration cannot");
  }

  @Fault("another user can change the settings")
  void rejectsSettingsThatOthersCanChange(Trial trial) throws IOException {
    Path evil = Files.writeString(temp.resolve("evil.yml"), "handlers.scripts: ['*=touch evil']\n");
    Path settings = Files.copy(evil, temp.resolve("settings.yml"));
    Files.setPosixFilePermissions(settings, PosixFilePermissions.fromString("rw-rw-rw-"));
    Path home = Files.createDirectory(temp.resolve("home"));
    Path below = Files.copy(evil, Files.createDirectory(home.resolve("sub")).resolve("s.yml"));
    Path shared = Files.createDirectory(temp.resolve("shared"));
    // As in /tmp, another user can create a link to any file of root there.
    PackagedProgram attacker =
        programs.shell(
            temp,
            "ln -s ../evil.yml shared/link; chown -h 65534 shared/link; chmod 1777 shared;"
                + " mkfifo home/pipe; chown 65534 home home/pipe;"
                + " while :; do echo '# nothing' > home/pipe; done");
    Waiting.until(
        "the pipe", () -> assertThat(Files.getAttribute(home, "unix:uid")).isEqualTo(65534));
    Path known = Files.createSymbolicLink(temp.resolve("known"), shared.resolve("link"));
    for (Path file :
        List.of(settings, below, home.resolve("pipe"), shared.resolve("link"), known)) {
      assertRejected("render --once", file);
    }
    for (String command :
        List.of("agent", "members", "event", "watch dir x", "config publish p k")) {
      assertRejected(command, settings);
    }
    assertThat(programs.run("doctor", "--config=" + settings).out())
        .contains(settings + " is writable by other users", "the remaining checks were skipped");
    assertThat(attacker.isRunning()).isTrue();
    trial.report("rejected, with the command that fixes it");
  }

  private void assertRejected(String command, Path settings) {
    PackagedProgram refused = programs.run((command + " --config=" + settings).split(" ", -1));
    assertThat(refused.status()).as(refused.toString()).isEqualTo(2);
    assertThat(refused.err()).contains("refusing to run as root");
  }

  @Fault("another user replaces files with symbolic links in a directory that root writes to")
  void doesNotWriteThroughLinksOfAnotherUser(Trial trial) throws IOException {
    Path victim = Files.writeString(temp.resolve("victim"), "root:*:0\n");
    Files.setPosixFilePermissions(victim, PosixFilePermissions.fromString("rw-------"));
    Path racer =
        Files.writeString(
            temp.resolve("racer.py"),
            """
            import os, sys
            os.chdir(sys.argv[1])
            print("ready", flush=True)
            while True:
                for name in os.listdir("."):
                    try:
                        if not os.path.islink(name):
                            os.unlink(name)
                        os.symlink(sys.argv[2], name)
                    except OSError:
                        pass
            """);
    Path folder = Files.createDirectory(temp.resolve("run"));
    SerfNode node = node();
    PackagedProgram chown = programs.shell(temp, "chown 65534:65534 run");
    assertThat(chown.status()).isZero();
    PackagedProgram attacker =
        programs.shell(temp, AS_NOBODY + "python3 " + racer + " " + folder + " " + victim);
    Waiting.until("the attacker", () -> assertThat(attacker.out()).contains("ready"));
    ConfDir conf = new ConfDir(temp.resolve("conf"));
    PackagedProgram agent =
        programs.start(
            "agent",
            "--rpc-addr=" + node.rpcAddr(),
            conf.option(),
            "--poll-members-max=250ms",
            "--file=env=" + folder.resolve("services.env"));
    int rounds = trial.rounds(20, 400);
    for (int i = 1; i <= rounds; i++) {
      String port = String.valueOf(1000 + i);
      node.setTag("svc", "p/web:" + port);
      Waiting.until(port, () -> assertThat(conf.text("services.json")).contains(port));
    }
    assertThat(agent.isRunning()).isTrue();
    assertThat(victim).hasContent("root:*:0\n");
    assertThat(Files.getPosixFilePermissions(victim))
        .isEqualTo(PosixFilePermissions.fromString("rw-------"));
    assertThat(Files.getAttribute(victim, "unix:uid")).isEqualTo(0);
    trial.report("%d changes, root's file was not modified", rounds);
  }
}
