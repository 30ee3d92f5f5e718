package io.github.serfhandler.app.commands;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class DnsSetupCommandTest {
  private static final InetSocketAddress LISTEN = InetSocketAddress.createUnresolved("::1", 53);

  @TempDir Path root;

  @Test
  void detectsTheResolverOfTheMachine() throws IOException {
    assertThat(DnsSetupCommand.find(root)).isEmpty();
    Path etc = root.resolve("etc");
    Files.createDirectories(etc.resolve("dnsmasq.d"));
    assertThat(DnsSetupCommand.find(root)).contains("dnsmasq");
    Files.createDirectory(etc.resolve("unbound"));
    assertThat(DnsSetupCommand.find(root)).contains("unbound");
    Files.writeString(etc.resolve("resolv.conf"), "nameserver 127.0.0.1\n");
    assertThat(DnsSetupCommand.find(root)).contains("unbound");
    Files.writeString(etc.resolve("resolv.conf"), "# x\nnameserver 127.0.0.53\noptions edns0\n");
    assertThat(DnsSetupCommand.find(root)).contains("systemd-resolved");
  }

  @Test
  void detectsAnotherGlobalServerOfResolved() throws IOException {
    assertThat(DnsSetupCommand.hasGlobalServer(root)).isFalse();
    Path dropIns = Files.createDirectories(root.resolve("etc/systemd/resolved.conf.d"));
    Path file = dropIns.resolveSibling("resolved.conf");
    Files.writeString(file, "[Resolve]\n#DNS=10.0.0.2\nDNS=\n");
    Files.writeString(dropIns.resolve("serf-handler.conf"), "DNS=127.0.0.1:8600\n");
    assertThat(DnsSetupCommand.hasGlobalServer(root)).isFalse();
    Files.writeString(dropIns.resolve("site.conf"), "[Resolve]\nDNS=10.0.0.2\n");
    assertThat(DnsSetupCommand.hasGlobalServer(root)).isTrue();
    Files.move(dropIns.resolve("site.conf"), file, StandardCopyOption.REPLACE_EXISTING);
    assertThat(DnsSetupCommand.hasGlobalServer(root)).isTrue();
  }

  @ParameterizedTest
  @CsvSource({
    "usr/lib/systemd/resolved.conf, DNS=10.0.0.2",
    "usr/lib/systemd/resolved.conf.d/cloud.conf, DNS=10.0.0.2",
    "usr/local/lib/systemd/resolved.conf.d/site.conf, DNS=10.0.0.2",
    "run/systemd/resolved.conf.d/dhcp.conf, DNS=10.0.0.2",
    "etc/systemd/resolved.conf, FallbackDNS=10.0.0.2",
    "etc/resolv.conf, nameserver 10.0.0.2",
    "run/credentials/systemd-resolved.service/network.dns, 10.0.0.2",
    "proc/cmdline, quiet nameserver=10.0.0.2"
  })
  void keepsAGlobalServerFromAnyPlace(String name, String line) throws IOException {
    Files.createDirectories(root.resolve(name).getParent());
    Files.writeString(root.resolve(name), line + "\n");

    assertThat(DnsSetupCommand.text(root, "systemd-resolved", LISTEN, "serf"))
        .startsWith("# File: /etc/systemd/system/serf-dns.service");
  }

  @ParameterizedTest
  @ValueSource(strings = {"etc/unbound/conf.d", "etc/unbound/unbound.conf.d"})
  void namesTheDirectoryThatUnboundIncludes(String directory) throws IOException {
    Files.createDirectories(root.resolve(directory));

    assertThat(DnsSetupCommand.text(root, "unbound", LISTEN, "serf"))
        .startsWith("# File: /" + directory + "/serf-handler.conf");
  }

  @Test
  void writesAddressesInTheFormatOfTheResolver() {
    InetSocketAddress six = InetSocketAddress.createUnresolved("::1", 53);
    InetSocketAddress any = InetSocketAddress.createUnresolved("0.0.0.0", 8600);

    assertThat(DnsSetupCommand.text(root, "systemd-resolved", six, "serf"))
        .contains("DNS=[::1]:53\n");
    assertThat(DnsSetupCommand.text(root, "dnsmasq", six, "serf"))
        .contains("server=/serf/::1#53\n");
    assertThat(DnsSetupCommand.text(root, "unbound", any, "x.org"))
        .contains("name: \"x.org\"\n", "stub-addr: 127.0.0.1@8600\n");
  }
}
