package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.PublicKey;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.membership.JoinToken;
import io.github.serfhandler.membership.Keyring;
import io.github.serfhandler.membership.SigningPolicy;
import io.github.serfhandler.testkit.EtcdNode;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs the commands of {@code docs/how-to/rotate-keys.md} for a signing key on real daemons. The
 * nodes have no systemd, so shell functions stand in for {@code systemctl} and {@code join
 * --trust}: they change the trusted keys in the node's files, and the test reloads the daemon.
 */
@Timeout(900)
class RotateSigningKeyIT {
  private static final Keyring KEYS = Keyring.generate();
  private static final String FUNCTIONS =
      """
      systemctl() { :; }
      serf-handler() {
        if [ "$1" = join ]; then
          shift; printf '%s\\n' "$@" | grep -vx -e --trust | paste -sd, >"$NODE/trusted"
        else
          ./serf-handler "$@" --config="$NODE/settings.yml"
        fi
      }
      """;

  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  private final List<Site> sites = new ArrayList<>();
  private List<String> steps = List.of();
  private Terminal terminal;
  private String old = "";

  /** A Serf agent and its daemon. */
  private final class Site {
    final Path folder;
    final SerfNode node;
    final String extra;
    PackagedProgram daemon;

    Site(String name, String products, String trusted, String extra) throws IOException {
      this.extra = extra;
      folder = Files.createDirectories(temp.resolve(name));
      node =
          serf.start(
              SerfOptions.named(name)
                  .withProfile("local")
                  .withEncryptKey(KEYS.keys().get(0))
                  .withTag("products", products));
      if (!sites.isEmpty()) {
        node.join(sites.get(0).node);
      }
      Files.writeString(folder.resolve("keyring.json"), KEYS.json());
      Files.writeString(folder.resolve("trusted"), trusted);
      daemon = start();
      sites.add(this);
    }

    String writeSettings() throws IOException {
      String trusted = Files.readString(folder.resolve("trusted")).strip();
      Files.writeString(
          folder.resolve("cluster.json"),
          """
          {"cluster_id": "1", "founder": true, "advertise": "lo", "name": "", "products": "p", "trusted": "%s", "fleet": "prod"}
          """
              .formatted(trusted));
      return "--config="
          + Files.writeString(
              folder.resolve("settings.yml"),
              """
              rpc.addr: %s
              conf_dir: %s/conf
              keyring_file: %2$s/keyring.json
              peer.listen: %s:7947
              config.fleet: prod
              config.trusted: ['%s']
              %s
              """
                  .formatted(
                      node.rpcAddr(), folder, node.host(), trusted.replace(",", "','"), extra));
    }

    PackagedProgram start() throws IOException {
      return programs
          .start("agent", "--log-level=debug", writeSettings())
          .awaitErr("listening to user events and queries");
    }

    Terminal.Result step(int number) throws IOException {
      return terminal.run(
          "NODE=" + folder + "\n" + String.join(" && ", steps.get(number - 1).lines().toList()));
    }

    String done(int number) throws IOException {
      Terminal.Result result = step(number);
      assertThat(result.status()).as(result.output()).isZero();
      return result.output();
    }

    void reloadAfter(int number) throws IOException {
      assertThat(done(number)).isEmpty();
      String unused = writeSettings();
      int logged = daemon.err().length();
      daemon = daemon.signal("HUP");
      Waiting.until(
          "the reload",
          () -> assertThat(daemon.err().substring(logged)).contains("settings reloaded"));
    }

    Run run(String words) {
      return Run.of(
          (words.replace("@", temp + "/") + " --config=" + folder.resolve("settings.yml"))
              .split(" ", -1));
    }

    void change(String words) {
      run("config " + words + " --signing-key=@old.key --all-at-once").assertDone();
    }

    LocalStore store() {
      return new LocalStore(
          folder.resolve("conf"),
          new FileStore(Clock.systemUTC(), line -> {}),
          Clock.systemUTC(),
          10,
          line -> {});
    }

    /** Returns the versions of the values that are not deleted. */
    Map<String, Version> values(String product) throws InterruptedException {
      Map<String, Version> values = new TreeMap<>();
      store()
          .states(product)
          .forEach((name, state) ->
              state
                  .version()
                  .filter(one -> !one.deleted())
                  .ifPresent(one -> values.put(name, one)));
      return values;
    }

    /** Waits until the peer ports of all running daemons are announced and ready. */
    void awaitPeers() {
      Waiting.until(
          "the peer ports",
          () ->
              assertThat(run("config resign --dry-run").err())
                  .doesNotContain("no peer port", "no node has", "is starting"));
    }
  }

  @BeforeEach
  void prepare() throws IOException {
    steps = MarkdownBlocks.of(Files.readString(Path.of("../docs/how-to/rotate-keys.md")), "sh");
    old = Run.of("config", "keygen", "old", "--out=" + temp.resolve("old.key")).out().strip();
    Programs.writeLauncher(temp);
    terminal = new Terminal(programs, temp);
    assertThat(
            terminal
                .run(
                    FUNCTIONS
                        + "OLD=%s SIGNING_KEY_FILE=daemon.key; cp old.key daemon.key"
                            .formatted(old))
                .status())
        .isZero();
    Files.writeString(temp.resolve("small.json"), "{\"a\": 1}");
    Files.writeString(temp.resolve("large.json"), "{\"a\": \"" + "x".repeat(100_000) + "\"}");
  }

  @Test
  void aNewMachineGetsEverythingAfterALostKeyIsReplaced() throws Exception {
    try (EtcdNode etcd = EtcdNode.start(Files.createDirectory(temp.resolve("etcd")))) {
      etcd.put("/q/etcd", "{}");
      assertThat(
              terminal
                  .run(
                      "mkdir -p tree/q && cp small.json tree/q/git.json && (cd tree && git init -q && git add . && git -c user.name=a -c user.email=a@example.org commit -qm a)")
                  .status())
          .isZero();
      Site a = new Site("a", "p", old, "config.rolling: required");
      Site b =
          new Site(
              "b",
              "p:q",
              old,
              "config.signing_key_file: %s/daemon.key\nwatch.dir: %1$s/tree\netcd.endpoints: %s\napi.socket: %1$s/api.sock\napi.kv: on"
                  .formatted(temp, etcd.endpoint()));
      a.awaitPeers();
      a.change("publish p rolling @small.json");
      b.change("publish q large @large.json");
      b.change("publish q service.web @small.json");
      assertThat(
              terminal
                  .run(
                      "curl -sS --unix-socket api.sock -X PUT -d on http://localhost/v1/kv/q/flags/dark")
                  .output())
          .contains("true");
      Waiting.until("the values", () -> assertThat(b.values("q")).hasSize(5));
      Map<String, Version> before = b.values("q");
      Path file = b.folder.resolve("conf/q/git.json");
      FileTime written = Files.getLastModifiedTime(file);
      Files.delete(temp.resolve("old.key"));

      assertThat(a.done(1)).contains("new.key");
      a.reloadAfter(2);
      a.awaitPeers();
      Run early = a.run("config resign --signing-key=@new.key");
      assertThat(early.status()).isEqualTo(1);
      assertThat(early.err()).contains("b: the key new is not trusted yet");
      b.reloadAfter(2);
      a.awaitPeers();
      assertThat(a.done(3))
          .containsPattern("p/rolling +1 +published +old +a, b")
          .contains("b: the daemon signs with old", "signed 6 keys with new");
      etcd.put("/q/meanwhile", "{}");
      Waiting.until("the change", () -> assertThat(b.values("q")).containsKey("meanwhile"));
      b.reloadAfter(4);
      a.awaitPeers();
      assertThat(a.done(5)).doesNotContain("signs with");
      a.reloadAfter(6);
      b.reloadAfter(6);
      String token =
          a.done(7)
              .lines()
              .filter(line -> line.contains(JoinToken.PREFIX))
              .findFirst()
              .orElseThrow();
      SigningPolicy policy = JoinToken.parse(token).signing().orElseThrow();
      assertThat(policy.keys()).extracting(PublicKey::name).containsExactly("new");

      Site c = new Site("c", "p:q", policy.keysText(), "");
      Waiting.until(
          "the new machine",
          () -> {
            assertThat(c.values("q")).containsAllEntriesOf(before).containsKey("meanwhile");
            assertThat(c.values("p")).containsOnlyKeys("rolling");
          });
      assertThat(Files.getLastModifiedTime(file)).isEqualTo(written);
      assertThat(a.run("status --format=json").out())
          .startsWith("[")
          .doesNotContain("signature_untrusted");
    }
  }

  @Test
  @Tag("long")
  void recoversFromEarlyDistrustAndANodeThatWasDown() throws Exception {
    Site a = new Site("a", "p", old, "");
    Site b = new Site("b", "p", old, "");
    a.awaitPeers();
    for (String key : List.of("kept", "deleted", "archived")) {
      a.change("publish p " + key + " @small.json --wait " + Waiting.PATIENT);
    }
    assertThat(b.daemon.terminate()).isZero();
    a.change("delete p deleted");
    a.change("delete p archived");
    Waiting.until("the deletions", () -> assertThat(a.values("p")).containsOnlyKeys("kept"));
    a.store().archive("p", List.of("archived"));
    assertThat(a.done(1)).contains("new.key");
    a.reloadAfter(6);
    Waiting.until(
        "the problem",
        () ->
            assertThat(a.run("status").out())
                .contains(
                    "p/deleted, p/kept",
                    "config resign --signing-key=FILE --trusted=OLD --trusted=NEW"));
    assertThat(a.step(5).output())
        .contains("signed 0 keys", "p/archived, p/deleted, p/kept: skipping");
    Terminal.Result partial = a.step(8);
    assertThat(partial.output()).contains("signed 3 keys", "b: no response");
    assertThat(partial.status()).isEqualTo(1);

    b.daemon = b.start();
    b.reloadAfter(6);
    a.awaitPeers();
    assertThat(a.done(5)).contains("all nodes have confirmed");
    assertThat(a.values("p")).containsOnlyKeys("kept").isEqualTo(b.values("p"));
    assertThat(a.done(5)).contains("signed 0 keys");
    Waiting.until(
        "the recovery",
        () ->
            assertThat(a.run("status --format=json").out())
                .startsWith("[")
                .doesNotContain("signature_untrusted"));
  }

  @Test
  void publishingOrImportingTheSameValueSignsItOncePerKey() throws Exception {
    String next =
        Run.of("config", "keygen", "new", "--out=" + temp.resolve("new.key")).out().strip();
    Site a = new Site("a", "p", old + "," + next, "config.rolling: required");
    a.change("publish p db @small.json --wait");
    a.change("publish p web @small.json --wait");
    assertThat(a.run("config resign --signing-key=@new.key --config-fleet=other").out())
        .contains("signed 0 keys");
    String publish = "config publish p db @small.json --wait --signing-key=@";
    assertThat(a.run(publish + "new.key").assertDone().out())
        .startsWith("published p/db version 2");
    assertThat(a.run(publish + "old.key").out()).startsWith("unchanged");
    Files.writeString(temp.resolve("export.json"), a.run("config export").out());
    assertThat(a.run("config import @export.json --wait --signing-key=@new.key").out())
        .contains("unchanged p/db", "published p/web version 2");
  }

  @Test
  void aDaemonRunsWithAnInvalidKeyButRejectsAnotherOne() throws Exception {
    String invalid = "A".repeat(43);
    Site a = new Site("a", "p", old + ",typo:" + invalid, "");
    a.change("publish p db @small.json --wait");
    Waiting.until(
        "the problem",
        () -> assertThat(a.run("status --format=json").out()).contains("trusted_key_invalid"));
    assertThat(a.run("agent --check").status()).isZero();
    for (String command : List.of("agent --check", "config resign", "config delete p db")) {
      a.run(command + " --trusted=other:" + invalid).assertFailed(2, "other is not a valid");
    }
  }
}
