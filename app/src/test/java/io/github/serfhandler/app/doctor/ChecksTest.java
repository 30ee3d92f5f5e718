package io.github.serfhandler.app.doctor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.sun.net.httpserver.HttpServer;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.doctor.Findings.Check;
import io.github.serfhandler.app.settings.ConfigStoreSettings;
import io.github.serfhandler.app.settings.FilePermissions;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.ProblemList;
import io.github.serfhandler.source.directory.DirectorySource;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongPredicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests each check separately; DoctorIT has the tests that need an agent. */
class ChecksTest {
  private static final Instant NOW = Instant.parse("2026-11-23T15:00:00Z");

  @TempDir Path directory;

  @Test
  void showsTheOriginOfTheSettings() {
    Settings settings =
        SettingsLoader.load(Map.of("SERF_RPC_ADDR", "localhost:1"), Map.of("--conf-dir", "x"));
    assertThat(texts(found(found -> SettingsChecks.run(settings, Map.of(), found))))
        .startsWith(
            "ok settings: rpc.addr = localhost:1 (SERF_RPC_ADDR)",
            "ok settings: conf_dir = x (--conf-dir)",
            "ok settings: all others at their defaults");
    assertThat(texts(found(found -> SettingsChecks.run(Settings.defaults(), Map.of(), found))))
        .startsWith("ok settings: all at their defaults")
        .anyMatch(text ->
            text.contains(
                "ok publishing: unrestricted, so any member of the cluster can publish configuration to all nodes; to require signed updates, use the option --trust"));
    Map<String, String> keys =
        Map.of("--trusted", "ops:7JS4ll4vyLQcJbHXky4_cmQLoNFRw46iD_KoJRuT6BQ");
    Settings signed = SettingsLoader.load(Map.of(), keys);
    assertThat(texts(found(found -> SettingsChecks.run(signed, Map.of(), found))))
        .anyMatch(text -> text.contains("only holders of these keys may publish: ops"))
        .anyMatch(text -> text.startsWith("warn publishing: config.fleet is not set"));
  }

  @Test
  void findsServicesThatDoNotStartAtBoot() throws IOException {
    Path enabled =
        Files.createDirectories(directory.resolve("etc/systemd/system/multi-user.target.wants"));
    assertThat(found(found -> MachineChecks.boot(directory, found))).isEmpty();
    for (String unit : List.of("serf.service", "serf-handler.service")) {
      Files.createDirectories(directory.resolve("sys/fs/cgroup/system.slice").resolve(unit));
    }
    Files.createSymbolicLink(
        enabled.resolve("serf-handler.service"), Path.of("/usr/lib/serf-handler.service"));
    assertThat(texts(found(found -> MachineChecks.boot(directory, found))))
        .containsExactly(
            "warn boot: serf is running, but is not enabled to start at boot - run: systemctl enable serf");
  }

  @Test
  void findsAProcessThatACommandHasLeftInTheUnit() throws IOException {
    Path unit = directory.resolve("sys/fs/cgroup/system.slice/serf-handler.service");
    Path members = Files.createDirectories(unit).resolve("cgroup.procs");
    long self = ProcessHandle.current().pid();
    assertThat(found(found -> MachineChecks.background(directory, self, found))).isEmpty();
    Process first = new ProcessBuilder("cat").start();
    Process second = new ProcessBuilder("cat").start();
    try {
      // Both are children of the daemon, as commands are while they run.
      Files.write(members, List.of(self + "", first.pid() + "", second.pid() + ""));
      assertThat(found(found -> MachineChecks.background(directory, self, found))).isEmpty();

      // The daemon does not run in the unit.
      Files.write(members, List.of(first.pid() + "", second.pid() + ""));
      assertThat(found(found -> MachineChecks.background(directory, self, found))).isEmpty();

      assertThat(texts(found(found -> MachineChecks.background(directory, first.pid(), found))))
          .singleElement()
          .asString()
          .startsWith("warn background: process " + second.pid())
          .contains("/cat)", "a unit of its own");
    } finally {
      first.destroy();
      second.destroy();
    }
  }

  /**
   * If the join list contains the node's own address, Serf joins itself at boot and does not retry
   * the other addresses.
   */
  @Test
  void findsTheOwnAddressInWhatSerfJoins() throws IOException {
    Member self =
        new Member("web1", InetAddress.getByName("10.0.0.1"), 7946, Map.of(), MemberStatus.ALIVE);
    assertThat(joins(self, "10.0.0.2", "10.0.0.11", "10.0.0.1:7947", "[fe80::1]:7946", "::2", ":"))
        .isEmpty();
    for (String own : List.of("10.0.0.1", "10.0.0.1:7946", "::ffff:10.0.0.1", "localhost", "::1")) {
      assertThat(joins(self, "10.0.0.2", own))
          .singleElement()
          .asString()
          .startsWith(
              "warn join: retry_join in /etc/serf/serf.json contains this machine's own address ("
                  + own
                  + ")");
    }
    Files.writeString(
        directory.resolve("cmdline"),
        "serf\0agent\0-config-dir\0/etc/serf\0-retry-join=10.0.0.1\0");
    assertThat(joins(self, "10.0.0.2")).singleElement().asString().contains("the command line");
    Files.writeString(directory.resolve("cmdline"), "serf\0members\0");
    assertThat(SerfSettings.of(directory)).isEmpty();
  }

  /**
   * Runs the check on a Serf agent that has this {@code retry_join} list and the command line of
   * Debian's unit.
   */
  private List<String> joins(Member self, String... list) throws IOException {
    Path folder = Files.createDirectories(directory.resolve("root/etc/serf"));
    String texts = String.join("\", \"", list);
    Files.writeString(folder.resolve("serf.json"), "{\"retry_join\": [\"%s\"]}".formatted(texts));
    Path command = directory.resolve("cmdline");
    if (!Files.exists(command)) {
      Files.writeString(command, "/usr/bin/serf\0agent\0-config-dir=/etc/serf/\0");
    }
    SerfSettings settings = SerfSettings.of(directory).orElseThrow();
    return texts(found(found -> RestartChecks.join(settings, self, found)));
  }

  @Test
  void checksTheSocketOfTheApi() throws IOException {
    Path socket = directory.resolve("api.sock");
    Settings settings =
        SettingsLoader.load(
            Map.of(),
            Map.of(
                "--api-socket", socket.toString(), "--api-allow", "root,%root,nobodyy,%nogroupp"));
    assertThat(texts(found(found -> SocketChecks.run(settings, found))))
        .satisfiesExactly(
            user ->
                assertThat(user).contains("contains nobodyy, which does not exist on this machine"),
            group -> assertThat(group).contains("contains %nogroupp, which"),
            answer ->
                assertThat(answer).startsWith("warn api socket: serf-handler does not respond"));
    Path unused =
        Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxrwxrwx"));
    try (ServerSocketChannel server = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
      server.bind(UnixDomainSocketAddress.of(socket));
      assertThat(texts(found(found -> SocketChecks.run(settings, found))))
          .contains("ok api socket: listens at " + socket)
          .anyMatch(text -> text.startsWith("warn api socket: every user can create " + socket));
    }
  }

  @Test
  void namesThePresentNamesOfVariables() {
    Map<String, String> environment =
        Map.of(
            "SERF_HANDLER_GUARD", "off",
            "SERF_HANDLER_FILES", "env",
            "SERF_HANDLER_FILES_RENDER", "hosts",
            "SERF_HANDLER_GARD", "off");
    Settings settings = SettingsLoader.load(environment, Map.of());
    assertThat(texts(found(found -> SettingsChecks.run(settings, environment, found))))
        .contains(
            "ok settings: guard.enabled = off (SERF_HANDLER_GUARD)",
            "ok settings: a deprecated name is used: SERF_HANDLER_GUARD (now SERF_HANDLER_GUARD_ENABLED)",
            "ok settings: a deprecated name is overridden: SERF_HANDLER_FILES (now SERF_HANDLER_FILES_RENDER)")
        .filteredOn(text -> text.contains("has no effect"))
        .singleElement()
        .asString()
        .contains("SERF_HANDLER_GARD ");
  }

  @Test
  void asksTheHttpApiWhetherItIsSerfHandler() throws IOException {
    HttpServer server =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.start();
    String endpoint = "127.0.0.1:" + server.getAddress().getPort();
    Settings settings = SettingsLoader.load(Map.of(), Map.of("--api-listen", endpoint));
    String warning = "warn api: serf-handler does not respond at " + endpoint;
    assertThat(texts(found(found -> MachineChecks.api(settings, found))))
        .as("another program")
        .singleElement()
        .asString()
        .startsWith(warning);
    server.createContext(
        "/health/live",
        exchange -> {
          exchange.sendResponseHeaders(200, 0);
          exchange.getResponseBody().write("live\n".getBytes(StandardCharsets.US_ASCII));
          exchange.close();
        });
    assertThat(texts(found(found -> MachineChecks.api(settings, found))))
        .containsExactly("ok api: responds at " + endpoint);
    server.stop(0);
    assertThat(texts(found(found -> MachineChecks.api(settings, found))))
        .as("no program")
        .singleElement()
        .asString()
        .startsWith(warning);
  }

  @Test
  void reportsScriptsAndCommandsThatCannotBeRun() throws IOException {
    Path script = Files.writeString(directory.resolve("deploy.sh"), "#!/bin/sh");
    Path config =
        Files.writeString(
            directory.resolve("s.yml"),
            """
            handlers:
              scripts:
                - user:a=DIR/deplyo.sh --now
                - user:b=DIR/deploy.sh >> log
                - user:c=while read x; do echo $x; done
                - user:d=DIR/none
                - on: user:e
                  run: [no-such-program, x]
            config:
              rules:
                - match: shop/*
                  run: [DIR/other]
            """
                .replace("DIR", directory.toString()));
    Settings settings = SettingsLoader.load(Map.of(), Map.of("--config", config.toString()));
    assertThat(MissingPrograms.of(settings, Map.of("PATH", directory.toString())))
        .hasSize(5)
        .anyMatch(line -> line.contains("/none does not exist"))
        .anyMatch(line -> line.contains("deplyo.sh does not exist; did you mean deploy.sh?"))
        .anyMatch(line -> line.contains("chmod +x " + script))
        .anyMatch(line -> line.contains("no program no-such-program in PATH"))
        .anyMatch(line -> line.contains("run command of the rule for shop/*: "));
  }

  @Test
  void reportsFilesThatTheDirectoryOwnerCannotUse() throws IOException {
    assumeTrue(Files.getAttribute(directory, "unix:uid").equals(0), "run as root");
    Path conf = Files.createDirectory(directory.resolve("conf"));
    Path secret = Files.writeString(conf.resolve("secret"), "x");
    Path shared = Files.writeString(conf.resolve("shared"), "x");
    Path closed = Files.createDirectory(conf.resolve("closed"));
    Files.setPosixFilePermissions(secret, PosixFilePermissions.fromString("rw-------"));
    Files.setPosixFilePermissions(shared, PosixFilePermissions.fromString("rw-r--r--"));
    assertThat(texts(owners(conf)).get(0)).startsWith("ok file owners: ");
    Files.setAttribute(conf, "unix:uid", 54_321);
    assertThat(texts(owners(conf)))
        .containsExactly(
            "fail file owners: 54321, who owns "
                + conf
                + ", cannot access "
                + closed
                + " - as root, run: chown -R --reference="
                + conf
                + " "
                + conf);
    Files.setAttribute(conf, "unix:mode", 01777);
    assertThat(owners(conf)).as("a directory for every user").isEmpty();
    Files.setAttribute(conf, "unix:mode", 0755);
    Files.setAttribute(secret, "unix:uid", 54_321);
    Files.setAttribute(closed, "unix:uid", 54_321);
    assertThat(texts(owners(conf)).get(0)).startsWith("ok file owners: ");
  }

  @Test
  void ignoresTheTemporaryFilesOfACommandThatRootRan() throws IOException {
    assumeTrue(Files.getAttribute(directory, "unix:uid").equals(0), "run as root");
    Path conf = Files.createDirectory(directory.resolve("conf"));
    Path leftover = Files.createDirectory(conf.resolve(".serf-handler-48bfd1d237bfd0a6.tmp"));
    Files.setAttribute(
        Files.createFile(leftover.resolve(".serf-handler-1.tmp")), "unix:mode", 0600);
    Files.setAttribute(leftover, "unix:mode", 0700);
    Files.setAttribute(conf, "unix:uid", 54_321);

    assertThat(texts(owners(conf))).singleElement().asString().startsWith("ok file owners: ");
  }

  @Test
  void reportsUnknownVariables() {
    assertThat(
            texts(
                found(found ->
                    SettingsChecks.run(
                        Settings.defaults(), Map.of("SERF_HANDLER_PRODUCT", "x"), found))))
        .contains(
            "warn settings: the variable SERF_HANDLER_PRODUCT has no effect; did you mean"
                + " SERF_HANDLER_PRODUCTS? - unset it if it was meant for serf-handler");
    assertThat(
            texts(
                found(found ->
                    SettingsChecks.run(
                        Settings.defaults(), Map.of("SERF_HANDLER_HEAP", "1g"), found))))
        .noneMatch(text -> text.contains("SERF_HANDLER_HEAP"));
  }

  @Test
  void warnsOfAKeyReadableByOthers() throws IOException {
    Settings flag = SettingsLoader.load(Map.of(), Map.of("--rpc-auth", "hunter2"));
    assertThat(texts(found(found -> SettingsChecks.run(flag, Map.of(), found))))
        .anyMatch(text -> text.startsWith("warn rpc key: the key is on the command line"))
        .noneMatch(text -> text.contains("hunter2"));
    Path key = Files.writeString(directory.resolve("key"), "hunter2");
    Settings file = SettingsLoader.load(Map.of(), Map.of("--rpc-auth-file", key.toString()));
    Files.setPosixFilePermissions(key, PosixFilePermissions.fromString("rw-r--r--"));
    assertThat(texts(found(found -> SettingsChecks.run(file, Map.of(), found))))
        .contains("warn secrets: " + key + " is readable by other users - run: chmod 600 " + key);
    Files.setPosixFilePermissions(key, PosixFilePermissions.fromString("rw-------"));
    assertThat(texts(found(found -> SettingsChecks.run(file, Map.of(), found))))
        .noneMatch(text -> text.startsWith("warn"));
  }

  /** The service runs as the owner of the configuration directory, and must read its files. */
  @Test
  void letsTheServiceReadWhatOthersMayNot() throws IOException {
    assumeTrue(FilePermissions.isRoot(), "only root can give a directory away");
    Path conf = Files.createDirectory(directory.resolve("conf"));
    Path key = Files.writeString(directory.resolve("key"), "hunter2");
    Path config = Files.writeString(directory.resolve("a.yml"), "etcd: {user: u, password: pw}\n");
    Settings settings =
        SettingsLoader.load(
            Map.of(),
            Map.of(
                "--config", config.toString(),
                "--conf-dir", conf.toString(),
                "--rpc-auth-file", key.toString()));
    Files.setPosixFilePermissions(key, PosixFilePermissions.fromString("rw-r--r--"));
    Files.setPosixFilePermissions(config, PosixFilePermissions.fromString("rw-rw-rw-"));
    assertThat(texts(found(found -> SettingsChecks.run(settings, Map.of(), found))))
        .anyMatch(text -> text.endsWith(" - run: chmod 600 " + key))
        .anyMatch(text -> text.endsWith(" - run: chmod 600 " + config))
        .anyMatch(text -> text.endsWith("run: chmod go-w " + config + "; chown root " + config));
    Files.setAttribute(conf, "unix:uid", 54_321);
    Files.setAttribute(conf, "unix:gid", 54_322);
    assertThat(texts(found(found -> SettingsChecks.run(settings, Map.of(), found))))
        .anyMatch(text -> text.endsWith("run: chgrp 54322 " + key + "; chmod 640 " + key))
        .anyMatch(text -> text.endsWith("run: chgrp 54322 " + config + "; chmod 640 " + config))
        .anyMatch(
            text -> text.endsWith("run: chown root:54322 " + config + "; chmod g=r,o-w " + config));
  }

  @Test
  void reportsSettingsThatOthersCanChange() throws IOException {
    Path config = Files.writeString(directory.resolve("a.yml"), "etcd: {user: u, password: pw}\n");
    Settings settings = SettingsLoader.load(Map.of(), Map.of("--config", config.toString()));
    Files.setPosixFilePermissions(config, PosixFilePermissions.fromString("rw-r--r--"));
    assertThat(texts(found(found -> SettingsChecks.run(settings, Map.of(), found))))
        .noneMatch(text -> text.startsWith("fail"))
        .anyMatch(text -> text.startsWith("warn secrets: " + config + " contains etcd.password"));
    Files.setPosixFilePermissions(config, PosixFilePermissions.fromString("rw----rw-"));
    assertThat(texts(found(found -> SettingsChecks.run(settings, Map.of(), found))))
        .anyMatch(text -> text.startsWith("fail settings: " + config + " "));
    Files.setPosixFilePermissions(config, PosixFilePermissions.fromString("rw-------"));
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxrwxrwx"));
    assertThat(texts(found(found -> SettingsChecks.run(settings, Map.of(), found))))
        .anyMatch(text -> text.startsWith("fail settings: " + directory + " is writable"));
  }

  /** In a directory such as /tmp another user can create a link to any file of root. */
  @Test
  void reportsLinksOfOthersInThePathOfTheSettings() throws IOException {
    assumeTrue(FilePermissions.isRoot(), "only root can give a link away");
    Path config = Files.writeString(directory.resolve("a.yml"), "");
    Path shared = Files.createDirectory(directory.resolve("shared"));
    Files.setAttribute(shared, "unix:mode", 01777);
    Path own = Files.createSymbolicLink(directory.resolve("own"), Path.of("shared/../a.yml"));
    Path theirs = Files.createSymbolicLink(shared.resolve("theirs"), config);
    Path further = Files.createSymbolicLink(directory.resolve("further"), theirs);
    assertThat(FilePermissions.otherWriter(own)).isEmpty();
    assertThat(FilePermissions.otherWriter(further)).isEmpty();
    Files.setAttribute(theirs, "unix:uid", 54_321, LinkOption.NOFOLLOW_LINKS);
    assertThat(FilePermissions.otherWriter(further))
        .contains(theirs + " belongs to 54321, who can change it");
    Files.delete(theirs);
    assertThat(FilePermissions.otherWriter(further))
        .contains(theirs + " does not exist, and other users can create it");
    assertThat(FilePermissions.otherWriter(Path.of("/dev/null"))).isEmpty();
    assertThat(FilePermissions.otherWriter(Path.of("/dev/fd/0"))).isEmpty();
  }

  @Test
  void warnsOfAnRpcPortOpenToOtherMachines() {
    Settings settings = SettingsLoader.load(Map.of(), Map.of("--rpc-addr", "192.0.2.1:7373"));
    assertThat(texts(found(found -> SettingsChecks.run(settings, Map.of(), found))))
        .anyMatch(text ->
            text.startsWith(
                "warn rpc address: 192.0.2.1:7373 is not on the loopback interface; RPC is not encrypted and requires no key"));
  }

  /** The sizes are those of a real agent; DoctorIT compares them with Serf. */
  @Test
  void namesThePortsThatListenOnTheNetwork() {
    Map<String, String> flags = new TreeMap<>(Map.of("--api-listen", "127.0.0.1:8500"));
    assertThat(texts(found(found -> MachineChecks.network(load(flags), found))))
        .containsExactly("ok network: no port of serf-handler is open to other machines");
    flags.putAll(
        Map.of(
            "--dns-listen",
            "0.0.0.0:53",
            "--peer-listen",
            "[::]:7947",
            "--peer-secret",
            "0123456789abcdef"));
    assertThat(texts(found(found -> MachineChecks.network(load(flags), found))))
        .hasSize(2)
        .startsWith(
            "ok network: configured to listen on the network: 0.0.0.0:53 (DNS, no authentication), [::]:7947 (peer port, requires the secret)")
        .anyMatch(line -> line.startsWith("warn network: the DNS server at 0.0.0.0:53 listens"));
  }

  @Test
  void warnsAboutAnApiOnTheNetworkWithoutTls() {
    for (String address : List.of("0.0.0.0:8500", "[::]:8500", "10.0.0.1:8500")) {
      Map<String, String> flags =
          new TreeMap<>(Map.of("--api-listen", address, "--api-token", "0123456789abcdef"));
      assertThat(texts(found(found -> MachineChecks.network(load(flags), found))))
          .anyMatch(line -> line.startsWith("warn network: the HTTP API at " + address));
      flags.putAll(Map.of("--api-cert-file", "api.crt", "--api-key-file", "api.key"));
      assertThat(texts(found(found -> MachineChecks.network(load(flags), found))))
          .containsExactly(
              "ok network: configured to listen on the network: "
                  + address
                  + " (HTTP API, requires the token)");
    }
  }

  private static Settings load(Map<String, String> flags) {
    return SettingsLoader.load(Map.of(), flags);
  }

  @Test
  void countsTheEncodedSizeOfTags() {
    assertThat(Node.encodedSize(Map.of())).isEqualTo(2);
    assertThat(Node.encodedSize(Map.of("role", "web"))).isEqualTo(2 + 5 + 4);
    assertThat(Node.encodedSize(Map.of("a", "x".repeat(31)))).isEqualTo(2 + 2 + 32);
    assertThat(Node.encodedSize(Map.of("a", "x".repeat(32)))).isEqualTo(2 + 2 + 35);
    assertThat(Node.encodedSize(Map.of("ä", ""))).isEqualTo(2 + 3 + 1);
    Map<String, String> many = new TreeMap<>();
    for (int i = 0; i < 16; i++) {
      many.put("k" + (char) ('a' + i), "");
    }
    assertThat(Node.encodedSize(many)).isEqualTo(4 + 16 * 4);
  }

  @Test
  void warnsIfTheTagsAreCloseToTheLimit() {
    assertThat(tagChecks(Map.of("a", "x".repeat(454)), List.of()).get(0).result())
        .isEqualTo(Findings.Result.WARN);
    assertThat(tagChecks(Map.of("a", "x".repeat(453)), List.of()).get(0))
        .hasToString("ok own tags: 460 of 512 bytes");
    Map<String, String> compact = Map.of("a", "x".repeat(460), "svc", "p/web:80");
    assertThat(tagChecks(compact, List.of()).get(0).remedy())
        .isEqualTo("remove unused tags, or use shorter names");
    Map<String, String> longForm =
        Map.of(
            "a",
            "x".repeat(420),
            "products",
            "p",
            "p.service_type",
            "web",
            "p.web.service_port",
            "80");
    assertThat(tagChecks(longForm, List.of()).get(0).remedy()).endsWith(" by svc=p/web:80");
  }

  @Test
  void acceptsANodeThatOnlyConsumes() {
    assertThat(tagChecks(Map.of("products", "p"), List.of()).get(1).result())
        .isEqualTo(Findings.Result.OK);
  }

  @Test
  void checksDirectories() throws IOException {
    assertThat(found(found -> FileChecks.directory(directory, found)))
        .extracting(Check::result)
        .containsOnly(Findings.Result.OK);
    assertThat(texts(found(found -> FileChecks.directory(directory.resolve("a/b"), found))))
        .containsExactly(
            "warn conf dir: "
                + directory
                + "/a/b does not exist yet; the first run creates it - run: serf-handler members");
    Path file = Files.writeString(directory.resolve("file"), "");
    assertThat(texts(found(found -> FileChecks.directory(file, found))))
        .containsExactly(
            "fail conf dir: " + file + " is not a directory - move it away, or set --conf-dir");
  }

  @Test
  void checksTheStatusOfTheDaemon() throws IOException {
    assertThat(texts(status(pid -> true, StatusChecks::daemon)))
        .containsExactly("ok resident agent: the daemon has never run with this directory");
    Path file = Files.createDirectory(directory.resolve(".serf-handler")).resolve("status.json");
    Files.writeString(file, status("following", "[]"));
    assertThat(texts(status(pid -> pid == 77, StatusChecks::daemon)))
        .containsExactly(
            "ok resident agent: process 77 has been connected to a:1 since 2026, 6 instances in its files");
    assertThat(texts(status(pid -> false, StatusChecks::daemon)))
        .containsExactly(
            "warn resident agent: process 77 exited unexpectedly; its state was following - start it again");
    Files.writeString(file, status("agent-away", "[]"));
    assertThat(texts(status(pid -> true, StatusChecks::daemon)))
        .containsExactly(
            "warn resident agent: process 77 is disconnected from the Serf agent since 2026: cannot reach x");
    Files.writeString(file, status("stopped", "[]"));
    assertThat(texts(status(pid -> true, StatusChecks::daemon)))
        .containsExactly("ok resident agent: stopped at 2026");
    Files.writeString(file, "broken");
    assertThat(texts(status(pid -> true, StatusChecks::daemon)))
        .singleElement()
        .asString()
        .startsWith("warn resident agent: " + file + " cannot be read: ")
        .endsWith(" - delete it");
  }

  /**
   * With a Serf agent, {@code doctor} queries the whole cluster; ClusterProblemsIT tests that case.
   */
  @Test
  void showsTheProblemsOfTheDaemonWithoutSerf() throws IOException {
    Path folder = Files.createDirectory(directory.resolve(".serf-handler"));
    Files.writeString(folder.resolve("status.json"), status("agent-away", "[]"));
    Problem file =
        Problem.critical(ProblemCode.FILE_OUTDATED, "a.cfg is out of date").because("no space");
    Problem other = Problem.warning(Problem.Kind.FILE, "b.cfg waits").fix("publish shop/db");
    Path list = folder.resolve("problems.json");
    Files.writeString(
        list, ProblemList.json(List.of(file, other)).put("pid", 77).build().compact());
    assertThat(texts(status(pid -> pid == 77, ChecksTest::problems)))
        .containsExactly(
            "fail file: a.cfg is out of date: no space",
            "warn file: b.cfg waits - publish shop/db");
    assertThat(status(pid -> pid == 77, ChecksTest::problems))
        .extracting(Findings.Check::code)
        .containsExactly("file_outdated", "other");
    assertThat(status(pid -> false, ChecksTest::problems)).as("it has ended").isEmpty();
    Files.writeString(list, ProblemList.json(List.of(file)).put("pid", 76).build().compact());
    assertThat(status(pid -> true, ChecksTest::problems)).as("of an earlier one").isEmpty();
  }

  private static void problems(StatusChecks checks) {
    checks.problems(
        Settings.defaults(),
        ConfigStoreSettings.open(Settings.defaults(), notice -> {}),
        Optional.empty());
  }

  @Test
  void waitsForAnAgentThatWasJustStarted() throws IOException {
    Path file = Files.createDirectory(directory.resolve(".serf-handler")).resolve("status.json");
    Process started = new ProcessBuilder("sleep", "60").start();
    try {
      Files.writeString(file, "{\"pid\": %d}".formatted(started.pid()));
      Files.writeString(file.resolveSibling("problems.json"), Files.readString(file));
      AtomicInteger looks = new AtomicInteger();
      BooleanSupplier isReady = () -> looks.incrementAndGet() == 3;
      Settings settings = SettingsLoader.load(Map.of(), Map.of("--conf-dir", directory.toString()));
      StartingAgent.await(settings, resident(), pid -> false, isReady);
      assertThat(looks).hasValue(0);
      StartingAgent.await(settings, resident(), pid -> true, isReady);
      assertThat(looks).hasValue(3);
    } finally {
      started.destroy();
    }
  }

  @Test
  void reportsSettingsThatTheAgentHasNotReloaded() throws IOException {
    Path settings = Files.writeString(directory.resolve("a.yml"), "products: p\n");
    String read =
        SettingsLoader.load(Map.of(), Map.of("--config", settings.toString())).fileVersion();
    Path file = Files.createDirectory(directory.resolve(".serf-handler")).resolve("status.json");
    Files.writeString(
        file, status("following", "[]").replace("{\n", "{\n\"settings\": \"" + read + "\",\n"));
    assertThat(texts(status(pid -> true, StatusChecks::daemon)).get(0)).startsWith("ok ");
    Files.setLastModifiedTime(settings, FileTime.from(NOW));
    assertThat(texts(status(pid -> true, StatusChecks::daemon)))
        .containsExactly(
            "warn resident agent: "
                + settings
                + " was changed after process 77 read it - run: systemctl reload serf-handler (or: kill -HUP 77); if that fails, check its log");
    Files.delete(settings);
    assertThat(texts(status(pid -> true, StatusChecks::daemon)).get(0)).startsWith("ok ");
  }

  @Test
  void reportsADropInThatTheAgentHasNotRead() throws IOException {
    Path settings = Files.writeString(directory.resolve("a.yml"), "products: p\n");
    String read = SettingsLoader.fileVersion(settings);
    Path file = Files.createDirectory(directory.resolve(".serf-handler")).resolve("status.json");
    Files.writeString(
        file, status("following", "[]").replace("{\n", "{\n\"settings\": \"" + read + "\",\n"));
    Files.writeString(Files.createDirectory(directory.resolve("a.yml.d")).resolve("b.yml"), "");
    assertThat(texts(status(pid -> true, StatusChecks::daemon)).get(0))
        .startsWith("warn resident agent: " + settings + " or one of its drop-ins was changed");
  }

  private static String status(String state, String failures) {
    return """
    {
        "state": "%s",
        "since": "2026",
        "pid": 77,
        "agentAddr": "a:1",
        "agentName": "web1",
        "lastError": "cannot reach x",
        "instances": 6,
        "failures": %s
    }
    """
        .formatted(state, failures);
  }

  @Test
  void checksTheClock() throws IOException {
    assertThat(clock(NOW)).startsWith("ok clock: ");
    assertThat(clock(Instant.EPOCH)).startsWith("fail clock: ");
    Path file = Files.writeString(directory.resolve("services.json"), "{}");
    Files.setLastModifiedTime(file, FileTime.from(NOW.plusSeconds(3600)));
    assertThat(clock(NOW))
        .startsWith(
            "warn clock: "
                + file
                + " has a modification time in the future: the clock was set back");
    Files.setLastModifiedTime(file, FileTime.from(NOW));
    assertThat(clock(NOW)).startsWith("ok clock: ");
  }

  private static List<Check> found(Consumer<Findings> check) {
    Findings found = new Findings();
    check.accept(found);
    return found.list();
  }

  private List<Check> status(LongPredicate isAlive, Consumer<StatusChecks> check) {
    return found(found -> check.accept(new StatusChecks(resident(), isAlive, found)));
  }

  private AgentClient resident() {
    return new AgentClient(
        SettingsLoader.load(Map.of(), Map.of("--conf-dir", directory.toString())));
  }

  private String clock(Instant now) {
    return texts(found(found -> MachineChecks.clock(now, directory, found))).get(0);
  }

  private static List<Check> owners(Path directory) {
    return found(found -> FileChecks.owners(directory, found));
  }

  private static List<Check> tagChecks(Map<String, String> own, List<Member> others) {
    List<Member> members = new ArrayList<>(others);
    members.add(member("self", own));
    AgentStats stats = new AgentStats(Map.of("agent", Map.of("name", "self"), "tags", own));
    return found(found -> AgentChecks.tags(stats, Catalog.of(members), found));
  }

  private static Member member(String name, Map<String, String> tags) {
    InetAddress host = InetAddress.getLoopbackAddress();
    return new Member(name, host, 1, tags, MemberStatus.ALIVE);
  }

  private static List<String> texts(List<Check> checks) {
    return checks.stream().map(Check::toString).toList();
  }

  private String checked(Path store, Set<String> products) {
    return texts(found(found -> SourceCheck.run(new DirectorySource(store), products, found)))
        .get(0);
  }

  @Test
  void checksTheWatchedDirectory() throws IOException {
    Path missing = directory.resolve("missing");
    assertThat(checked(missing, Set.of()))
        .startsWith("fail watch: the directory " + missing + " cannot be read");
    Path file = directory.resolve("config/shop/db.yml");
    Files.createDirectories(file.getParent());
    Files.writeString(file, "a: 1");
    assertThat(checked(directory, Set.of()))
        .startsWith("warn watch: directory " + directory + ": no configuration found; ")
        .contains("not read: config/shop/db.yml: nested too deeply")
        .contains("PRODUCT/KEY.json");
    assertThat(checked(directory.resolve("config"), Set.of()))
        .startsWith("ok watch: ")
        .endsWith(": 1 key");
    assertThat(checked(directory.resolve("config"), Set.of("shops")))
        .endsWith("1 key; no node belongs to the product shop - did you mean shops?");
    Files.writeString(file, "a: [");
    assertThat(checked(directory.resolve("config"), Set.of()))
        .contains(": 0 keys; 1 cannot be used: shop/db: not YAML")
        .endsWith(" - correct them in the configuration source");
    for (int i = 0; i < 6; i++) {
      Files.writeString(file.resolveSibling("many" + i + ".yml"), "a: [");
    }
    assertThat(checked(directory.resolve("config"), Set.of()).split(": not YAML", -1)).hasSize(6);
  }

  @Test
  void distinguishesASecretFromTheNameOfItsFile() throws IOException {
    Path password = Files.writeString(directory.resolve("pw"), "x");
    Path config =
        Files.writeString(
            directory.resolve("s.yml"), "etcd.user: a\netcd.password_file: " + password);
    Settings settings = SettingsLoader.load(Map.of(), Map.of("--config", config.toString()));
    assertThat(texts(found(found -> SettingsChecks.run(settings, Map.of(), found))))
        .noneMatch(text -> text.contains("contains etcd.password"));
  }
}
