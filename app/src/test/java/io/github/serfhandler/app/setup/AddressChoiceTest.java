package io.github.serfhandler.app.setup;

import static java.util.Objects.requireNonNullElse;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.setup.NetworkInterfaces.Address;
import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AddressChoiceTest {
  /**
   * Parses a list such as {@code eth0=10.0.0.1 ens3@eth0=10.0.0.2/32 !eth1=10.1.0.1}. There, ens3
   * has the MAC address of eth0, and the last address is not stable. The default prefix is 24 or
   * 64.
   */
  static NetworkInterfaces machine(String list) {
    return new NetworkInterfaces(
        Pattern.compile("(!)?([\\w.-]+)(?:@(\\w+))?=([^/ ]+)(?:/(\\d+))?")
            .matcher(list)
            .results()
            .map(one ->
                new Address(
                    one.group(2),
                    requireNonNullElse(one.group(3), one.group(2)),
                    ip(one.group(4)),
                    Integer.parseInt(
                        requireNonNullElse(one.group(5), one.group(4).contains(":") ? "64" : "24")),
                    one.group(1) == null))
            .toList());
  }

  private static InetAddress ip(String text) {
    return Objects.requireNonNull(Addresses.parse(text));
  }

  @ParameterizedTest(name = "{0}")
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          # change             | --advertise | at setup | now | leads to members | result
          none                 | | eth0=10.0.0.1 | eth0=10.0.0.9 eth0=10.0.0.1 | true | 10.0.0.1
          unplugged cable      | | eth0=10.0.0.1 | !eth0=10.0.0.1 eth1=10.0.0.2 | true | 10.0.0.1
          new lease            | | eth0=10.0.0.1 | eth0=10.0.0.2 | false | 10.0.0.2
          dual stack           | | eth0=10.0.0.1 eth0=fd00::1 | eth0=fd00::1 eth0=10.0.0.2 | false | 10.0.0.2
          late IPv4            | eth0 | eth0=10.0.0.1 | eth0=fd00::1 | true |
          renamed              | eth0 | eth0=10.0.0.1 | ens3@eth0=10.0.0.2 | false | 10.0.0.2
          bridged              | | eth0=10.0.0.1 | br0=10.0.0.2 | false | 10.0.0.2
          own interface first  | | eth1=10.0.0.1 | eth0=10.0.0.3 eth1=10.0.0.2 | false | 10.0.0.2
          swapped names        | eth0 | eth0=10.0.0.1 | eth0@eth1=10.5.0.1 eth1@eth0=10.0.0.2 | false | 10.0.0.2
          swapped and late     | eth0 | eth0=10.0.0.1 | eth0@eth1=10.5.0.1 | false |
          other interface      | | eth0=10.0.0.1 | eth1=10.5.0.1 | true |
          wide VPN route       | | eth0=10.0.0.1 | tun0=10.8.0.1/8 | true |
          container bridge     | | eth0=10.0.0.1 | docker0=10.0.0.2 | true |
          public               | eth0 | eth0=10.0.0.1 | eth0=203.0.113.9 | true |
          public from RFC 6598 | eth0 | eth0=100.64.0.1 | eth0=100.128.0.1 | true |
          public IPv6          | eth0 | eth0=fd00::1 | eth0=2001:db8::1 | true |
          always public        | | eth0=203.0.113.9 | eth0=198.51.100.9 | true | 198.51.100.9
          foreign subnet       | | eth0=10.0.0.1 | eth0=192.168.1.5 | false |
          routed subnet        | | eth0=10.0.0.1 | eth0=10.5.0.1 | true | 10.5.0.1
          named interface      | eth0 | eth0=10.0.0.1 | eth0=10.5.0.1 | false | 10.5.0.1
          cloud without subnet | | eth0=10.0.0.1/32 | eth0=10.0.0.2/32 | true | 10.0.0.2
          floating /32         | | eth0=10.0.0.1 | eth0=10.0.0.100/32 eth0=10.0.0.2 | true | 10.0.0.2
          only floating /32    | eth0 | eth0=10.0.0.1 | eth0=10.0.0.100/32 | true |
          floating with label  | | eth0=10.0.0.1 | !eth0=10.0.0.100 | true |
          floating seen before | | eth0=10.0.0.1 eth0=10.0.0.100 | eth0=10.0.0.100 eth0=10.0.0.2 | true | 10.0.0.2
          second subnet        | eth0 | eth0=10.0.0.1 eth0=10.5.0.1 | eth0=10.5.0.1 | true |
          temporary IPv6       | | eth0=fd00::1 | !eth0=fd00::abc eth0=fd00::2 | true | fd00::2
          new IPv6 prefix      | | eth0=fd00::1 eth0=fd01::1 | eth0=fd01::1 | true | fd01::1
          explicit and gone    | 10.0.0.1 | eth0=10.0.0.1 | eth0=10.0.0.2 | true |
          explicit and renamed | 10.0.0.1 | eth0=10.0.0.1 | ens3=10.0.0.1 | false | 10.0.0.1
          """)
  void resolvesAfterAChange(
      String change,
      @Nullable String advertise,
      String before,
      String now,
      boolean leadsToMembers,
      @Nullable String expected) {
    NetworkInterfaces first = machine(before);
    AddressChoice choice =
        advertise == null
            ? AddressChoice.ofRoute(first.addresses().get(0).ip(), first)
            : AddressChoice.named(advertise, first);

    Optional<Address> found =
        choice.resolve(
            machine(now), AddressChoice.secondary(choice.address(), first), any -> leadsToMembers);

    assertThat(found.map(one -> Addresses.text(one.ip())))
        .as(change)
        .isEqualTo(Optional.ofNullable(expected));
  }

  @ParameterizedTest
  @CsvSource({
    "eth0=10.0.0.1, 10.0.0.1 on eth0",
    "br-0123456789ab=172.18.0.1 docker0=172.17.0.1 eth0=10.0.0.1 virbr0=192.168.122.1, 10.0.0.1 on eth0",
    "br-lan=10.0.0.1 !eth1=10.1.0.1, 10.0.0.1 on br-lan",
    "eth0=203.0.113.9/32, 203.0.113.9 on eth0",
    "!eth0=fd00::abc eth0=fd00::1, fd00::1 on eth0",
    "eth0=10.0.0.100/32 eth0=10.0.0.1, 10.0.0.1 on eth0",
    "eth0=fd00::1 eth0=10.0.0.1, 10.0.0.1 on eth0"
  })
  void choosesTheOnlyPlausibleAddress(String list, String expected) {
    assertThat(AddressChoice.only(machine(list)).address()).hasToString(expected);
  }

  @ParameterizedTest
  @CsvSource({
    "eth0=10.0.0.1 eth0=10.5.0.1, 10.5.0.1, 10.5.0.1",
    "eth0=10.0.0.1 !eth0=10.5.0.1, 10.5.0.1, 10.5.0.1",
    "eth0=10.0.0.100/32 eth0=10.0.0.1, 10.0.0.100, 10.0.0.1",
    "eth0=fd01::1 !eth0=fd00::abc eth0=fd00::1, fd00::abc, fd00::1"
  })
  void choosesAPermanentAddressForARoute(String list, String source, String expected) {
    assertThat(AddressChoice.ofRoute(ip(source), machine(list)).address().ip())
        .isEqualTo(ip(expected));
  }

  @Test
  void asksForAChoiceAmongSeveralAndSuggestsThePrivateOne() {
    assertThatThrownBy(() -> AddressChoice.only(machine("eth0=203.0.113.9 eth1=10.0.0.1")))
        .isInstanceOf(FailedException.class)
        .hasMessageContainingAll("203.0.113.9 on eth0, 10.0.0.1 on eth1", "--advertise eth1");
  }

  @Test
  void rejectsWhatOtherMachinesCannotUse() {
    assertThatThrownBy(() -> AddressChoice.only(machine("docker0=172.17.0.1")))
        .hasMessageContaining("no network address");
    for (String choice : new String[] {"10.0.0.2", "127.0.0.1", "0.0.0.0", "eth9", "localhost"}) {
      assertThatThrownBy(() -> AddressChoice.named(choice, machine("eth0=10.0.0.1")))
          .hasMessageContainingAll(choice, "10.0.0.1 on eth0");
    }
  }
}
