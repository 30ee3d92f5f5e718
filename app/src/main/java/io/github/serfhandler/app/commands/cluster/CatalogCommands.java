package io.github.serfhandler.app.commands.cluster;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.Rows;
import io.github.serfhandler.app.control.RelayClient;
import io.github.serfhandler.app.diagnostics.ClusterReport;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.GuardState;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.Verdict;
import io.github.serfhandler.catalog.View;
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
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The {@code services} and {@code nodes} commands, which print the cluster's catalog. Stateless.
 */
public final class CatalogCommands {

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

  /** A service instance with its verdict. Immutable. */
  record Row(String product, String service, Instance instance, Verdict verdict) {
    private static final Comparator<Row> ORDER =
        Comparator.comparing(Row::product).thenComparing(Row::service).thenComparing(Row::instance);

    private String name() {
      return product + "/" + service;
    }

    private boolean isMarkedDown() {
      return verdict.isAnnounced() && instance.source().down();
    }
  }

  private static int services(Invocation invocation) {
    Settings settings = invocation.settings();
    // Only flags select one node's view; products in the settings file just describe this node.
    boolean isView =
        settings.isFlag(SettingsTable.PRODUCTS) || settings.isFlag(SettingsTable.OBSERVE);
    // Registered metadata is included only in JSON, because a table has no room for it.
    boolean isJson = invocation.value(Rows.FORMAT);
    try (SerfReader client = RelayClient.reader(settings)) {
      Catalog members =
          Factories.catalog(settings, client.members())
              .withFailOpen(settings.value(SettingsTable.FAIL_OPEN));
      Catalog catalog =
          isJson
              ? Factories.metadata(invocation.configStore(), notice -> {}).apply(members)
              : members;
      GuardState state =
          new GuardStateFile(Factories.store(notice -> {}), settings.confDir())
              .read(invocation::warn);
      String self = client.agentName();
      ProductSubscription subscription =
          Factories.products(settings).subscription(catalog, self, state.products());
      View view =
          state.addRetained(
              catalog.view(subscription), settings.value(SettingsTable.GUARD_HOLD), Instant.now());
      Snapshot snapshot =
          new Snapshot(self, catalog, view, Map.of())
              .select(Factories.reachability(settings), Factories.zones(settings));
      List<Row> rows = rows(snapshot);
      boolean isUnknown =
          invocation
              .argument(0)
              .filter(name -> !catalog.products().contains(name))
              .flatMap(name -> select(new ArrayList<>(rows), name, catalog))
              .isPresent();
      if (isView) {
        rows.removeIf(
            row -> !subscription.sees(row.product(), row.service()) || !row.verdict().isPassing());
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
      // Scripts count the instances in the JSON list, so an empty list is a valid result.
      return isUnknown && rows.isEmpty() && !isJson ? ExitStatus.FAILED : ExitStatus.DONE;
    }
  }

  /**
   * Returns one line for each problem, the most severe first. A problem shared by several nodes
   * takes one line.
   */
  public static List<String> lines(List<Problem> problems) {
    ProblemList list = new ProblemList(Clock.systemUTC());
    list.others("users", () -> problems);
    return list.evaluate("").stream()
        .map(one ->
            "%s: %s: %s".formatted(one.severity().word(), Names.of(one.nodes()), one.on(List.of())))
        .toList();
  }

  /** Returns one line for each service in these rows that has instances out of rotation. */
  static List<String> counts(List<Row> rows, Catalog catalog) {
    Predicate<Node> isCounted = RotationCount.counted(catalog);
    Map<String, List<Verdict>> services = new TreeMap<>();
    for (Row row : rows) {
      if (row.verdict().isInRotation()
          || catalog.node(row.instance().node()).filter(isCounted).isPresent()) {
        services.computeIfAbsent(row.name(), name -> new ArrayList<>()).add(row.verdict());
      }
    }
    services.values().removeIf(all -> all.stream().allMatch(Verdict::isInRotation));
    return services.entrySet().stream()
        .map(one -> one.getKey() + ": " + RotationCount.of(one.getValue()))
        .toList();
  }

  /** Returns one line for each product named by the flags that does not exist in the cluster. */
  private static List<String> unknownProducts(Settings settings, Catalog catalog) {
    List<String> known = List.copyOf(catalog.products());
    Set<String> named = new TreeSet<>(settings.get(SettingsTable.PRODUCTS).orElse(List.of()));
    named.addAll(settings.value(SettingsTable.OBSERVE));
    known.forEach(named::remove);
    named.remove(ProductSubscription.ALL);
    return named.stream()
        .map(product ->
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
      if (row.isMarkedDown()) {
        nodes.add(row.instance().node());
      }
    }
    return ClusterReport.reasons(settings, client, nodes);
  }

  /** Returns every instance of every node in any state, and those that are only retained. */
  static List<Row> rows(Snapshot snapshot) {
    List<Instance> all = new ArrayList<>();
    snapshot.nodes().forEach(node -> node.services().forEach(one -> all.add(node.instance(one))));
    snapshot.rotation().services().values().forEach(one -> all.addAll(one.retained().keySet()));
    Set<Row> rows = new TreeSet<>(Row.ORDER);
    for (Instance one : all) {
      rows.add(new Row(one.source().product(), one.source().service(), one, snapshot.verdict(one)));
    }
    return new ArrayList<>(rows);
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
                isJson ? "instances" : "name",
                "verdict")
            .optional("reason", "labels", "meta", "name", "verdict");
    for (Row row : rows) {
      Instance instance = row.instance();
      Integer port = instance.port() == 0 ? null : instance.port();
      String addr = Addresses.text(instance.addr());
      Verdict verdict = row.verdict();
      // The status of a retained instance already gives the reason.
      String local = verdict.rule() == Verdict.Rule.RETAINED ? "" : verdict.reason();
      String suffix = local.isEmpty() ? "" : "; " + local;
      Optional<Reason> reported = reasons.of(row.product(), row.service(), instance);
      String silent =
          "no response from " + instance.node() + "; run on that node: serf-handler checks";
      String reason =
          row.isMarkedDown()
              ? reported.map(Reason::text).orElse(silent) + suffix
              : local.isEmpty() ? null : local;
      MemberStatus node =
          verdict.isAnnounced()
              ? MemberStatus.ALIVE
              : catalog
                  .node(instance.node())
                  .map(Node::status)
                  .filter(one -> one != MemberStatus.ALIVE)
                  .orElse(MemberStatus.FAILED);
      String status =
          verdict.rule() == Verdict.Rule.NODE_GONE ? node.word() : verdict.status().word();
      JsonObject labels = isJson ? instance.source().metadata().content() : JsonObject.EMPTY;
      InstanceState state =
          verdict.status() == Verdict.Status.HELD
              ? InstanceState.RETAINED
              : InstanceState.of(node, instance.source(), reported.orElse(Reason.NONE));
      List<NamedInstance> named = NamedInstance.of(instance.node(), instance.source());
      Set<Health> lines = new LinkedHashSet<>();
      Rows ids = new Rows("id", "name", "state", "reason");
      for (NamedInstance one : named) {
        String own = one.isDown() ? one.reason().text() + suffix : reason;
        lines.add(new Health(one.state(state).word(), own, one.name()));
        ids.add(one.id(), one.name(), one.state(state).word(), own);
      }
      Health whole =
          new Health(isJson ? status : state.word(), reason, ids.isEmpty() ? null : ids.json());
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
            line.names(),
            isJson ? verdict.word() : null);
      }
    }
    return table;
  }

  /** The cells that can differ between the IDs at one address. */
  private record Health(String status, @Nullable String reason, @Nullable Object names) {}

  public static Command nodes() {
    return new Command("nodes", "lists the nodes of the cluster", CatalogCommands::nodes)
        .options(Rows.FORMAT)
        .settings("rpc conf_dir");
  }

  private static int nodes(Invocation invocation) {
    try (SerfReader client = RelayClient.reader(invocation.settings())) {
      Catalog members = Factories.catalog(invocation.settings(), client.members());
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
