package io.github.serfhandler.app.agent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.app.agent.Registry.Stage;
import io.github.serfhandler.app.agent.Workload.Mode;
import io.github.serfhandler.app.cli.Timing;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.handler.ConfigHandler;
import io.github.serfhandler.handler.ConsumerHandler;
import io.github.serfhandler.handler.SerfHandlerProxy;
import io.github.serfhandler.handler.dispatch.AgentConnection;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.source.ConfigSource;
import io.github.serfhandler.source.directory.DirectorySource;
import io.github.serfhandler.testkit.FreePort;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AgentTest {
  private final List<String> warnings = new ArrayList<>();

  /** No Serf agent listens on this port. */
  private final int rpcPort = FreePort.find();

  @TempDir Path confDir;

  @Test
  void warnsWhenNoHandlerReceivesConfiguration() {
    SerfHandlerProxy proxy = new SerfHandlerProxy();
    proxy.register(SerfHandlerProxy.DEFAULT, new ConsumerHandler());
    assertThat(ConfigModule.receivesConfiguration(proxy, warnings::add)).isFalse();
    assertThat(warnings).singleElement().asString().contains("register a ConfigHandler");

    proxy.register(SerfHandlerProxy.DEFAULT, new ConfigHandler() {});
    assertThat(ConfigModule.receivesConfiguration(proxy, warnings::add)).isTrue();
    assertThat(warnings).hasSize(1);
  }

  /** Otherwise the port could not be reopened with the old settings after a failed reload. */
  @Test
  void closesThePeerPortIfItCannotStart() throws Exception {
    int port = FreePort.find();
    assertThatThrownBy(() -> listen("127.0.0.1:" + port))
        .isInstanceOf(SettingsException.class)
        .hasMessageStartingWith("--signing-key: ");
    try (ServerSocket again = new ServerSocket(port, 9, InetAddress.getLoopbackAddress())) {
      assertThat(again.isBound()).isTrue();
    }
  }

  @Test
  void namesTheUnknownHostOfThePeerPort() {
    assertThatThrownBy(() -> listen("unknown.invalid:1"))
        .isInstanceOf(SettingsException.class)
        .hasMessageStartingWith("--peer-listen: peer.listen: unknown host unknown.invalid; ");
  }

  /** Tries to start the listeners, which fails because the signing key file is missing. */
  private void listen(String peerListen) throws Exception {
    Settings settings =
        SettingsLoader.load(
            Map.of(),
            Map.of(
                "--conf-dir",
                confDir.toString(),
                "--peer-listen",
                peerListen,
                "--peer-secret",
                "0123456789abcdef",
                "--signing-key",
                confDir.resolve("missing").toString()));
    SerfHandlerProxy proxy = new SerfHandlerProxy();
    proxy.register(SerfHandlerProxy.DEFAULT, new ConfigHandler());
    Map<String, ConfigSource> stores = Map.of("dir", new DirectorySource(confDir));
    Workload workload = new Workload(Mode.WATCH, List.of(), Optional.of(proxy), stores);
    DaemonState state =
        DaemonState.create(
            Scheduler.SYSTEM, () -> Factories.client(settings), () -> new AgentStats(Map.of()));
    try (AgentConnection connection = connect(settings)) {
      new Agent(settings, workload, connection, state, Timing.DEFAULT, registry -> {}, () -> {})
          .close();
    } finally {
      close(state);
    }
  }

  @Test
  void ordersListenersByStageAndThenByRegistration() {
    SnapshotListener handlers = new SnapshotListener() {};
    SnapshotListener first = new SnapshotListener() {};
    SnapshotListener second = new SnapshotListener() {};
    Registry registry = new Registry(Scheduler.SYSTEM, () -> {}, () -> {});
    registry.listen(Stage.HANDLERS, handlers);
    registry.listen(Stage.FILES, first);
    registry.listen(Stage.FILES, second);
    assertThat(registry.listeners()).containsExactly(first, second, handlers);
  }

  @Test
  void dropsTheMetricsOfModulesThatAReloadRemoves() throws Exception {
    Settings withEvents = settings("on");
    Settings withoutEvents = settings("off");
    DaemonState state =
        DaemonState.create(
            Scheduler.SYSTEM, () -> Factories.client(withEvents), () -> new AgentStats(Map.of()));
    try (AgentConnection connection = connect(withEvents)) {
      assertThat(metrics(withEvents, connection, state)).contains("serf_handler_events_");
      assertThat(metrics(withoutEvents, connection, state)).doesNotContain("serf_handler_events_");
    } finally {
      close(state);
    }
  }

  /** A node without a record exchange announces its services through the tags. */
  @Test
  void dropsTheRecordExchangeThatAReloadRemoves() throws Exception {
    Settings withEvents = settings("on");
    DaemonState state =
        DaemonState.create(
            Scheduler.SYSTEM, () -> Factories.client(withEvents), () -> new AgentStats(Map.of()));
    try (AgentConnection connection = connect(withEvents)) {
      try (Agent agent = start(withEvents, connection, state)) {
        Duration unused = agent.step();
        assertThat(state.services().isAttached()).isTrue();
      }
      try (Agent agent = start(settings("off"), connection, state)) {
        Duration unused = agent.step();
        assertThat(state.services().isAttached()).isFalse();
      }
    } finally {
      close(state);
    }
  }

  /** Closes what the daemon closes, so that the history is not written after the test. */
  private static void close(DaemonState state) {
    state.network().close();
    state.services().close();
    state.cluster().close();
    state.history().close();
  }

  private static Agent start(Settings settings, AgentConnection connection, DaemonState state)
      throws Exception {
    Workload workload = Workload.agent(settings, List.of(), Timing.DEFAULT);
    return new Agent(
        settings, workload, connection, state, Timing.DEFAULT, registry -> {}, () -> {});
  }

  private Settings settings(String events) {
    return SettingsLoader.load(
        Map.of(),
        Map.of(
            "--conf-dir",
            confDir.resolve("conf").toString(),
            "--metrics-file",
            confDir.resolve(events + ".prom").toString(),
            "--rpc-addr",
            "127.0.0.1:" + rpcPort,
            "--events",
            events));
  }

  /** Runs one step of {@code agent}, and returns the content of its metrics file. */
  private static String metrics(Settings settings, AgentConnection connection, DaemonState state)
      throws Exception {
    try (Agent agent = start(settings, connection, state)) {
      Duration unused = agent.step();
      return Files.readString(settings.value(SettingsTable.METRICS_FILE));
    }
  }

  private static AgentConnection connect(Settings settings) {
    return new AgentConnection(
        Scheduler.SYSTEM, Factories.client(settings), System.getLogger("test"));
  }
}
