package io.github.serfhandler.app.setup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.setup.NetworkInterfaces.Address;
import io.github.serfhandler.app.setup.NetworkInterfaces.Binding;
import io.github.serfhandler.util.Addresses;
import java.util.Arrays;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class NetworkInterfacesTest {
  /** Parses a list such as {@code eth0=10.0.0.1 !eth1=10.1.0.1}, in which eth1 is down. */
  private static NetworkInterfaces of(String list) {
    return new NetworkInterfaces(
        Arrays.stream(list.split(" ", -1))
            .map(one -> one.split("=", 2))
            .map(
                parts ->
                    new Address(
                        parts[0].replace("!", ""),
                        Objects.requireNonNull(Addresses.parse(parts[1])),
                        !parts[0].startsWith("!")))
            .toList());
  }

  @ParameterizedTest
  @CsvSource({
    "eth0=10.0.0.1, 10.0.0.1, eth0",
    "br-0123456789ab=172.18.0.1 docker0=172.17.0.1 eth0=10.0.0.1 virbr0=192.168.122.1, 10.0.0.1, eth0",
    "br-lan=10.0.0.1 !eth1=10.1.0.1, 10.0.0.1, br-lan",
    "eth0=203.0.113.9, 203.0.113.9, eth0",
    "eth0=fd00::1, fd00::1, eth0",
    "eth0=fd00::1 eth0=10.0.0.1, 10.0.0.1, ''"
  })
  void choosesTheOnlyPlausibleAddress(String list, String address, String device) {
    Binding binding = of(list).resolve(of(list).choose());
    assertThat(Addresses.text(binding.ip())).isEqualTo(address);
    assertThat(binding.device().orElse("")).isEqualTo(device);
  }

  @Test
  void asksForAChoiceAmongSeveral() {
    NetworkInterfaces interfaces = of("eth0=203.0.113.9 eth1=10.0.0.1");
    assertThatThrownBy(interfaces::choose)
        .isInstanceOf(FailedException.class)
        .hasMessageContainingAll("203.0.113.9 on eth0, 10.0.0.1 on eth1", "--advertise");
    assertThat(interfaces.resolve("eth1").device()).contains("eth1");
    assertThat(interfaces.resolve("10.0.0.1").device()).isEmpty();
  }

  @Test
  void rejectsWhatOtherMachinesCannotUse() {
    assertThatThrownBy(of("docker0=172.17.0.1")::choose).hasMessageContaining("no network address");
    for (String choice : new String[] {"10.0.0.2", "127.0.0.1", "0.0.0.0", "eth9", "localhost"}) {
      assertThatThrownBy(() -> of("eth0=10.0.0.1").resolve(choice))
          .hasMessageContainingAll(choice, "10.0.0.1 on eth0");
    }
  }
}
