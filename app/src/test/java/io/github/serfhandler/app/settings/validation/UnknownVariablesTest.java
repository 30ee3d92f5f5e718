package io.github.serfhandler.app.settings.validation;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.settings.SettingsLoader;
import java.util.Map;
import org.junit.jupiter.api.Test;

class UnknownVariablesTest {
  @Test
  void findsThoseThatSomebodyHasMisspelt() {
    Map<String, String> environment =
        Map.of(
            "SERF_HANDLER_CONF_DRI", "/tmp/x",
            "SERF_HANDLER_RPC_ADDR", "127.0.0.1:7373",
            "SERF_HANDLER_HAEP", "1g",
            "SERF_HANDLER_PRODUCTS", "shop",
            "SERF_HANDLER_GUARD", "off");
    assertThat(SettingsLoader.load(environment, Map.of()).misspeltVariables())
        .containsExactly(
            "the variable SERF_HANDLER_CONF_DRI has no effect; did you mean SERF_HANDLER_CONF_DIR?",
            "the variable SERF_HANDLER_HAEP has no effect; did you mean SERF_HANDLER_HEAP?",
            "the variable SERF_HANDLER_RPC_ADDR has no effect; did you mean SERF_RPC_ADDR?");
  }

  @Test
  void ignoresThoseThatKubernetesSetsForAService() {
    Map<String, String> environment =
        Map.of(
            "SERF_HANDLER_SERVICE_HOST", "10.96.0.7",
            "SERF_HANDLER_SERVICE_PORT", "8500",
            "SERF_HANDLER_SERVICE_PORT_API", "8500",
            "SERF_HANDLER_PORT", "tcp://10.96.0.7:8500",
            "SERF_HANDLER_PORT_8500_TCP", "tcp://10.96.0.7:8500",
            "SERF_HANDLER_PORT_8500_TCP_PROTO", "tcp",
            "SERF_HANDLER_PORT_8500_TCP_PORT", "8500",
            "SERF_HANDLER_PORT_8500_TCP_ADDR", "10.96.0.7");
    assertThat(UnknownVariables.misspelt(environment)).isEmpty();
    assertThat(UnknownVariables.all(environment)).hasSize(environment.size());
  }
}
