package io.github.serfhandler.app.settings;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.github.serfhandler.source.DeletePolicy;
import io.github.serfhandler.source.ValueFormat;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SettingsLoaderTest {
  @TempDir Path directory;

  @Test
  void hasDefaultsForAllRequiredSettings() {
    Settings settings = Settings.defaults();
    assertThat(settings.value(SettingsTable.RPC_ADDR)).hasToString("127.0.0.1/<unresolved>:7373");
    assertThat(settings.get(SettingsTable.RPC_AUTH)).isEmpty();
    assertThat(settings.value(SettingsTable.RPC_TIMEOUT)).isEqualTo(Duration.ofSeconds(10));
    assertThat(settings.value(SettingsTable.CONF_DIR)).isEqualTo(Path.of("conf"));
    assertThat(settings.get(SettingsTable.PRODUCTS)).isEmpty();
    assertThat(settings.value(SettingsTable.OBSERVE)).isEmpty();
    assertThat(settings.value(SettingsTable.HOSTS_SLOTS)).isEqualTo(4);
    assertThat(settings.value(SettingsTable.GUARD)).isTrue();
    assertThat(settings.value(SettingsTable.GUARD_WINDOW)).isEqualTo(Duration.ofSeconds(30));
    assertThat(settings.value(SettingsTable.GUARD_FRACTION)).isEqualTo(0.5);
    assertThat(settings.value(SettingsTable.GUARD_MINIMUM)).isEqualTo(2);
    assertThat(settings.value(SettingsTable.GUARD_HOLD)).isEqualTo(Duration.ofMinutes(10));
    assertThat(settings.value(SettingsTable.POLL_PROBE)).isEqualTo(Duration.ofMillis(250));
    assertThat(settings.value(SettingsTable.POLL_MEMBERS_MAX)).isEqualTo(Duration.ofSeconds(30));
    assertThat(settings.value(SettingsTable.CONFIG_SYNC)).isTrue();
    assertThat(settings.value(SettingsTable.CONFIG_SYNC_MAX)).isEqualTo(Duration.ofSeconds(60));
    assertThat(settings.value(SettingsTable.CONFIG_HISTORY)).isEqualTo(10);
    assertThat(settings.value(SettingsTable.CONFIG_TRUSTED)).isEmpty();
    assertThat(settings.get(SettingsTable.SIGNING_KEY_FILE)).isEmpty();
    assertThat(settings.value(SettingsTable.EVENT_LIMIT)).isEqualTo(512);
    assertThat(settings.value(SettingsTable.QUERY_LIMIT)).isEqualTo(1024);
    assertThat(settings.get(SettingsTable.PEER_LISTEN)).isEmpty();
    assertThat(settings.get(SettingsTable.PEER_SECRET)).isEmpty();
    assertThat(settings.value(SettingsTable.LOG_LEVEL)).isEqualTo(System.Logger.Level.INFO);
    assertThat(settings.origin(SettingsTable.RPC_ADDR)).hasToString("default");
  }

  @Test
  void prefersFlagsToEnvironmentToFileToDefault() throws IOException {
    Path file = write("rpc: {addr: 'file:1', timeout: 1s}\nconf_dir: file\nhosts: {slots: 8}\n");
    Settings settings =
        SettingsLoader.load(
            Map.of("SERF_RPC_ADDR", "variable:2", "SERF_HANDLER_CONF_DIR", "variable"),
            Map.of("--config", file.toString(), "--rpc-addr", "flag:3"));
    assertThat(settings.text(SettingsTable.RPC_ADDR)).isEqualTo("flag:3");
    assertThat(settings.origin(SettingsTable.RPC_ADDR)).hasToString("--rpc-addr");
    assertThat(settings.text(SettingsTable.CONF_DIR)).isEqualTo("variable");
    assertThat(settings.origin(SettingsTable.CONF_DIR)).hasToString("SERF_HANDLER_CONF_DIR");
    assertThat(settings.text(SettingsTable.HOSTS_SLOTS)).isEqualTo("8");
    assertThat(settings.origin(SettingsTable.HOSTS_SLOTS)).hasToString(file + ":3");
    assertThat(settings.text(SettingsTable.GUARD)).isEqualTo("on");
    assertThat(settings.origin(SettingsTable.GUARD)).isEqualTo(Origin.DEFAULT);
  }

  /** Read-only commands use the valid settings of a file that contains a mistake. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "gard.hold: 30m",
        "guard.hold: 30",
        "hosts: {slots: 8",
        "hosts: [",
        "observe: 'blog",
        "observe: \"blog",
        "observe:\n\t- blog",
        "observe: blog: public",
        "<<<<<<< HEAD",
        "peer.secret_file: /none/secret"
      })
  void keepsWhatIsRightBesideAMistake(String mistake) throws IOException {
    Path file = write("rpc: {addr: 'file:1'}\n" + mistake + "\nconf_dir: here\n");
    SettingsException e =
        catchThrowableOfType(
            SettingsException.class,
            () -> SettingsLoader.load(Map.of(), Map.of("--config", file.toString())));
    Settings rest = e.validSettings().orElseThrow();
    assertThat(rest.problems()).isEqualTo(e.problems()).isNotEmpty();
    assertThat(rest.text(SettingsTable.RPC_ADDR)).isEqualTo("file:1");
    assertThat(rest.text(SettingsTable.CONF_DIR)).isEqualTo("here");
  }

  @Test
  void whatTheUserHasTypedMustBeRight() {
    for (Map<String, String> flags :
        List.of(Map.of("--config", "/none.yml"), Map.of("--rpc-addr", "x"))) {
      SettingsException e =
          catchThrowableOfType(SettingsException.class, () -> SettingsLoader.load(Map.of(), flags));
      assertThat(e.validSettings()).isEmpty();
    }
  }

  @Test
  void passesTheLocationOfTheAgentAndTheSettingsToPrograms() throws IOException {
    assertThat(SettingsLoader.load(Map.of(), Map.of()).variables()).isEmpty();
    Path file = write("rpc: {addr: '127.0.0.2:7373'}\n");
    assertThat(SettingsLoader.load(Map.of(), Map.of("--config", file.toString())).variables())
        .containsOnly(
            Map.entry("SERF_RPC_ADDR", "127.0.0.2:7373"),
            Map.entry("SERF_HANDLER_CONFIG", file.toAbsolutePath().toString()));
  }

  /** Loads the file both unchanged and with all commented-out settings enabled. */
  @Test
  void readsTheFileOfThePackage() throws IOException {
    Path packaged = Path.of("../packaging/serf-handler.yml");
    Path secret = Files.writeString(directory.resolve("secret"), "at least 16 letters");
    String all =
        Files.readString(packaged)
            .replaceAll("(?m)^#(?=[a-z])", "")
            .replaceAll("(?<=_file: ).*", secret.toString());
    for (Path file : List.of(packaged, write(all))) {
      Settings settings = SettingsLoader.load(Map.of(), Map.of("--config", file.toString()));
      assertThat(settings.value(SettingsTable.CONF_DIR))
          .isEqualTo(Path.of("/var/lib/serf-handler"));
    }
  }

  @Test
  void aFlagForTheFileOverridesTheEnvironment() throws IOException {
    Path one = write("conf_dir: one\n");
    Path two = Files.writeString(directory.resolve("two.yml"), "conf_dir: two\n");
    Map<String, String> environment = Map.of("SERF_HANDLER_CONFIG", one.toString());
    assertThat(SettingsLoader.load(environment, Map.of()).value(SettingsTable.CONF_DIR))
        .isEqualTo(Path.of("one"));
    assertThat(
            SettingsLoader.load(environment, Map.of("--config", two.toString()))
                .value(SettingsTable.CONF_DIR))
        .isEqualTo(Path.of("two"));
  }

  @Test
  void readsTheDefaultFileOnlyIfNoOtherIsNamed() throws IOException {
    Path standard = write("conf_dir: service\n");
    Path other = Files.writeString(directory.resolve("other.yml"), "hosts.slots: 8\n");
    Settings settings = load(Map.of(), Map.of(), standard);
    assertThat(settings.value(SettingsTable.CONF_DIR)).isEqualTo(Path.of("service"));
    assertThat(settings.origin(SettingsTable.CONF_DIR)).hasToString(standard + ":1");
    assertThat(settings.get(SettingsTable.CONFIG)).contains(standard);
    for (String file : List.of(other.toString(), "/dev/null")) {
      assertThat(load(Map.of(), Map.of("--config", file), standard).value(SettingsTable.CONF_DIR))
          .isEqualTo(Path.of("conf"));
      assertThat(
              load(Map.of("SERF_HANDLER_CONFIG", file), Map.of(), standard)
                  .value(SettingsTable.CONF_DIR))
          .isEqualTo(Path.of("conf"));
    }
    assertThat(
            load(Map.of(), Map.of(), directory.resolve("none.yml")).value(SettingsTable.CONF_DIR))
        .isEqualTo(Path.of("conf"));
  }

  @Test
  void reportsADefaultFileThatCannotBeRead() throws IOException {
    Path link = Files.createSymbolicLink(directory.resolve("link.yml"), Path.of("gone.yml"));
    SettingsException e =
        catchThrowableOfType(SettingsException.class, () -> load(Map.of(), Map.of(), link));
    assertThat(e)
        .hasMessageStartingWith(link + ": ")
        .hasMessageEndingWith("; --config=/dev/null ignores this file");
  }

  @Test
  void readsOnlyTheSecretsThatTheCommandUses() throws IOException {
    Path file =
        write(
            """
            rpc.auth_file: /none/rpc.key
            peer: {listen: '10.0.0.1:7947', secret_file: /none/peer.secret}
            etcd: {user: me, password_file: /none/etcd.password}
            """);
    assertThat(
            SettingsLoader.load(Map.of(), Map.of(), file, List.of(SettingsTable.CONF_DIR), false)
                .text(SettingsTable.PEER_LISTEN))
        .isEqualTo("10.0.0.1:7947");
    SettingsException e =
        catchThrowableOfType(
            SettingsException.class,
            () ->
                SettingsLoader.load(
                    Map.of(), Map.of(), file, List.of(SettingsTable.RPC_AUTH), false));
    assertThat(e.problems())
        .singleElement()
        .asString()
        .startsWith(file + ":1: rpc.auth_file: /none/rpc.key: ");
  }

  @Test
  void ignoresAnEmptyVariable() {
    Map<String, String> environment = Map.of("SERF_RPC_ADDR", "", "SERF_HANDLER_CONFIG", "");
    assertThat(SettingsLoader.load(environment, Map.of()).origin(SettingsTable.RPC_ADDR))
        .isEqualTo(Origin.DEFAULT);
  }

  @Test
  void distinguishesAnEmptyFromAMissingProductList() {
    assertThat(SettingsLoader.load(Map.of(), Map.of("--products", "")).get(SettingsTable.PRODUCTS))
        .contains(List.of());
    assertThat(Settings.defaults().get(SettingsTable.PRODUCTS)).isEmpty();
  }

  @Test
  void reportsAllProblemsWithLocationValueAndFix() throws IOException {
    Path file = write("rpc:\n  adr: x\nguard:\n  window: 30 parsecs\nhosts: {slots: 0}\n");
    assertThat(
            problems(
                Map.of("SERF_HANDLER_GUARD_MINIMUM", "few"),
                Map.of("--config", file.toString(), "--log-level", "debgu")))
        .satisfiesExactly(
            key -> assertThat(key).startsWith(file + ":2: rpc.adr: ").contains("rpc.addr"),
            window ->
                assertThat(window)
                    .startsWith(file + ":4: guard.window: \"30 parsecs\"")
                    .contains("1s, 30s"),
            slots ->
                assertThat(slots).startsWith(file + ":5: hosts.slots: \"0\"").contains("1 to 256"),
            minimum ->
                assertThat(minimum)
                    .startsWith("SERF_HANDLER_GUARD_MINIMUM: \"few\"")
                    .contains("1 to 100000"),
            level ->
                assertThat(level)
                    .startsWith("--log-level: \"debgu\"")
                    .contains("error, warn, info, debug", "debug?"));
  }

  @Test
  void checksOverriddenValuesInTheFileToo() throws IOException {
    Path file = write("conf_dir: ''\n");
    assertThat(problems(Map.of(), Map.of("--config", file.toString(), "--conf-dir", "x")))
        .containsExactly(
            file + ":1: conf_dir: \"\" is not a path; use, for example, /etc/serf-handler");
  }

  @Test
  void rejectsConflictingDurations() {
    assertThat(problems(Map.of(), Map.of("--poll-probe", "40s")))
        .containsExactly(
            "--poll-probe: poll.probe (40s) is longer than poll.members_max (30s); decrease the first or increase the second");
    assertThat(problems(Map.of(), Map.of("--guard-hold", "2s")))
        .containsExactly(
            "--guard-hold: guard.window (30s) is longer than guard.hold (2s); decrease the first or increase the second");
  }

  @Test
  void readsTheKeyFromItsFile() throws IOException {
    for (String text : List.of("hunter2", "hunter2\n", "hunter2\r\n")) {
      Path key = Files.writeString(directory.resolve("key"), text);
      Settings settings = SettingsLoader.load(Map.of(), Map.of("--rpc-auth-file", key.toString()));
      assertThat(settings.get(SettingsTable.RPC_AUTH).orElseThrow().reveal()).isEqualTo("hunter2");
      assertThat(settings.text(SettingsTable.RPC_AUTH)).isEqualTo("(hidden)");
      assertThat(settings.origin(SettingsTable.RPC_AUTH)).hasToString("--rpc-auth-file");
    }
  }

  @Test
  void usesTheKeyWithTheHighestPrecedence() throws IOException {
    Path key = Files.writeString(directory.resolve("key"), "from-file\n");
    Map<String, String> file = Map.of("SERF_HANDLER_RPC_AUTH_FILE", key.toString());
    assertThat(SettingsLoader.load(file, Map.of("--rpc-auth", "flag")).get(SettingsTable.RPC_AUTH))
        .hasValueSatisfying(secret -> assertThat(secret.reveal()).isEqualTo("flag"));
    Map<String, String> variable = Map.of("SERF_RPC_AUTH", "variable");
    assertThat(
            SettingsLoader.load(variable, Map.of("--rpc-auth-file", key.toString()))
                .get(SettingsTable.RPC_AUTH))
        .hasValueSatisfying(secret -> assertThat(secret.reveal()).isEqualTo("from-file"));
    assertThat(SettingsLoader.load(variable, Map.of("--rpc-auth", "")).get(SettingsTable.RPC_AUTH))
        .isEmpty();
  }

  @Test
  void rejectsTwoKeysFromOneSourceWithoutShowingThem() {
    assertThat(problems(Map.of(), Map.of("--rpc-auth", "hunter2", "--rpc-auth-file", "/x")))
        .containsExactly(
            "--rpc-auth-file: rpc.auth_file: rpc.auth is also set (--rpc-auth); remove one of them");
  }

  @Test
  void explainsErrorsInAKeyFileWithoutShowingTheKey() throws IOException {
    assertThat(keyProblem("")).endsWith("is empty; write the secret to it");
    assertThat(keyProblem("hunter2\nhunter3\n"))
        .endsWith("the value has too many lines, the maximum is 1; is it the right file?");
    assertThat(keyProblem("hunter2".repeat(1000)))
        .endsWith("is longer than 4096 bytes; is it the right file?");
    assertThat(problems(Map.of(), Map.of("--rpc-auth-file", directory + "/none")))
        .singleElement()
        .asString()
        .startsWith("--rpc-auth-file: rpc.auth_file: " + directory + "/none: ");
  }

  @Test
  void readsTheSecretOfThePeerPortFromItsFile() throws IOException {
    Path secret = Files.writeString(directory.resolve("secret"), "\ufeff0123456789abcdef\r\n\r\n");
    Settings settings =
        SettingsLoader.load(
            Map.of("SERF_HANDLER_PEER_LISTEN", "10.0.0.1:7947"),
            Map.of("--peer-secret-file", secret.toString()));
    assertThat(settings.get(SettingsTable.PEER_SECRET).orElseThrow().reveal())
        .isEqualTo("0123456789abcdef");
    assertThat(settings.text(SettingsTable.PEER_SECRET)).isEqualTo("(hidden)");
    assertThat(settings.origin(SettingsTable.PEER_SECRET)).hasToString("--peer-secret-file");
    assertThat(settings.get(SettingsTable.PEER_LISTEN)).isPresent();
    assertThat(
            problems(Map.of(), Map.of("--peer-secret-file", "/x", "--peer-secret", "y".repeat(16))))
        .containsExactly(
            "--peer-secret-file: peer.secret_file: peer.secret is also set (--peer-secret); remove one of them");
  }

  @Test
  void rejectsAWeakSecretOfThePeerPort() throws IOException {
    Path secret = Files.writeString(directory.resolve("secret"), "hunter2");
    assertThat(problems(Map.of(), Map.of("--peer-secret-file", secret.toString())))
        .containsExactly(
            "--peer-secret-file: peer.secret_file: the value is shorter than 16 characters; use a long random secret");
    assertThat(problems(Map.of("SERF_HANDLER_PEER_SECRET", "hunter2"), Map.of()))
        .containsExactly(
            "SERF_HANDLER_PEER_SECRET: the value is shorter than 16 characters; use a long random secret");
  }

  @Test
  void rejectsAPeerPortWithoutASecret() {
    assertThat(problems(Map.of(), Map.of("--peer-listen", "10.0.0.1:7947")))
        .containsExactly(
            "--peer-listen: peer.listen: without a secret, anyone could read the configuration from this port; write the same secret to a file on all nodes and set peer.secret_file");
  }

  @Test
  void explainsWhyTheFileCannotBeRead() throws IOException {
    assertThat(fileProblem(directory)).isEqualTo(directory + ": is a directory; specify a file");
    Path none = directory.resolve("none.yml");
    assertThat(fileProblem(none)).isEqualTo(none + ": no such file; check the path");
    Path below = write("").resolve("x");
    assertThat(fileProblem(below)).startsWith(below + ": ");
    Path big = Files.writeString(directory.resolve("big.yml"), "# 456789\n".repeat(120_000));
    assertThat(fileProblem(big))
        .isEqualTo(big + ": is longer than 1048576 bytes; is it the right file?");
    Path latin = directory.resolve("latin.yml");
    Files.write(latin, "conf_dir: a\n# gr\u00fc\u00df\n".getBytes(StandardCharsets.ISO_8859_1));
    assertThat(fileProblem(latin)).isEqualTo(latin + ":2: is not UTF-8; save the file as UTF-8");
  }

  @Test
  void rejectsPathsThatOnlyAShellUnderstands() throws IOException {
    for (String path :
        List.of("~/conf", "~app/conf", "$HOME/conf", "${HOME}/conf", directory + "/${X}/conf")) {
      assertThat(problems(Map.of(), Map.of("--conf-dir", path)))
          .singleElement()
          .asString()
          .contains("\"" + path + "\" has a ~ or ${...}, which only a shell expands");
    }
    Files.createDirectories(directory.resolve("${X}"));
    for (String path : List.of(directory + "/${X}/conf", directory + "/~/conf", "a~b")) {
      assertThat(SettingsLoader.load(Map.of(), Map.of("--conf-dir", path)))
          .extracting(settings -> settings.value(SettingsTable.CONF_DIR))
          .isEqualTo(Path.of(path));
    }
  }

  @Test
  void readsTheSourcesToWatch() throws IOException {
    Path file =
        write(
            """
            etcd:
              endpoints: [127.0.0.1:2379, 'https://[::1]:2379']
            watch:
              keys: PRODUCT-of/KEY.json
              values: yaml
              deletes: all
              dir: /srv/config
              store: consul
              options: [url=http://a/?x=1, 'b=1,2']
            """);
    Settings settings = SettingsLoader.load(Map.of(), Map.of("--config", file.toString()));
    assertThat(settings.get(SettingsTable.ETCD_ENDPOINTS))
        .contains(List.of("127.0.0.1:2379", "https://[::1]:2379"));
    assertThat(settings.text(SettingsTable.WATCH_KEYS)).isEqualTo("PRODUCT-of/KEY.json");
    assertThat(settings.value(SettingsTable.WATCH_VALUES)).isEqualTo(ValueFormat.YAML);
    assertThat(settings.value(SettingsTable.WATCH_DELETES)).isEqualTo(DeletePolicy.ALL);
    assertThat(settings.get(SettingsTable.WATCH_DIR)).contains(Path.of("/srv/config"));
    assertThat(settings.get(SettingsTable.WATCH_STORE)).contains("consul");
    assertThat(settings.value(SettingsTable.WATCH_OPTIONS))
        .containsExactly("url=http://a/?x=1", "b=1,2");
  }

  @Test
  void rejectsInvalidStores() {
    assertThat(problems(Map.of(), Map.of("--endpoints", "ftp://a:1")))
        .singleElement()
        .asString()
        .startsWith("--endpoints: an entry is not the address of a server; use, for example,");
    for (String endpoint :
        List.of("a", "http://a", "http://me:pw@a:1", "http://a:1/x", "a:99999")) {
      assertThat(problems(Map.of(), Map.of("--endpoints", endpoint))).as(endpoint).hasSize(1);
    }
    for (String layout : List.of("/PRODUCT", "PRODUCTKEY", "PRODUCT-KEY", "/KEY/KEY/PRODUCT")) {
      assertThat(problems(Map.of(), Map.of("--keys", layout))).as(layout).hasSize(1);
    }
    assertThat(problems(Map.of(), Map.of("--user", "me")))
        .containsExactly("--user: etcd.user needs etcd.password as well; set both");
    assertThat(problems(Map.of(), Map.of("--cert", "a.pem")))
        .containsExactly("--cert: etcd.cert_file needs etcd.key_file as well; set both");
    assertThat(problems(Map.of(), Map.of("--option", "x"))).hasSize(1);
  }

  @Test
  void clientNetworksLetTheApiListenBeyondLoopback() throws IOException {
    Path file = write("api: {listen: '0.0.0.0:8500', client_networks: [10.0.0.0/8, 'fd00::1']}\n");
    Settings settings = SettingsLoader.load(Map.of(), Map.of("--config", file.toString()));
    assertThat(settings.text(SettingsTable.API_CLIENT_NETWORKS))
        .isEqualTo("10.0.0.0/8,fd00::1/128");
    Path empty = write("api: {listen: '0.0.0.0:8500', client_networks: []}\n");
    assertThat(problems(Map.of(), Map.of("--config", empty.toString())))
        .singleElement()
        .asString()
        .contains("api.token_file", "api.client_networks");
    for (String text : List.of("10.0.0.0/33", "::/129", "10.0.0.0/", "10/8", "lan", "0.0.0.0")) {
      assertThat(problems(Map.of(), Map.of("--api-client-networks", text)))
          .singleElement()
          .asString()
          .contains(text, "is not a network");
    }
  }

  @Test
  void readsWhoMayRegisterAtTheSocket() throws IOException {
    Path file = write("api: {socket: /run/api.sock, allow: [www-data, 33, '%deploy']}\n");
    Settings settings = SettingsLoader.load(Map.of(), Map.of("--config", file.toString()));
    assertThat(settings.value(SettingsTable.API_ALLOW))
        .containsExactly("www-data", "33", "%deploy");
    assertThat(problems(Map.of(), Map.of("--api-allow", "www-data")))
        .containsExactly(
            "--api-allow: api.allow: clients can be identified only on a Unix socket; set api.socket as well");
    for (String user : List.of("%", "a b", "a:b", "@deploy")) {
      assertThat(problems(Map.of(), Map.of("--api-allow", user, "--api-socket", "a")))
          .singleElement()
          .asString()
          .endsWith("use, for example, www-data, or '%wheel' for a group");
    }
    assertThat(problems(Map.of(), Map.of("--api-socket", "x".repeat(108))))
        .singleElement()
        .asString()
        .endsWith("is too long for a socket; use at most 107 bytes");
  }

  @Test
  void readsAFileWithAByteOrderMark() throws IOException {
    Path file = write("\ufeffconf_dir: x\n");
    assertThat(
            SettingsLoader.load(Map.of(), Map.of("--config", file.toString()))
                .value(SettingsTable.CONF_DIR))
        .isEqualTo(Path.of("x"));
  }

  private String keyProblem(String text) throws IOException {
    Path key = Files.writeString(directory.resolve("key"), text);
    List<String> problems = problems(Map.of(), Map.of("--rpc-auth-file", key.toString()));
    assertThat(problems).hasSize(1);
    assertThat(problems.get(0)).doesNotContain("hunter");
    return problems.get(0);
  }

  private static String fileProblem(Path file) {
    List<String> problems = problems(Map.of(), Map.of("--config", file.toString()));
    assertThat(problems).hasSize(1);
    return problems.get(0);
  }

  private static Settings load(
      Map<String, String> environment, Map<String, String> flags, Path standard) {
    return SettingsLoader.load(environment, flags, standard, SettingsTable.ALL, false);
  }

  private static List<String> problems(Map<String, String> environment, Map<String, String> flags) {
    SettingsException e =
        catchThrowableOfType(
            SettingsException.class, () -> SettingsLoader.load(environment, flags));
    assertThat(e).isNotNull();
    assertThat(e).hasMessage(String.join("\n", e.problems()));
    return e.problems();
  }

  private Path write(String yaml) throws IOException {
    return Files.writeString(directory.resolve("conf.yml"), yaml);
  }

  @Test
  void usesTheVariablesOfEtcdctlForWatchEtcdButNotForTheAgent() {
    Map<String, String> environment =
        Map.of("ETCDCTL_ENDPOINTS", "10.0.0.1:2379", "ETCDCTL_USER", "app:pa:ss");
    List<Setting<?>> watching =
        List.of(SettingsTable.ETCD_ENDPOINTS, SettingsTable.ETCD_USER, SettingsTable.ETCD_PASSWORD);
    Settings settings = SettingsLoader.load(environment, Map.of(), null, watching, false);
    assertThat(settings.get(SettingsTable.ETCD_ENDPOINTS)).contains(List.of("10.0.0.1:2379"));
    assertThat(settings.get(SettingsTable.ETCD_USER)).contains("app");
    assertThat(settings.currentEtcdPassword().reveal()).isEqualTo("pa:ss");
    assertThat(SettingsLoader.load(environment, Map.of()).get(SettingsTable.ETCD_ENDPOINTS))
        .isEmpty();
  }

  @Test
  void acceptsAUserOfEtcdWithItsPassword() throws IOException {
    Settings settings = SettingsLoader.load(Map.of(), Map.of("--user", "shop:pw"));
    assertThat(settings.get(SettingsTable.ETCD_USER)).contains("shop");
    assertThat(settings.currentEtcdPassword().reveal()).isEqualTo("pw");
    Path file = write("etcd: {user: app, password: old}\n");
    settings =
        SettingsLoader.load(Map.of(), Map.of("--user", "shop:pw", "--config", file.toString()));
    assertThat(settings.get(SettingsTable.ETCD_USER)).contains("shop");
    assertThat(settings.currentEtcdPassword().reveal()).isEqualTo("pw");
  }

  @Test
  void readsTheChangedPasswordOfEtcd() throws IOException {
    Path file = Files.writeString(directory.resolve("pw"), "old");
    Settings settings =
        SettingsLoader.load(Map.of(), Map.of("--user", "app", "--password-file", file.toString()));
    Files.writeString(file, "new\n");
    assertThat(settings.currentEtcdPassword().reveal()).isEqualTo("new");
    Files.delete(file);
    assertThat(settings.currentEtcdPassword().reveal()).isEqualTo("old");
  }
}
