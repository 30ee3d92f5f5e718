package io.github.serfhandler.app.commands.consul;

import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Chooses the addresses at which serf-handler takes over from Consul.
 *
 * <p>The API has one address, so {@code client_addr = "127.0.0.1 172.17.0.1"} becomes {@code
 * 0.0.0.0}. It stays on loopback until the operator has said who may use it. DNS admits everyone,
 * so it gets only Consul's own addresses, at most two. A setting that already has Consul's port
 * stays.
 */
record Listeners(ConsulAgent consul, Settings settings) {
  static boolean hasToken(Settings settings) {
    return settings.get(SettingsTable.API_TOKEN).isPresent()
        || settings.get(SettingsTable.API_TOKEN_FILE).isPresent();
  }

  /** Returns the address at which a client of this machine reaches a listener. */
  static InetSocketAddress reachable(InetSocketAddress listen) throws IOException {
    InetAddress host = InetAddress.getByName(listen.getHostString());
    return new InetSocketAddress(
        host.isAnyLocalAddress() ? InetAddress.getLoopbackAddress() : host, listen.getPort());
  }

  /** Returns the values of the listen settings after the switch. */
  Map<Setting<InetSocketAddress>, InetSocketAddress> chosen() {
    Map<Setting<InetSocketAddress>, InetSocketAddress> all = new LinkedHashMap<>();
    List<InetSocketAddress> api =
        consul.listeners(
            settings.get(SettingsTable.API_CERT_FILE).isEmpty() ? "HTTPAddrs" : "HTTPSAddrs");
    if (!api.isEmpty()) {
      all.put(SettingsTable.API_LISTEN, apiAddress(api));
    }
    List<InetSocketAddress> dns = consul.listeners("DNSAddrs");
    if (!dns.isEmpty()) {
      all.put(SettingsTable.DNS_LISTEN, dns.get(0));
    }
    if (dns.size() > 1) {
      all.put(SettingsTable.DNS_BRIDGE, settings.get(SettingsTable.DNS_BRIDGE).orElse(dns.get(1)));
    }
    all.replaceAll((setting, address) -> {
      InetSocketAddress kept =
          settings
              .get(setting)
              .filter(own -> own.getPort() == address.getPort() && isCopied())
              .orElse(address);
      return new InetSocketAddress(kept.getHostString(), kept.getPort());
    });
    return all;
  }

  /**
   * Returns whether {@code --write} has run. Until then, the packaged settings have Consul's ports.
   */
  boolean isCopied() {
    return Stream.of(SettingsTable.SERVICES_DIR, SettingsTable.API_KV, SettingsTable.DNS_DOMAIN)
        .allMatch(setting -> !settings.isDefault(setting));
  }

  private boolean mayOpenApi() {
    return hasToken(settings) || !settings.value(SettingsTable.API_CLIENT_NETWORKS).isEmpty();
  }

  private InetSocketAddress apiAddress(List<InetSocketAddress> theirs) {
    InetSocketAddress first = theirs.get(0);
    if (mayOpenApi()) {
      return theirs.size() == 1 ? first : new InetSocketAddress("0.0.0.0", first.getPort());
    }
    return first.getAddress().isLoopbackAddress()
        ? first
        : new InetSocketAddress(InetAddress.getLoopbackAddress(), first.getPort());
  }

  /** Reports the new addresses, and those of Consul that nothing would serve. */
  void report(Findings findings) {
    chosen()
        .forEach((setting, address) ->
            findings.ok(
                "addresses",
                "with the current settings, the switch sets "
                    + setting.key()
                    + ": "
                    + Addresses.text(address)));
    InetSocketAddress api = chosen().get(SettingsTable.API_LISTEN);
    List<InetSocketAddress> theirs = consul.listeners("HTTPAddrs", "HTTPSAddrs");
    if (api != null
        && api.getHostString().equals("0.0.0.0")
        && theirs.stream().noneMatch(one -> one.getAddress().isAnyLocalAddress())) {
      findings.step(
          "addresses",
          "the API will listen on all addresses, but Consul's listens only at "
              + Findings.names(theirs.stream().map(Addresses::text).toList()),
          "In api.client_networks, keep only the networks that use these addresses.");
    }
    report(
        findings,
        "HTTP",
        "The API has one port and one socket. Beyond a single loopback address, it needs api.client_networks; for a Unix socket, set api.socket.");
    report(
        findings,
        "HTTPS",
        "Set api.cert_file and api.key_file to copies of Consul's files that the group serf-handler can read. The API then has no HTTP port.");
    report(
        findings, "DNS", "DNS has at most two addresses. Change Consul's to those, or to 0.0.0.0.");
  }

  private void report(Findings findings, String protocol, String step) {
    List<String> lost =
        consul.addresses(protocol + "Addrs").stream().filter(one -> !isServed(one)).toList();
    if (!lost.isEmpty()) {
      findings.required(
          "addresses",
          "Consul serves %s at %s, but serf-handler would not"
              .formatted(protocol, Findings.names(lost)),
          step);
    }
  }

  private boolean isServed(String text) {
    InetSocketAddress theirs = Addresses.parseWithPort(text);
    if (theirs == null) {
      return text.equals(settings.text(SettingsTable.API_SOCKET));
    }
    InetSocketAddress any = new InetSocketAddress("0.0.0.0", theirs.getPort());
    return chosen().containsValue(theirs) || chosen().containsValue(any);
  }
}
