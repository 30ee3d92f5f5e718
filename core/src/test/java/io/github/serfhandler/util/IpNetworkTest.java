package io.github.serfhandler.util;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.util.Objects;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class IpNetworkTest {
  @ParameterizedTest
  @CsvSource({
    "172.16.0.0/12, 172.31.255.255, true",
    "172.16.0.0/12, 172.32.0.0, false",
    "10.0.0.5/24, 10.0.0.1, true",
    "10.0.0.5, 10.0.0.5, true",
    "10.0.0.5, 10.0.0.4, false",
    "10.0.0.0/8, ::ffff:10.0.0.1, true",
    "0.0.0.0/0, 192.0.2.1, true",
    "0.0.0.0/0, fd00::1, false",
    "::/0, 192.0.2.1, false",
    "fd00::/64, fd00::ffff:1, true",
    "fd00::/64, fd00:0:0:1::1, false",
    "fe80::/10, fe80::1%1, true",
  })
  void containsTheAddressesWithItsPrefix(String text, String address, boolean expected)
      throws IOException {
    IpNetwork network = Objects.requireNonNull(IpNetwork.parse(text));
    assertThat(network.contains(InetAddress.getByName(address))).isEqualTo(expected);
  }
}
