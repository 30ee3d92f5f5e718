package io.github.serfhandler.app.commands;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DnsSetupCommandTest {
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
    Files.writeString(file, "[Resolve]\n#DNS=10.0.0.2\nDNS=\nFallbackDNS=10.0.0.3\n");
    Files.writeString(dropIns.resolve("serf-handler.conf"), "DNS=127.0.0.1:8600\n");
    assertThat(DnsSetupCommand.hasGlobalServer(root)).isFalse();
    Files.writeString(dropIns.resolve("site.conf"), "[Resolve]\nDNS=10.0.0.2\n");
    assertThat(DnsSetupCommand.hasGlobalServer(root)).isTrue();
    Files.move(dropIns.resolve("site.conf"), file, StandardCopyOption.REPLACE_EXISTING);
    assertThat(DnsSetupCommand.hasGlobalServer(root)).isTrue();
  }

  @Test
  void writesAddressesInTheFormatOfTheResolver() {
    InetSocketAddress six = InetSocketAddress.createUnresolved("::1", 53);
    InetSocketAddress any = InetSocketAddress.createUnresolved("0.0.0.0", 8600);

    assertThat(DnsSetupCommand.text("systemd-resolved", six, "serf")).contains("DNS=[::1]:53\n");
    assertThat(DnsSetupCommand.text("dnsmasq", six, "serf")).contains("server=/serf/::1#53\n");
    assertThat(DnsSetupCommand.text("unbound", any, "x.org"))
        .contains("name: \"x.org\"\n", "stub-addr: 127.0.0.1@8600\n");
  }
}
