package io.github.serfhandler.app.settings;

import static io.github.serfhandler.app.settings.ValueTypes.address;
import static io.github.serfhandler.app.settings.ValueTypes.duration;
import static io.github.serfhandler.app.settings.ValueTypes.endpoints;
import static io.github.serfhandler.app.settings.ValueTypes.fraction;
import static io.github.serfhandler.app.settings.ValueTypes.integer;
import static io.github.serfhandler.app.settings.ValueTypes.keyLayouts;
import static io.github.serfhandler.app.settings.ValueTypes.mode;
import static io.github.serfhandler.app.settings.ValueTypes.name;
import static io.github.serfhandler.app.settings.ValueTypes.networks;
import static io.github.serfhandler.app.settings.ValueTypes.onOff;
import static io.github.serfhandler.app.settings.ValueTypes.oneOf;
import static io.github.serfhandler.app.settings.ValueTypes.pairs;
import static io.github.serfhandler.app.settings.ValueTypes.path;
import static io.github.serfhandler.app.settings.ValueTypes.paths;
import static io.github.serfhandler.app.settings.ValueTypes.products;
import static io.github.serfhandler.app.settings.ValueTypes.publicKeys;
import static io.github.serfhandler.app.settings.ValueTypes.socket;
import static io.github.serfhandler.app.settings.ValueTypes.text;
import static io.github.serfhandler.app.settings.ValueTypes.users;

import io.github.serfhandler.config.PublicKey;
import io.github.serfhandler.config.validation.Rule;
import io.github.serfhandler.handler.ScriptSpec;
import io.github.serfhandler.render.ServiceName;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.source.DeletePolicy;
import io.github.serfhandler.source.KeyLayout;
import io.github.serfhandler.source.ValueFormat;
import io.github.serfhandler.util.IpNetwork;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The declarations of all settings. Flags, YAML keys, environment variables, help texts, the JSON
 * Schema and most of the reference page are derived from this table; further explanations are
 * written in that page.
 *
 * <p>Each declaration gives the YAML key, the flag if it is not derived from the key, the type, the
 * default, and one line of help.
 */
public final class SettingsTable {
  private static final List<Setting<?>> TABLE = new ArrayList<>();

  public static final Setting<Path> CONFIG =
      setting("config", path("FILE"), null).help("YAML settings file");

  public static final Setting<InetSocketAddress> RPC_ADDR =
      setting("rpc.addr", address(), "127.0.0.1:7373").help("RPC address of the local Serf agent");

  public static final Setting<Secret> RPC_AUTH =
      setting("rpc.auth", new Secret.Type(1, 1), null)
          .help("RPC key of the Serf agent; prefer --rpc-auth-file");

  public static final Setting<Path> RPC_AUTH_FILE =
      setting("rpc.auth_file", path("FILE"), null)
          .help("file containing the RPC key of the Serf agent");

  public static final Setting<Integer> RPC_AGENT_UID =
      setting("rpc.agent_uid", integer(0, Integer.MAX_VALUE), null)
          .help("user ID of the Serf agent, if it runs as neither root nor the current user");

  public static final Setting<Duration> RPC_TIMEOUT =
      setting("rpc.timeout", duration("10ms", "1h"), "10s")
          .help("timeout for connections and requests to the Serf agent");

  public static final Setting<Path> KEYRING_FILE =
      setting("keyring_file", path("FILE"), null)
          .help("keyring of the Serf agent; written by init and join");

  public static final Setting<Path> CONF_DIR =
      setting("conf_dir", path("DIR"), "conf")
          .help("directory for generated files, configuration and state");

  public static final Setting<List<String>> PRODUCTS =
      setting("products", products(), null)
          .help("products to subscribe to (default: the local Serf agent's products tag)");

  public static final Setting<List<String>> OBSERVE =
      setting("observe", products(), "")
          .help("products from which this node sees only the service named public");

  public static final Setting<List<LocalService>> SERVICES =
      setting("services --service", new ListType<>(new ServicesType()), "")
          .help("service that this node runs and announces; may be repeated");

  public static final Setting<Path> SERVICES_DIR =
      setting("services_dir", path("DIR"), null)
          .help("directory of Consul service definitions in JSON or HCL");

  public static final Setting<Path> DOCKER_SOCKET =
      setting("docker.socket", path("PATH"), null)
          .help("socket of Docker, whose containers are registered by their labels");

  public static final Setting<Boolean> DOCKER_CONTAINER_ADDRESSES =
      setting("docker.container_addresses", onOff(), "off")
          .help("register a container that publishes no port at its own address");

  public static final Setting<Boolean> WATCH_PORTS =
      setting("checks.watch_ports --watch-ports", onOff(), "on")
          .help("run a service's checks as soon as its port closes or opens");

  public static final Setting<List<ServiceName>> USES =
      setting("uses", ValueTypes.serviceNames(), null)
          .help("services that this node consumes (default: detected automatically)");

  public static final Setting<Boolean> FAIL_OPEN =
      setting("fail_open", onOff(), "on")
          .help("keep a service's instances in rotation if they all fail together");

  public static final Setting<List<String>> PREFER_ZONE =
      setting("prefer_zone", ValueTypes.serviceNamesOrAll(), null)
          .help("services for which this node prefers its own zone; * for all");
  public static final Setting<Integer> PREFER_ZONE_MINIMUM =
      setting("prefer_zone_minimum", integer(1, 100_000), "1")
          .help("healthy instances that the own zone needs to be preferred");

  public static final Setting<Boolean> FILES_DEFAULTS =
      setting("files.defaults --default-files", onOff(), "on")
          .help("generate services.json, services.yml and fakedhosts.txt");

  public static final Setting<List<FileSetting>> FILES_RENDER =
      setting("files.render --file", new ListType<>(new FilesType()), "")
          .help("file to generate, such as haproxy, nginx or template; may be repeated");

  public static final Setting<Boolean> FILES_EJECT =
      setting("files.eject", onOff(), "on")
          .help("eject an instance that fails its requests from HAProxy");

  public static final Setting<Integer> HOSTS_SLOTS =
      setting("hosts.slots", integer(1, 256), "4")
          .help("number of host names per service in fakedhosts.txt");

  public static final Setting<Boolean> GUARD =
      setting("guard.enabled --guard", onOff(), "on")
          .help("retain the last known instances when many nodes fail at once");

  public static final Setting<Duration> GUARD_WINDOW =
      setting("guard.window", duration("1s", "1h"), "30s")
          .help("maximum time between node failures that belong to one mass loss");

  public static final Setting<Double> GUARD_FRACTION =
      setting("guard.fraction", fraction(), "0.5")
          .help("fraction of all nodes that must fail to trigger the guard");

  public static final Setting<Integer> GUARD_MINIMUM =
      setting("guard.minimum", integer(1, 100_000), "2")
          .help("minimum number of nodes that must fail to trigger the guard");

  public static final Setting<Duration> GUARD_HOLD =
      setting("guard.hold", duration("1s", "24h"), "10m")
          .help("maximum time for which the guard retains instances");

  public static final Setting<Duration> POLL_PROBE =
      setting("poll.probe", duration("10ms", "1m"), "250ms")
          .help("interval for polling the Serf agent while nothing changes");

  public static final Setting<Duration> POLL_MEMBERS_MAX =
      setting("poll.members_max", duration("100ms", "1h"), "30s")
          .help("maximum interval between reads of the full member list");

  public static final Setting<Boolean> EVENTS =
      setting("events", onOff(), "on").help("receive user events and queries, and run handlers");

  public static final Setting<Path> HANDLERS_DIR =
      setting("handlers.dir", path("DIR"), null).help("directory with handlers as .java files");

  public static final Setting<List<Path>> HANDLERS_JARS =
      setting("handlers.jars --handlers", paths("JAR"), "")
          .help("JAR files with handlers, or directories containing them");

  public static final Setting<List<ScriptSpec>> HANDLERS_SCRIPTS =
      setting("handlers.scripts --script", new ListType<>(new ScriptsType()), "")
          .help("event handler script, as in Serf's event_handlers; may be repeated");

  public static final Setting<Duration> HANDLERS_TIMEOUT =
      setting("handlers.timeout --handler-timeout", duration("10ms", "24h"), "1m")
          .help("timeout for one call of a handler");

  public static final Setting<Integer> HANDLERS_QUEUE =
      setting("handlers.queue --handler-queue", integer(1, 100_000), "256")
          .help("maximum number of queued events per handler");

  public static final Setting<Integer> HANDLERS_ANSWER_LIMIT =
      setting("handlers.answer_limit --answer-limit", integer(1, 65_536), "1024")
          .help("maximum size of a query response in bytes");

  public static final Setting<Boolean> CONFIG_SYNC =
      setting("config.sync", onOff(), "on")
          .help("synchronise configuration with other nodes (anti-entropy)");

  public static final Setting<Duration> CONFIG_SYNC_MAX =
      setting("config.sync_max", duration("5s", "1h"), "1m")
          .help("maximum interval between anti-entropy rounds");

  public static final Setting<List<String>> CONFIG_KEEP =
      setting("config.keep", ValueTypes.productNames(), "")
          .help("products whose configuration this node stores without joining them");
  public static final Setting<Integer> CONFIG_HISTORY =
      setting("config.history", integer(0, 100), "10")
          .help("number of earlier versions to keep per key");

  public static final Setting<Integer> CONFIG_MODE =
      setting("config.mode", mode(), "0600")
          .help("permissions of new PRODUCT/KEY.json configuration files");

  public static final Setting<List<PublicKey>> CONFIG_TRUSTED =
      setting("config.trusted --trusted", publicKeys(), "")
          .help("public key of a trusted publisher; may be repeated");

  public static final Setting<String> CONFIG_FLEET =
      setting("config.fleet", text("NAME"), null)
          .help("cluster name; updates signed for another cluster are rejected");

  public static final Setting<Path> SIGNING_KEY_FILE =
      setting("config.signing_key_file --signing-key", path("FILE"), null)
          .help("file containing the private key for signing published configuration");

  public static final Setting<List<Rule>> CONFIG_RULES =
      setting("config.rules", new ListType<>(new RulesType()), "")
          .help("rules that validate configuration and run programs after a change");

  public static final Setting<Boolean> CONFIG_ROLLING =
      setting("config.rolling", ValueTypes.rolling(), "off")
          .help("whether config publish requires --rolling for this node's products");

  public static final Setting<Integer> EVENT_LIMIT =
      setting("config.event_limit --event-limit", integer(64, 9216), "512")
          .help("maximum size of a Serf user event in bytes");

  public static final Setting<Integer> QUERY_LIMIT =
      setting("config.query_limit --query-limit", integer(256, 65_536), "1024")
          .help("maximum size of a Serf query in bytes");

  public static final Setting<InetSocketAddress> PEER_LISTEN =
      setting("peer.listen", address(), null)
          .help("listen address of the peer port, where other nodes fetch large values");

  public static final Setting<Secret> PEER_SECRET =
      setting("peer.secret", new Secret.Type(16, 4), null)
          .help("shared secret of the peer port; prefer --peer-secret-file");

  public static final Setting<Path> PEER_SECRET_FILE =
      setting("peer.secret_file", path("FILE"), null)
          .help("file containing the shared secret of the peer port");

  public static final Setting<InetSocketAddress> API_LISTEN =
      setting("api.listen", address(), null)
          .help("listen address of the Consul-compatible HTTP API");

  public static final Setting<Path> API_SOCKET =
      setting("api.socket", socket(), null)
          .help("Unix socket of the HTTP API, which identifies clients by their user");

  public static final Setting<List<String>> API_ALLOW =
      setting("api.allow", users(), "")
          .help("users and %groups that may manage services at api.socket without a token");

  public static final Setting<List<IpNetwork>> API_CLIENT_NETWORKS =
      setting("api.client_networks", networks(), "")
          .help("networks that may read the catalog without a token, and register with it");

  public static final Setting<Secret> API_TOKEN =
      setting("api.token", new Secret.Type(1, 1), null)
          .help("token that HTTP API clients must send; prefer --api-token-file");

  public static final Setting<Path> API_TOKEN_FILE =
      setting("api.token_file", path("FILE"), null).help("file containing the HTTP API token");

  public static final Setting<Boolean> API_LOCAL_WITHOUT_TOKEN =
      setting("api.local_without_token", onOff(), "off")
          .help("let clients on this machine read and register without the API token");

  public static final Setting<Path> API_CERT_FILE =
      setting("api.cert_file", path("FILE"), null)
          .help("TLS certificate of the HTTP API (PEM); enables HTTPS");

  public static final Setting<Path> API_KEY_FILE =
      setting("api.key_file", path("FILE"), null)
          .help("TLS private key of the HTTP API (unencrypted PEM)");

  public static final Setting<Boolean> API_NAMES =
      setting("api.names", oneOf(List.of("plain", "joined"), List.of(false, true)), "plain")
          .help("form of service names in the HTTP API; joined uses PRODUCT-SERVICE");

  public static final Setting<Boolean> API_KV =
      setting("api.kv", onOff(), "off")
          .help("expose published configuration through Consul's key-value API");

  public static final Setting<InetSocketAddress> DNS_LISTEN =
      setting("dns.listen", address(), null).help("listen address of the DNS server (UDP and TCP)");

  public static final Setting<InetSocketAddress> DNS_BRIDGE =
      setting("dns.bridge", address(), null)
          .help("DNS listen address for containers, such as 172.17.0.1:53");

  public static final Setting<String> DNS_DOMAIN =
      setting("dns.domain", name(), "serf").help("domain that the DNS server serves");

  public static final Setting<Duration> DNS_TTL =
      setting("dns.ttl", duration("1s", "1h"), "1s").help("TTL of DNS records for services");

  public static final Setting<Duration> DNS_NODE_TTL =
      setting("dns.node_ttl", duration("1s", "24h"), "5s").help("TTL of DNS records for nodes");

  public static final Setting<Integer> DNS_A_RECORD_LIMIT =
      setting("dns.a_record_limit", integer(0, 65_535), "0")
          .help("maximum number of a service's addresses in a DNS response; 0 for all");

  public static final Setting<List<String>> ETCD_ENDPOINTS =
      setting("etcd.endpoints --endpoints", endpoints(), null)
          .help("endpoints of the etcd cluster to sync configuration from");

  public static final Setting<String> ETCD_USER =
      setting("etcd.user --user", text("USER"), null).help("user name for etcd");

  public static final Setting<Secret> ETCD_PASSWORD =
      setting("etcd.password --password", new Secret.Type(1, 1), null)
          .help("password for etcd; prefer --password-file");

  public static final Setting<Path> ETCD_PASSWORD_FILE =
      setting("etcd.password_file --password-file", path("FILE"), null)
          .help("file containing the etcd password");

  public static final Setting<Path> ETCD_CA_FILE =
      setting("etcd.ca_file --cacert", path("FILE"), null)
          .help("CA certificates for verifying the etcd servers (PEM)");

  public static final Setting<Path> ETCD_CERT_FILE =
      setting("etcd.cert_file --cert", path("FILE"), null)
          .help("client certificate for etcd (PEM)");

  public static final Setting<Path> ETCD_KEY_FILE =
      setting("etcd.key_file --key", path("FILE"), null)
          .help("private key of the etcd client certificate (unencrypted PEM)");

  public static final Setting<Path> WATCH_DIR =
      setting("watch.dir", path("DIR"), null)
          .help("directory of PRODUCT/KEY.json or .yml files to sync configuration from");

  public static final Setting<String> WATCH_STORE =
      setting("watch.store --store", text("NAME"), null)
          .help("name of a custom source to sync configuration from");

  public static final Setting<List<String>> WATCH_OPTIONS =
      setting("watch.options --option", pairs("NAME=VALUE"), "")
          .help("option for the custom source; may be repeated");

  public static final Setting<List<KeyLayout>> WATCH_KEYS =
      setting("watch.keys --keys", keyLayouts(), "/PRODUCT/KEY")
          .help("pattern of the keys in the configuration source");

  public static final Setting<ValueFormat> WATCH_VALUES =
      setting("watch.values --values", oneOf(ValueFormat.values()), "json")
          .help("format of the values in the configuration source");

  public static final Setting<DeletePolicy> WATCH_DELETES =
      setting("watch.deletes --deletes", oneOf(DeletePolicy.values()), "off")
          .help("delete keys on the nodes when they are deleted in the source");

  public static final Setting<Boolean> WATCH_ROLLING =
      setting("watch.rolling", onOff(), "off")
          .help("publish changes from the source as rolling updates");

  public static final Setting<List<String>> WATCH_VERIFY =
      setting("watch.verify", new Fields.CommandType("[/usr/local/bin/verify-batch]"), null)
          .help("program that must succeed after each batch of a rolling update");

  public static final Setting<Path> METRICS_FILE =
      setting("metrics.file", path("FILE"), null)
          .help("metrics file for node_exporter's textfile collector, written every 15 s");

  public static final Setting<System.Logger.Level> LOG_LEVEL =
      setting(
              "log.level",
              oneOf(
                  List.of("error", "warn", "info", "debug"),
                  List.of(
                      System.Logger.Level.ERROR,
                      System.Logger.Level.WARNING,
                      System.Logger.Level.INFO,
                      System.Logger.Level.DEBUG)),
              "info")
          .help("minimum level of log messages");

  /** All settings, in the order of the reference page. */
  public static final List<Setting<?>> ALL = List.copyOf(TABLE);

  /** Each secret, with the setting that names a file from which the secret is read instead. */
  public static final List<Map.Entry<Setting<Secret>, Setting<Path>>> SECRET_FILES =
      List.of(
          Map.entry(RPC_AUTH, RPC_AUTH_FILE),
          Map.entry(PEER_SECRET, PEER_SECRET_FILE),
          Map.entry(API_TOKEN, API_TOKEN_FILE),
          Map.entry(ETCD_PASSWORD, ETCD_PASSWORD_FILE));

  private SettingsTable() {}

  private static <T> Declaration<T> setting(
      String names, ValueType<T> type, @Nullable String defaultText) {
    return new Declaration<>(List.of(names.split(" ")), type, defaultText);
  }

  /** A setting declaration that still lacks its help line. */
  private record Declaration<T>(
      List<String> names, ValueType<T> type, @Nullable String defaultText) {
    /** Sets the line in {@code --help}, without a full stop, and adds the setting to the table. */
    Setting<T> help(String summary) {
      String key = names.get(0);
      String flag =
          names.size() > 1 ? names.get(1) : "--" + key.replace('.', '-').replace('_', '-');
      // Serf's own commands read these two as well.
      boolean isOfSerf = key.equals("rpc.addr") || key.equals("rpc.auth");
      String variable =
          (isOfSerf ? "SERF_" : "SERF_HANDLER_") + key.replace('.', '_').toUpperCase(Locale.ROOT);
      Setting<T> setting = new Setting<>(key, flag, variable, type, defaultText, summary);
      TABLE.add(setting);
      return setting;
    }
  }
}
