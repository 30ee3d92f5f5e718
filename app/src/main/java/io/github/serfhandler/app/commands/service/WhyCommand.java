package io.github.serfhandler.app.commands.service;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.Rows;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.commands.cluster.CatalogCommands;
import io.github.serfhandler.app.commands.service.WhyInstance.Knowledge;
import io.github.serfhandler.app.commands.service.WhyInstance.Step;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.control.LocalInstance;
import io.github.serfhandler.app.control.RelayClient;
import io.github.serfhandler.app.diagnostics.ClusterReport;
import io.github.serfhandler.app.diagnostics.DaemonlessNode;
import io.github.serfhandler.app.doctor.Findings.Result;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.FileSetting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.text.NodeReasons;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Listing;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.SerfReader;
import io.github.serfhandler.cluster.reachability.ConsumerReport;
import io.github.serfhandler.cluster.status.NamedInstance;
import io.github.serfhandler.cluster.status.RotationCount;
import io.github.serfhandler.config.ConfigRenderer;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.render.ServiceName;
import io.github.serfhandler.service.DownReasons;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.util.ConnectProbe;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * {@code why}: explains whether the instances of a service are in rotation on this node, and if
 * not, why. Read-only. Confined to one thread.
 */
public final class WhyCommand {
  private static final int MAX_CONNECTIONS = 20;
  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(1);

  private final Invocation invocation;
  private final Settings settings;
  private final SerfReader client;
  private final AgentClient agent;
  private final Snapshot snapshot;
  private final String subject;
  private final Optional<String> nodeName;
  private final FileStore store = Factories.store(notice -> {});
  private final List<FileSpec> files;
  private final List<String> warnings = new ArrayList<>();
  private @Nullable List<Problem> reported;

  private WhyCommand(Invocation invocation, SerfReader client) {
    this.invocation = invocation;
    this.settings = invocation.settings();
    this.client = client;
    this.agent = new AgentClient(settings);
    this.files = new ArrayList<>(FileSetting.specs(settings));
    this.snapshot =
        Factories.discovery(settings, files, store, invocation.configStore(), null, warnings::add)
            .preview(client.agentName(), client.members());
    files.removeIf(file -> file.renderer() instanceof ConfigRenderer);
    List<String> arguments = invocation.arguments();
    boolean isSplit = isProductAndService(arguments, snapshot);
    this.subject = isSplit ? String.join("/", arguments) : arguments.get(0);
    this.nodeName = isSplit ? Optional.empty() : invocation.argument(1);
  }

  /** Returns whether the arguments are {@code PRODUCT SERVICE}, as in the config commands. */
  private static boolean isProductAndService(List<String> arguments, Snapshot snapshot) {
    Catalog catalog = snapshot.catalog();
    String first = arguments.get(0);
    return arguments.size() == 2
        && catalog.products().contains(first)
        && snapshot.node(arguments.get(1)).isEmpty()
        && catalog.products().stream().noneMatch(one -> catalog.services(one).contains(first));
  }

  public static Command command() {
    return new Command(
            "why",
            "explains why an instance is in or out of rotation on this node",
            WhyCommand::run)
        .arguments("SERVICE [NODE]")
        .options(Rows.FORMAT)
        .settings(
            "rpc conf_dir products observe fail_open prefer_zone prefer_zone_minimum files hosts guard dns.listen dns.bridge api.listen api.socket");
  }

  private static int run(Invocation invocation) throws InterruptedException {
    try (SerfReader client = RelayClient.reader(invocation.settings())) {
      WhyCommand command = new WhyCommand(invocation, client);
      String typed = command.subject;
      Set<String> named = command.servicesOf(typed);
      String service = named.isEmpty() ? command.service(typed) : typed;
      List<WhyInstance> instances = new ArrayList<>();
      for (String one : named.isEmpty() ? Set.of(service) : named) {
        instances.addAll(command.explain(one, named.isEmpty() ? "" : typed));
        if (!named.isEmpty() || invocation.value(Rows.FORMAT)) {
          // These forms of the output have no list of problems.
          command
              .problemsInRotation(ServiceTags.withoutPort(one))
              .forEach(problem -> command.warnings.add(problem.toString()));
        }
      }
      command.warnOfOmittedProblems();
      command.warnings.stream().distinct().forEach(invocation::warn);
      command.agent.timeoutWarning().ifPresent(invocation::warn);
      if (named.isEmpty() && !invocation.value(Rows.FORMAT)) {
        command.printProblems(service, command.nodeName);
      }
      command.print(service, instances);
      if (!invocation.value(Rows.FORMAT)) {
        new HistoryCommand(invocation)
            .printLast(
                named.isEmpty() ? service : Listing.nameOf(service), command.nodeName.orElse(""));
      }
      boolean isUsed =
          instances.stream().allMatch(WhyInstance::isUsable)
              && instances.stream().anyMatch(WhyInstance::isUsed);
      return isUsed ? ExitStatus.DONE : ExitStatus.FAILED;
    }
  }

  /**
   * Qualifies a service name with a product: the only product that has such a service, or else the
   * default product.
   */
  private String service(String typed) {
    if (typed.indexOf('/') >= 0) {
      String[] legal = NameRules.withLegalService(typed).split("/", 2);
      return snapshot.catalog().services(legal[0]).contains(legal[1])
          ? String.join("/", legal)
          : typed;
    }
    String name = ServiceTags.withoutPort(typed);
    Set<String> products = new TreeSet<>(snapshot.catalog().products());
    products.removeIf(product -> !snapshot.catalog().services(product).contains(name));
    Optional<Node> node = products.isEmpty() ? snapshot.node(typed) : Optional.empty();
    if (node.isPresent()) {
      String example =
          node.get().services().isEmpty() ? "SERVICE" : node.get().services().get(0).toString();
      throw new UsageException(
          "%1$s is a node, not a service; specify the service first: serf-handler why %2$s %1$s"
              .formatted(SafeText.escape(typed), ServiceTags.withoutPort(example)));
    }
    Optional<String> product =
        products.size() == 1
            ? Optional.of(products.iterator().next())
            : snapshot.defaultProduct().filter(one -> products.isEmpty() || products.contains(one));
    return product
        .map(one -> one + "/" + typed)
        .orElseThrow(() ->
            new UsageException(
                "cannot determine the product; specify it, as in "
                    + (products.isEmpty() ? "PRODUCT" : products.iterator().next())
                    + "/"
                    + SafeText.escape(typed)));
  }

  /** An instance that a node announces. */
  private record Announced(Node node, ServiceRegistration service) {}

  /** Returns the services of a container or ID; none if a service has that name. */
  private Set<String> servicesOf(String name) {
    Set<String> found = new TreeSet<>();
    Predicate<Node> counts = RotationCount.counted(snapshot.catalog());
    for (Node node : snapshot.nodes()) {
      boolean isAsked = nodeName.map(node.name()::equals).orElse(counts.test(node));
      for (ServiceRegistration one : node.services()) {
        String full = name.contains("/") ? name : one.product() + "/" + name;
        if (ServiceTags.matches(one.toString(), full)) {
          return Set.of();
        } else if (isAsked && !name.isEmpty() && !ids(node, one, name).isEmpty()) {
          found.add(one.product() + "/" + one.service());
        }
      }
    }
    return found;
  }

  private static List<NamedInstance> ids(Node node, ServiceRegistration service, String name) {
    return NamedInstance.of(node.name(), service).stream()
        .filter(one -> name.isEmpty() || name.equals(one.id()) || name.equals(one.name()))
        .toList();
  }

  private List<WhyInstance> explain(String service, String id) throws InterruptedException {
    ServiceRegistration wanted = UsageException.parse("", () -> ServiceTags.parse(service));
    Predicate<Node> counts = RotationCount.counted(snapshot.catalog());
    List<Announced> found = new ArrayList<>();
    for (Node one : snapshot.nodes()) {
      for (ServiceRegistration other : one.services()) {
        if (other.product().equals(wanted.product())
            && other.service().equals(wanted.service())
            && (id.isEmpty() || !ids(one, other, id).isEmpty())
            && (nodeName.isPresent() ? nodeName.get().equals(one.name()) : counts.test(one))
            && (wanted.port() == 0 || wanted.port() == other.port())) {
          found.add(new Announced(one, other));
        }
      }
    }
    if (found.isEmpty()) {
      WhyInstance missing =
          new WhyMissing(
                  snapshot,
                  new AgentClient(settings).knownNodes(),
                  DaemonlessNode.isRecognised(settings),
                  nodes -> ClusterReport.reasons(settings, client, nodes),
                  name -> LocalInstance.reason(agent, name))
              .explain(wanted, nodeName);
      return List.of(WhyMissing.withContainers(missing, wanted.service(), problems()));
    }
    boolean hasContainer =
        found.stream()
            .flatMap(one -> ids(one.node, one.service, id).stream())
            .anyMatch(one -> !one.id().equals(one.name()));
    for (Problem one : hasContainer ? problems() : List.<Problem>of()) {
      if (WhyMissing.concerns(one, id.isEmpty() ? wanted.service() : id)
          || (one.code() == ProblemCode.ROUTE_CONFLICT
              && one.about().equals(ServiceTags.withoutPort(service)))) {
        warnings.add(one.toString());
      }
    }
    Knowledge known = knowledge(wanted, found);
    return found.stream()
        .map(one -> WhyInstance.of(one.node, one.service, ids(one.node, one.service, id), known))
        .sorted(Comparator.comparing(WhyInstance::worst).reversed())
        .toList();
  }

  /** Returns the problems of the cluster, which are queried only once. */
  private List<Problem> allProblems() throws InterruptedException {
    if (reported == null) {
      reported =
          agent.isRunning()
              ? ClusterReport.read(settings, invocation::configStore, agent, true, Optional.empty())
                  .problems()
              : List.of();
    }
    return reported;
  }

  private void warnOfOmittedProblems() throws InterruptedException {
    for (Problem one : allProblems()) {
      // A gossip overload replaces the problem of a truncated response.
      if (one.code() == ProblemCode.MORE_PROBLEMS || one.code() == ProblemCode.GOSSIP_OVERLOADED) {
        warnings.add("problems of this service may be missing: " + one.because(""));
      }
    }
  }

  /** Returns the problems of the node in question, or of all nodes. */
  private List<Problem> problems() throws InterruptedException {
    return allProblems().stream()
        .filter(one -> nodeName.map(one.nodes()::contains).orElse(true))
        .toList();
  }

  private Knowledge knowledge(ServiceRegistration service, List<Announced> found)
      throws InterruptedException {
    List<Instance> instances = found.stream().map(one -> one.node.instance(one.service)).toList();
    KnownNodes known = new AgentClient(settings).knownNodes();
    Set<String> asked =
        found.stream()
            .filter(one -> one.node.status() == MemberStatus.ALIVE)
            .filter(one -> one.service.down() || known.hasHandler(one.node.name()))
            .map(one -> one.node.name())
            .collect(Collectors.toSet());
    DownReasons reasons = ClusterReport.reasons(settings, client, asked);
    Set<String> silent = new HashSet<>(asked);
    silent.removeIf(name -> reasons.byNode().containsKey(name) || !known.hasHandler(name));
    Path confDir = settings.confDir();
    boolean isDaemonless = !agent.isRunning() && DaemonlessNode.isRecognised(settings);
    String agentFault =
        agent.isRunning() || isDaemonless
            ? ""
            : "serf-handler is not running with the directory " + confDir.toAbsolutePath();
    Map<String, String> problems = agent.isRunning() ? WhyFile.problems(agent) : Map.of();
    if (isDaemonless) {
      DaemonlessNode runs = new DaemonlessNode(settings, System.currentTimeMillis());
      runs.recordedProblems().forEach(one -> warnings.add(one.toString()));
    } else if (agentFault.isEmpty()) {
      // This explains outdated files, for which the daemon reports no error.
      agent.problems().stream()
          .filter(one -> one.code() == ProblemCode.DISK_STALLED)
          .forEach(one -> warnings.add(one.toString()));
    }
    List<WhyFile> shown = new ArrayList<>();
    if (snapshot.subscription().sees(service.product(), service.service())) {
      for (FileSpec file : files) {
        String problem = problems.getOrDefault(file.path().toAbsolutePath().toString(), "");
        // This throws a StoreException only if access is denied.
        shown.add(WhyFile.of(file, snapshot, service, instances, store, problem, warnings::add));
      }
    }
    List<String> servers = new ArrayList<>();
    if (settings.get(SettingsTable.DNS_LISTEN).isPresent()
        || settings.get(SettingsTable.DNS_BRIDGE).isPresent()) {
      servers.add("DNS");
    }
    if (settings.get(SettingsTable.API_LISTEN).isPresent()
        || settings.get(SettingsTable.API_SOCKET).isPresent()) {
      servers.add("the HTTP API");
    }
    boolean isExplained = shown.stream().anyMatch(file -> file.unused().isPresent());
    ServiceName wanted = new ServiceName(service.product(), service.service());
    boolean isMeantToReach =
        settings.get(SettingsTable.USES).map(uses -> uses.contains(wanted)).orElse(true);

    return new Knowledge(
        snapshot,
        new WhyIndex(snapshot),
        reasons,
        silent,
        shown,
        isDaemonless ? List.of() : servers,
        isExplained || !isMeantToReach
            ? Map.of()
            : connectionErrors(snapshot.view().instances(service.product(), service.service())),
        agentFault,
        isDaemonless);
  }

  /**
   * Connects to the first few instances, as their clients would, and returns the connection errors.
   */
  private Map<Instance, String> connectionErrors(List<Instance> instances) {
    Map<Instance, InetSocketAddress> endpoints = new HashMap<>();
    instances.stream()
        .filter(one ->
            snapshot.node(one.node()).filter(node -> node.allowsTcpProbe(one.source())).isPresent())
        .limit(MAX_CONNECTIONS)
        .forEach(one -> endpoints.put(one, one.endpoint()));
    return ConnectProbe.failures(endpoints, CONNECT_TIMEOUT);
  }

  private List<Problem> problemsInRotation(String service) throws InterruptedException {
    return allProblems().stream()
        .filter(one -> one.about().equals(service))
        // A full response has no room for the codes of its last problems.
        .filter(one ->
            one.code().isIndependentOfRotation()
                || (one.code() == ProblemCode.OTHER && one.kind() == Problem.Kind.SERVICE))
        .toList();
  }

  /**
   * Prints the other consumers that cannot reach a service, or its instances on one node, and the
   * problems of the service that no trace of an instance shows.
   */
  private void printProblems(String service, Optional<String> node) throws InterruptedException {
    String name = ServiceTags.withoutPort(service);
    List<ConsumerReport> users =
        ClusterReport.uses(settings, client, snapshot.catalog(), Set.of(name)).of(name);
    List<Problem> problems =
        users.stream()
            .filter(use -> !use.node().equals(snapshot.self()))
            .filter(use ->
                node.isPresent() ? use.unreached().containsKey(node.get()) : !use.reachesAll())
            .map(use -> use.problem(users))
            .toList();
    List<String> lines = new ArrayList<>(CatalogCommands.lines(problems));
    lines.addAll(CatalogCommands.lines(problemsInRotation(name)));
    lines.forEach(invocation::print);
    if (!lines.isEmpty()) {
      invocation.print("");
    }
  }

  private void print(String service, List<WhyInstance> instances) {
    if (invocation.value(Rows.FORMAT)) {
      Rows rows = new Rows("instance", "used", "answer", "remedy", "steps", "names");
      for (WhyInstance one : instances) {
        Rows steps = new Rows("result", "subject", "finding", "remedy");
        for (Step step : one.steps()) {
          steps.add(step.result().word(), step.subject(), step.finding(), step.remedy());
        }
        JsonArray names = JsonArray.ofTexts(one.names());
        rows.add(
            one.name(),
            JsonValue.of(one.isUsed()),
            one.answer(),
            one.remedy(),
            steps.json(),
            names);
      }
      rows.print(invocation);
      return;
    }
    if (instances.size() == 1) {
      explain(instances.get(0).title(), instances);
      return;
    }
    int used = (int) instances.stream().filter(WhyInstance::isInRotation).count();
    long partly = used - instances.stream().filter(WhyInstance::isUsed).count();
    String rest = partly == 0 ? "" : ", but " + partly + " not in all outputs";
    invocation.print(
        service + ": " + new RotationCount(used, instances.size()) + " on this node" + rest);
    Map<List<Step>, List<WhyInstance>> byFault = new LinkedHashMap<>();
    for (WhyInstance one : instances) {
      byFault.computeIfAbsent(one.faults(), same -> new ArrayList<>()).add(one);
    }
    byFault.forEach((faults, same) -> {
      String names = NodeReasons.names(same.stream().map(WhyInstance::title).toList());
      invocation.print("");
      if (faults.isEmpty()) {
        invocation.print("in rotation: " + names);
        same.get(0).steps().stream()
            .filter(step -> step.subject().equals(WhySelection.ZONE))
            .forEach(step -> invocation.print("  ok    " + step.text()));
      } else {
        explain(names, same);
      }
    });
  }

  /** Prints the verdict, the steps and the remedy for instances that have the same faults. */
  private void explain(String names, List<WhyInstance> same) {
    WhyInstance one = same.get(0);
    invocation.print(one.answer(names + (same.size() == 1 ? " is" : " are")));
    List<String> outputs = new ArrayList<>();
    for (Step step : one.steps()) {
      if (step.isOutput() && step.result() == Result.OK) {
        outputs.add(step.subject());
      } else if (same.size() == 1 || one.faults().contains(step)) {
        invocation.print("  %-4s  %s".formatted(step.result().word(), step.text()));
      }
    }
    if (!outputs.isEmpty()) {
      invocation.print("  ok    in rotation in " + String.join(", ", outputs));
    }
    String remedy = one.remedy();
    if (!remedy.isEmpty()) {
      invocation.print(remedy.substring(0, 1).toUpperCase(Locale.ROOT) + remedy.substring(1));
    }
  }
}
