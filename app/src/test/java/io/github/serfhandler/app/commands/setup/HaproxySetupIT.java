package io.github.serfhandler.app.commands.setup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.app.settings.FileSetting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.app.setup.RedHatPrograms;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.exec.ProgramResult;
import io.github.serfhandler.haproxy.Bind;
import io.github.serfhandler.haproxy.HaproxySettings;
import io.github.serfhandler.schedule.Poller;
import io.github.serfhandler.util.Utf8Buffer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the setup below a temporary root, with a simulated systemd and the real haproxy -c. */
class HaproxySetupIT {
  private static final String UNIT = "/lib/systemd/system/haproxy.service";
  private static final String OVERRIDE = "/etc/systemd/system/haproxy.service.d/override.conf";
  private static final String CONFIG = "/etc/haproxy/haproxy.cfg";
  private static final String DEFAULTS =
      "defaults\n  timeout connect 5s\n  timeout client 5s\n  timeout server 5s\n";
  private static final Snapshot EMPTY = Snapshot.of(View.EMPTY);

  @TempDir Path root;
  private final Set<String> active = new HashSet<>(Set.of("haproxy", "serf-handler"));
  private final List<String> controls = new ArrayList<>();
  private final List<String> output = new ArrayList<>();
  private final List<String> warnings = new ArrayList<>();
  private final RedHatPrograms redHat = new RedHatPrograms();
  private boolean isServing = true;
  private String web = "";
  private List<String> protocols = List.of();

  @BeforeEach
  void installDebian() throws IOException {
    Files.createDirectories(root.resolve("run/systemd/system"));
    write(HaproxySetup.SETTINGS_FILE, "# nothing\n");
    write(CONFIG, DEFAULTS);
    write(
        UNIT,
        """
        [Service]
        EnvironmentFile=-/etc/default/haproxy
        Environment="CONFIG=/etc/haproxy/haproxy.cfg" "EXTRAOPTS=-S /run/haproxy-master.sock"
        ExecStart=/usr/sbin/haproxy -Ws -f $CONFIG $EXTRAOPTS
        ExecReload=/usr/sbin/haproxy -Ws -f $CONFIG -c -q $EXTRAOPTS
        ExecReload=/bin/kill -USR2 $MAINPID
        """);
    try (ServerSocket free = listen()) {
      web = "shop/web=127.0.0.1:" + free.getLocalPort();
    }
  }

  @Test
  void writesTheFileThatTheDaemonWouldGenerate() throws Exception {
    assertThat(setUp(web)).isTrue();
    assertThat(controls).containsExactly("restart haproxy", "restart serf-handler");
    assertThat(path(HaproxySetup.GENERATED))
        .hasContent(daemonText())
        .content()
        .contains("option redispatch", "option idle-close-on-response")
        .doesNotContain("defaults");
    assertThat(path(CONFIG)).hasContent(DEFAULTS);
  }

  @Test
  void changesNothingTheSecondTimeAlthoughHaproxyHoldsThePort() throws Exception {
    setUp(web);
    try (ServerSocket haproxy = new ServerSocket(bind(web).port(), 1, loopback())) {
      assertThat(setUp("shop/web=127.0.0.1:" + haproxy.getLocalPort())).isFalse();
    }
    assertThat(controls).isEmpty();
    assertThat(output).isEmpty();
  }

  @Test
  void changesTheProtocolOfOneServiceWithAReload() throws Exception {
    setUp(web);
    protocols = List.of("web=grpc", "tcp");
    assertThat(setUp(web)).isTrue();
    assertThat(controls).containsExactly("reload serf-handler");
    assertThat(daemonText()).contains("mode http", "proto h2");
    assertThat(setUp(web)).isFalse();
  }

  @Test
  void rejectsAnUnknownProtocolAndOneWithoutABind() {
    protocols = List.of("web=h2");
    assertThatThrownBy(() -> setUp(web)).hasMessageContainingAll("--protocol", "h2", "grpc");
    protocols = List.of("rpc=grpc");
    assertThatThrownBy(() -> setUp(web)).hasMessageContainingAll("rpc", "no --bind");
  }

  @Test
  void addsAMasterSocketOnlyIfTheUnitHasNone() throws Exception {
    setUp(web);
    assertThat(path(HaproxyUnit.DROP_IN)).content().doesNotContain(" -S ");
    write("/etc/default/haproxy", "EXTRAOPTS=\n");
    setUp(web);
    assertThat(path(HaproxyUnit.DROP_IN)).content().containsOnlyOnce(" -S ");
  }

  @Test
  void replacesEarlierBindsWithAReload() throws Exception {
    setUp(web);
    String other = web.replace("shop/web", "blog/api");
    setUp(other);
    assertThat(output).startsWith("replace the binds " + web + " with " + other);
    assertThat(controls).containsExactly("reload serf-handler");
    assertThat(path(HaproxySetup.GENERATED))
        .content()
        .contains("listen blog_api")
        .doesNotContain("listen shop_web");
  }

  @Test
  void keepsTheOptionsAndCommandsOfTheUser() throws Exception {
    write("/etc/default/haproxy", "#CONFIG=/none\nEXTRAOPTS=\"-de -L lb1\"\n");
    write(
        OVERRIDE,
        "[Service]\nExecStart=\nExecStart=/usr/sbin/haproxy \\\n-f ${CONFIG} $EXTRAOPTS\n");
    setUp(web);
    assertThat(path(HaproxyUnit.DROP_IN))
        .content()
        .endsWith(
            """
            ExecStart=
            ExecStart=/usr/sbin/haproxy  -f ${CONFIG} $EXTRAOPTS -f %1$s
            ExecReload=
            ExecReload=/usr/sbin/haproxy -Ws -f $CONFIG -c -q $EXTRAOPTS -f %1$s
            ExecReload=/bin/kill -USR2 $MAINPID
            """
                .formatted(HaproxySetup.GENERATED));
    assertThat(path(HaproxySetup.SETTINGS_DROP_IN))
        .content()
        .contains("'-f', '" + CONFIG + "', '-de', '-L', 'lb1', '-c', '-f', '{}']");
  }

  @Test
  void extendsAndStartsTheUnitOfFedora() throws Exception {
    active.clear();
    write("/etc/sysconfig/haproxy", "OPTIONS=\"\"\n");
    write("/etc/haproxy/conf.d/own.cfg", "backend own\n");
    write(
        UNIT,
        """
        [Service]
        EnvironmentFile=-/etc/sysconfig/haproxy
        Environment="CONFIG=/etc/haproxy/haproxy.cfg" "CFGDIR=/etc/haproxy/conf.d"
        ExecStartPre=/usr/sbin/haproxy -f $CONFIG -f $CFGDIR -c -q $OPTIONS
        ExecStart=/usr/sbin/haproxy -Ws -f $CONFIG -f $CFGDIR $OPTIONS
        """);
    setUp(web);
    assertThat(controls).containsExactly("start haproxy", "start serf-handler");
    assertThat(path(HaproxyUnit.DROP_IN))
        .content()
        .contains("-c -q $OPTIONS -f " + HaproxySetup.GENERATED);
  }

  @Test
  void extendsAUnitThatListsItsFilesAfterADoubleDash() throws Exception {
    write(OVERRIDE, "[Service]\nExecStart=\nExecStart=/usr/sbin/haproxy -Ws -- $CONFIG\n");
    setUp(web);
    assertThat(path(HaproxyUnit.DROP_IN))
        .content()
        .contains(
            "haproxy -S /run/haproxy-master.sock,mode,600 -Ws -- $CONFIG "
                + HaproxySetup.GENERATED);
    assertThat(daemonText()).contains("option redispatch 1");
  }

  @Test
  void refusesThePortOfAFrontendInADirectoryOfTheEnvironmentFile() throws IOException {
    write("/etc/default/haproxy", "EXTRAOPTS=\"-f /etc/haproxy/conf.d\"\n");
    write("/etc/haproxy/conf.d/own.cfg", "frontend own\n  bind :" + bind(web).port() + "\n");
    assertRefused("/etc/haproxy/conf.d/own.cfg already has \"bind :");
  }

  @Test
  void printsTheCommandsForSelinuxAndFirewalldAlsoIfHaproxyFails() {
    redHat.selinux = "Enforcing";
    active.add("firewalld");
    isServing = false;
    assertThatThrownBy(() -> setUp(web.replace("127.0.0.1", "*"))).hasMessageContaining("undone");
    assertThat(warnings).hasSize(2);
    assertThat(warnings.get(0)).endsWith("setsebool -P haproxy_connect_any 1");
    assertThat(warnings.get(1)).endsWith("--permanent --add-port=" + bind(web).port() + "/tcp");
  }

  @Test
  void onlyPrintsInADryRun() throws Exception {
    assertThat(run(true, web)).isTrue();
    assertThat(output).contains("would restart haproxy.service");
    assertUnchanged();
  }

  @Test
  void saysHowToInstallHaproxy() throws IOException {
    Files.delete(path(UNIT));
    assertRefused("apt install haproxy");
  }

  @Test
  void refusesAConfigurationThatHaproxyRejects() throws IOException {
    write(CONFIG, DEFAULTS + "  wrong\n");
    assertRefused("haproxy.cfg:5]");
  }

  @Test
  void refusesTheNameOfABackendOfTheUser() throws IOException {
    write(CONFIG, DEFAULTS + "backend shop_web\n");
    assertRefused("already has \"backend shop_web\"");
  }

  @Test
  void refusesAPortThatIsInUse() throws IOException {
    try (ServerSocket other = listen()) {
      web = "shop/web=127.0.0.1:" + other.getLocalPort();
      assertRefused("port " + other.getLocalPort() + " is in use");
    }
  }

  @Test
  void refusesThePortOfAFrontendOfTheUser() throws IOException {
    write(CONFIG, DEFAULTS + "frontend own\n  bind :" + bind(web).port() + "\n");
    assertRefused(CONFIG + " already has \"bind :");
  }

  @Test
  void refusesAnHaproxyEntryOfTheUser() throws IOException {
    write(HaproxySetup.SETTINGS_FILE, "files.render: [haproxy=/etc/haproxy/serf.cfg]\n");
    assertRefused("serf-handler.yml:1: files.render already generates");
  }

  @Test
  void restoresTheFilesAndArgumentsIfHaproxyDoesNotServe() {
    isServing = false;
    assertThatThrownBy(() -> setUp(web))
        .hasMessageStartingWith("HAProxy does not serve " + web)
        .hasMessageEndingWith("were undone");
    assertThat(path(HaproxyUnit.DROP_IN)).doesNotExist();
    assertThat(path(HaproxySetup.SETTINGS_DROP_IN)).doesNotExist();
    assertThat(path("/proc/7/cmdline")).content().doesNotContain(HaproxySetup.GENERATED);
    assertThat(active).containsExactlyInAnyOrder("haproxy", "serf-handler");
  }

  private void assertRefused(String message) {
    assertThatThrownBy(() -> setUp(web)).hasMessageContaining(message);
    assertUnchanged();
  }

  private void assertUnchanged() {
    assertThat(controls).isEmpty();
    assertThat(path(HaproxySetup.SETTINGS_DROP_IN)).doesNotExist();
    assertThat(path(HaproxySetup.GENERATED)).doesNotExist();
  }

  @CanIgnoreReturnValue
  private boolean setUp(String bind) throws IOException, InterruptedException {
    return run(false, bind);
  }

  private boolean run(boolean isDryRun, String bind) throws IOException, InterruptedException {
    controls.clear();
    output.clear();
    return new HaproxySetup(new Machine(root, true, this::program), settings(), new FakeReadiness())
        .run(
            List.of(bind(bind)),
            HaproxyProtocols.parse(protocols),
            EMPTY,
            isDryRun,
            output::add,
            warnings::add);
  }

  private Settings settings() {
    return SettingsLoader.load(
        Map.of(), Map.of("--config", path(HaproxySetup.SETTINGS_FILE).toString()));
  }

  private ProgramResult program(List<String> argv) throws InterruptedException {
    if (argv.get(0).endsWith("haproxy")) {
      Stream<String> below =
          argv.stream().map(word -> word.matches("/(etc|run)/.*") ? root + word : word);
      return Machine.local().programs().run(below.toList());
    }
    if (!argv.get(0).equals("systemctl")) {
      return argv.get(0).matches("get.*|firewall-cmd") ? redHat.run(argv) : printing("");
    }
    return printing(systemctl(argv));
  }

  private static ProgramResult printing(String line) {
    return new ProgramResult(ProgramResult.End.EXITED, 0, Duration.ZERO, List.of(line), "");
  }

  private String systemctl(List<String> argv) {
    String unit = argv.get(argv.size() - 1);
    return switch (argv.get(1)) {
      case "show" ->
          switch (argv.get(2)) {
            case "--property=FragmentPath" -> Files.exists(path(UNIT)) ? UNIT : "";
            case "--property=DropInPaths" -> OVERRIDE + " " + HaproxyUnit.DROP_IN;
            case "--property=MainPID" -> active.contains(unit) ? "7" : "0";
            default -> "";
          };
      case "is-active" -> active.contains(unit) ? "active" : "inactive";
      case "is-enabled" -> "enabled";
      case "daemon-reload", "enable", "reset-failed" -> "";
      default -> {
        control(argv.get(1), unit);
        yield "";
      }
    };
  }

  private void control(String verb, String unit) {
    controls.add(verb + " " + unit);
    if (verb.equals("stop")) {
      active.remove(unit);
    } else if (verb.equals("reload") && unit.equals("serf-handler")) {
      write(HaproxySetup.GENERATED, daemonText());
    } else if ((active.add(unit) || verb.equals("restart")) && unit.equals("haproxy")) {
      String extra = Files.exists(path(HaproxyUnit.DROP_IN)) ? HaproxySetup.GENERATED : "";
      write("/proc/7/cmdline", "haproxy\0" + extra);
    }
  }

  /** Returns the file that the daemon generates from the current settings. */
  private String daemonText() {
    Utf8Buffer text = new Utf8Buffer();
    FileSetting.specs(settings()).stream()
        .filter(file -> file.path().equals(Path.of(HaproxySetup.GENERATED)))
        .forEach(file -> file.renderer().at(path(HaproxySetup.GENERATED)).render(EMPTY, text));
    return new String(text.toByteArray(), UTF_8);
  }

  private void write(String file, String text) {
    try {
      Files.createDirectories(path(file.substring(0, file.lastIndexOf('/'))));
      Files.writeString(path(file), text, UTF_8);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private Path path(String file) {
    return root.resolve(file.substring(1));
  }

  private static Bind bind(String text) {
    return Bind.parse(text, Optional.empty());
  }

  private static ServerSocket listen() throws IOException {
    return new ServerSocket(0, 1, loopback());
  }

  private static InetAddress loopback() {
    return InetAddress.getLoopbackAddress();
  }

  private final class FakeReadiness implements HaproxySetup.Readiness {
    @Override
    public boolean isLoaded(HaproxySettings haproxy, Path file) {
      return isServing;
    }

    @Override
    public boolean hasCurrentSettings() {
      return true;
    }

    @Override
    public boolean await(Poller.Condition<IOException> condition)
        throws IOException, InterruptedException {
      return condition.holds();
    }
  }
}
