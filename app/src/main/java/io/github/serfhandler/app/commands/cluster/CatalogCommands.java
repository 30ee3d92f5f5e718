package io.github.serfhandler.app.commands.cluster;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.Rows;
import io.github.serfhandler.app.commands.service.WhyInstance;
import io.github.serfhandler.app.control.RelayClient;
import io.github.serfhandler.app.diagnostics.ClusterReport;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Origin;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.GuardState;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Reachability;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.cluster.SerfReader;
import io.github.serfhandler.cluster.status.InstanceState;
import io.github.serfhandler.cluster.status.NamedInstance;
import io.github.serfhandler.cluster.status.RotationCount;
import io.github.serfhandler.discovery.GuardStateFile;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemList;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.service.DownReasons;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.Names;
import io.github.serfhandler.util.advice.NameSuggestions;
import java.net.InetAddress;
import java.time.Clock;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The {@code services} and {@code nodes} commands, which print the cluster's catalog. Stateless.
 */
public final class CatalogCommands {
  private static final String HELD = "held";
  private static final String DOWN = "down";

  private CatalogCommands() {}

  public static Command services() {
    return new Command(
            "services",
            "lists the service instances in the cluster and their states",
            CatalogCommands::services)
        .arguments("[PRODUCT[/SERVICE]]")
        .options(Rows.FORMAT)
        .settings("rpc products observe conf_dir");
  }

  /**
   * A service instance with its status, which is its node's status, {@code held} or {@code down}.
   * Immutable.
   */
  record Row(String product, String service, Instance instance, String status) {
    private static final Comparator<Row> ORDER =
        Comparator.comparing(Row::product).thenComparing(Row::service).thenComparing(Row::instance);

    private String name() {
      return product + "/" + service;
    }

    private String key() {
      return name() + " " + instance;
    }

    @Override
    public String toString() {
      return key() + " " + status;
    }
  }

  private static int services(Invocation invocation) {
    Settings settings = invocation.settings();
    // Only flags select one node's view; products in the settings file just describe this node.
    boolean isView =
        settings.origin(SettingsTable.PRODUCTS).source() == Origin.Source.FLAG
            || settings.origin(SettingsTable.OBSERVE).source() == Origin.Source.FLAG;
    // Registered metadata is included only in JSON, because a table has no room for it.
    boolean isJson = invocation.value(Rows.FORMAT);
    try (SerfReader client = RelayClient.reader(settings)) {
      Catalog members = Factories.records(settings).apply(Catalog.of(client.members()));
      Catalog catalog =
          isJson
              ? Factories.metadata(invocation.configStore(), notice -> {}).apply(members)
              : members;
      GuardState state =
          new GuardStateFile(Factories.store(notice -> {}), settings.value(SettingsTable.CONF_DIR))
              .read(invocation::warn);
      Instant oldest = Instant.now().minus(settings.value(SettingsTable.GUARD_HOLD));
      List<Row> rows = rows(catalog, state, oldest);
      markUnreachable(rows, Factories.reachability(settings));
      if (isView) {
        ProductSubscription subscription =
            Factories.products(settings)
                .subscription(catalog, client.agentName(), state.products());
        rows.removeIf(
            row ->
                !subscription.sees(row.product(), row.service())
                    || !(List.of(HELD, MemberStatus.ALIVE.word()).contains(row.status())
                        || (row.status().equals(DOWN)
                            && RotationCount.failsOpen(row.instance().source(), catalog))));
        unknownProducts(settings, catalog).forEach(invocation::note);
      }
      invocation
          .argument(0)
          .flatMap(name -> select(rows, name, catalog))
          .ifPresent(invocation::note);
      table(rows, catalog, reasons(rows, client, invocation.settings()), isJson).print(invocation);
      if (!isJson && !isView) {
        invocation.out().flush();
        // Print the summary on standard error, because scripts read the table.
        counts(rows, catalog).forEach(invocation::note);
        Set<String> shown = new HashSet<>();
        rows.forEach(row -> shown.add(row.name()));
        List<Problem> unreached =
            new ArrayList<>(
                ClusterReport.uses(settings, client, catalog, shown).mergeProblems(List.of()));
        unreached.removeIf(problem -> !shown.contains(problem.about()));
        lines(unreached).forEach(invocation::note);
      }
    }
    return ExitStatus.DONE;
  }

  /**
   * Returns one line for each problem, the most severe first. A problem shared by several nodes
   * takes one line.
   */
  public static List<String> lines(List<Problem> problems) {
    ProblemList list = new ProblemList(Clock.systemUTC());
    list.others("users", () -> problems);
    return list.evaluate("").stream()
        .map(
            one ->
                "%s: %s: %s"
                    .formatted(one.severity().word(), Names.of(one.nodes()), one.on(List.of())))
        .toList();
  }

  /** Returns one line for each service in these rows that has instances out of rotation. */
  static List<String> counts(List<Row> rows, Catalog catalog) {
    Map<String, Integer> held = new HashMap<>();
    for (Row row : rows) {
      held.merge(row.name(), row.status().equals(HELD) ? 1 : 0, Integer::sum);
    }
    List<String> lines = new ArrayList<>();
    RotationCount.of(catalog)
        .forEach(
            (name, count) -> {
              Integer kept = held.get(name);
              if (kept != null && count.used() < count.all()) {
                lines.add(
                    name
                        + ": "
                        + count
                        + (kept == 0 ? "" : ", and " + kept + " " + InstanceState.RETAINED.word()));
              }
            });
    return lines;
  }

  /** Returns one line for each product named by the flags that does not exist in the cluster. */
  private static List<String> unknownProducts(Settings settings, Catalog catalog) {
    List<String> known = List.copyOf(catalog.products());
    Set<String> named = new TreeSet<>(settings.get(SettingsTable.PRODUCTS).orElse(List.of()));
    named.addAll(settings.value(SettingsTable.OBSERVE));
    known.forEach(named::remove);
    named.remove(ProductSubscription.ALL);
    return named.stream()
        .map(
            product ->
                "no node belongs to the product %s%s"
                    .formatted(SafeText.escape(product), NameSuggestions.hint(product, known)))
        .toList();
  }

  /**
   * Keeps the rows of a product, or else of the only service with this name. Returns a message if
   * none remain.
   */
  static Optional<String> select(List<Row> rows, String typed, Catalog catalog) {
    Set<String> names = new TreeSet<>(catalog.products());
    Set<String> matches = new TreeSet<>();
    for (Row row : rows) {
      names.addAll(List.of(row.product(), row.name()));
      if (typed.equals(row.service())) {
        matches.add(row.name());
      }
    }
    boolean isShort = !names.remove(typed);
    String wanted = isShort && matches.size() == 1 ? matches.iterator().next() : typed;
    rows.removeIf(row -> !wanted.equals(row.product()) && !wanted.equals(row.name()));
    String hint = NameSuggestions.hint(typed, List.copyOf(names));
    String message =
        isShort && matches.size() > 1
            ? typed + " is ambiguous; specify one of " + String.join(", ", matches)
            : "no node announces " + SafeText.quote(typed) + hint;
    return rows.isEmpty() ? Optional.of(message) : Optional.empty();
  }

  /** Queries the nodes of the instances that are down for the reasons. */
  private static DownReasons reasons(List<Row> rows, SerfReader client, Settings settings) {
    Set<String> nodes = new HashSet<>();
    for (Row row : rows) {
      if (row.status().equals(DOWN)) {
        nodes.add(row.instance().node());
      }
    }
    return ClusterReport.reasons(settings, client, nodes);
  }

  /**
   * Returns every service of every node in any state, plus the held instances of nodes that Serf
   * has forgotten.
   *
   * @param oldest losses before this time are ignored, because their hold time has expired
   */
  static List<Row> rows(Catalog catalog, GuardState memory, Instant oldest) {
    Map<String, Row> held = new HashMap<>();
    for (GuardState.Loss loss : memory.losses()) {
      if (loss.retained() && loss.at().isAfter(oldest)) {
        Row row = new Row(loss.product(), loss.service(), loss.instance(), HELD);
        held.put(row.key(), row);
      }
    }
    List<Row> rows = new ArrayList<>();
    for (Node node : catalog.nodes()) {
      for (ServiceRegistration service : node.services()) {
        boolean alive = node.status() == MemberStatus.ALIVE;
        String status = alive && service.down() ? DOWN : node.status().word();
        Row row = new Row(service.product(), service.service(), node.instance(service), status);
        Row kept = held.remove(row.key());
        rows.add(kept != null && !alive ? kept : row);
      }
    }
    rows.addAll(held.values());
    rows.sort(Row.ORDER);
    return rows;
  }

  /** Shows the retained instances that the guard has taken out of rotation as failed. */
  static void markUnreachable(List<Row> rows, Reachability results) {
    Set<String> reachable = new HashSet<>();
    for (Row row : rows) {
      if (results.reachable().contains(row.instance().endpoint())) {
        reachable.add(row.name());
      }
    }
    rows.replaceAll(
        row ->
            row.status().equals(HELD)
                    && results.unreachable().contains(row.instance().endpoint())
                    && reachable.contains(row.name())
                ? new Row(row.product(), row.service(), row.instance(), MemberStatus.FAILED.word())
                : row);
  }

  /**
   * Builds the result table. A table has a row for each named instance; JSON has an object for each
   * address.
   *
   * @param isJson whether to print the JSON status values instead of the {@link InstanceState}, and
   *     to add the tags and metadata that applications have registered
   */
  static Rows table(List<Row> rows, Catalog catalog, DownReasons reasons, boolean isJson) {
    Rows table =
        new Rows(
                "product",
                "service",
                "node",
                "addr",
                "port",
                "status",
                "reason",
                "labels",
                "meta",
                isJson ? "instances" : "name")
            .optional("reason", "labels", "meta", "name");
    for (Row row : rows) {
      Instance instance = row.instance();
      Integer port = instance.port() == 0 ? null : instance.port();
      String addr = Addresses.text(instance.addr());
      boolean failsOpen =
          row.status().equals(DOWN) && RotationCount.failsOpen(instance.source(), catalog);
      String suffix = failsOpen ? WhyInstance.FAIL_OPEN_SUFFIX : "";
      String reason =
          row.status().equals(DOWN)
              ? reasons
                      .of(row.product(), row.service(), instance)
                      .map(Reason::text)
                      .orElse(
                          "no response from "
                              + instance.node()
                              + "; run on that node: serf-handler checks")
                  + suffix
              : null;
      JsonObject labels = isJson ? instance.source().metadata().content() : JsonObject.EMPTY;
      InstanceState state = state(row, catalog, reasons);
      List<NamedInstance> named = NamedInstance.of(instance.node(), instance.source());
      Set<Health> lines = new LinkedHashSet<>();
      Rows ids = new Rows("id", "name", "state", "reason");
      for (NamedInstance one : named) {
        String own = one.isDown() ? one.reason().text() + suffix : reason;
        lines.add(new Health(one.state(state).word(), own, one.name()));
        ids.add(one.id(), one.name(), one.state(state).word(), own);
      }
      Health whole =
          new Health(
              isJson ? row.status() : state.word(), reason, ids.isEmpty() ? null : ids.json());
      for (Health line : isJson || lines.isEmpty() ? Set.of(whole) : lines) {
        table.add(
            row.product(),
            row.service(),
            instance.node(),
            addr,
            port,
            line.status(),
            line.reason(),
            labels.member("tags").orElse(null),
            labels.member("meta").orElse(null),
            line.names());
      }
    }
    return table;
  }

  /** The cells that can differ between the IDs at one address. */
  private record Health(String status, @Nullable String reason, @Nullable Object names) {}

  private static InstanceState state(Row row, Catalog catalog, DownReasons reasons) {
    if (row.status().equals(HELD)) {
      return InstanceState.RETAINED;
    }
    Instance instance = row.instance();
    Reason reason = reasons.of(row.product(), row.service(), instance).orElse(Reason.NONE);
    return catalog
        .node(instance.node())
        .map(node -> InstanceState.of(node.status(), instance.source(), reason))
        .orElse(InstanceState.UNKNOWN);
  }

  public static Command nodes() {
    return new Command("nodes", "lists the nodes of the cluster", CatalogCommands::nodes)
        .options(Rows.FORMAT)
        .settings("rpc conf_dir");
  }

  private static int nodes(Invocation invocation) {
    try (SerfReader client = RelayClient.reader(invocation.settings())) {
      Catalog members =
          Factories.records(invocation.settings()).apply(Catalog.of(client.members()));
      boolean isJson = invocation.value(Rows.FORMAT);
      nodes(members, isJson).print(invocation);
      if (!isJson && members.nodes().stream().anyMatch(node -> !node.down().isEmpty())) {
        invocation.out().flush();
        invocation.note(
            "DOWN counts unhealthy, drained, starting and standby instances; to list them, run:"
                + " serf-handler services");
        invocation.note(
            "PROBLEMS counts only invalid Serf tags; for all problems, run: serf-handler"
                + " status");
      }
    }
    return ExitStatus.DONE;
  }

  /**
   * Builds the node list. JSON lists each node's services and problems, whereas a table only counts
   * them.
   */
  static Rows nodes(Catalog catalog, boolean isJson) {
    String[] names = {
      "name", "addr", "status", "roles", "products", "services", DOWN, "problems", "zone"
    };
    boolean hasZones = catalog.nodes().stream().anyMatch(node -> !node.zone().isEmpty());
    Rows rows = new Rows(names).optional("zone");
    for (Node node : catalog.nodes()) {
      InetAddress addr = node.addr();
      Rows problems = new Rows("tag", "value", "reason");
      node.problems().forEach(one -> problems.add(one.tag(), one.value(), one.reason()));
      List<String> services = node.services().stream().map(Object::toString).toList();
      List<String> down = node.down().stream().map(Object::toString).toList();
      rows.add(
          node.name(),
          addr == null ? "" : Addresses.text(addr),
          node.status().word(),
          isJson ? JsonArray.ofTexts(node.roles()) : String.join(":", node.roles()),
          isJson ? JsonArray.ofTexts(node.products()) : String.join(":", node.products()),
          isJson ? JsonArray.ofTexts(services) : services.size(),
          isJson ? JsonArray.ofTexts(down) : down.size(),
          isJson ? problems.json() : node.problems().size(),
          hasZones ? node.zone() : null);
    }
    return rows;
  }
}
