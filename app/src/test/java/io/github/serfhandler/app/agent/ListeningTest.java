package io.github.serfhandler.app.agent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.handler.ConfigHandler;
import io.github.serfhandler.handler.ConsumerHandler;
import io.github.serfhandler.handler.SerfHandlerProxy;
import io.github.serfhandler.handler.dispatch.AgentConnection;
import io.github.serfhandler.source.ConfigSource;
import io.github.serfhandler.source.directory.DirectorySource;
import io.github.serfhandler.testkit.FreePort;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ListeningTest {
  private final List<String> warnings = new ArrayList<>();

  @TempDir Path confDir;

  @Test
  void warnsWhenNoHandlerReceivesConfiguration() {
    SerfHandlerProxy proxy = new SerfHandlerProxy();
    proxy.register(SerfHandlerProxy.DEFAULT, new ConsumerHandler());
    assertThat(Listening.receivesConfiguration(proxy, warnings::add)).isFalse();
    assertThat(warnings).singleElement().asString().contains("register a ConfigHandler");

    proxy.register(SerfHandlerProxy.DEFAULT, new ConfigHandler() {});
    assertThat(Listening.receivesConfiguration(proxy, warnings::add)).isTrue();
    assertThat(warnings).hasSize(1);
  }

  /** Otherwise the old settings could not open it again after a reload that fails. */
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

  /** Fails, since the file of the signing key is missing. */
  private void listen(String peerListen) throws InterruptedException {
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
    FileStore files = Factories.store(warnings::add);
    try (AgentConnection agent =
            new AgentConnection(Factories.client(settings), System.getLogger("test"));
        Lifecycle lifecycle = new Lifecycle()) {
      Listening listening =
          new Listening(
              lifecycle,
              settings,
              agent,
              proxy,
              files,
              warnings::add,
              stores,
              null,
              new LocalConfiguration());
      throw new AssertionError("it has started: " + listening.listeners());
    }
  }
}
