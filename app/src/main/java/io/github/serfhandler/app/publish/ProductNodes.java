package io.github.serfhandler.app.publish;

import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.ProgressThrottle;
import io.github.serfhandler.app.cli.StandardStreams;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.NaturalOrder;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.cluster.ClusterQuery;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.ProgressWait;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.cluster.QueryType;
import io.github.serfhandler.cluster.SerfOnlyNodes;
import io.github.serfhandler.cluster.SerfReader;
import io.github.serfhandler.cluster.status.NodeStatus;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.ConfigStatus.KeyStatus;
import io.github.serfhandler.config.ConfigStatus.ProductStatus;
import io.github.serfhandler.config.ConfigStore;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.NextVersion;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.legacy.LegacyStatusFormat;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.discovery.ChangeLogger;
import io.github.serfhandler.problem.legacy.ResponseToken;
import io.github.serfhandler.util.advice.NameSuggestions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Queries the cluster's nodes for their configuration status, and sends them updates. The member
 * list is read once, on construction. Not thread-safe.
 */
public final class ProductNodes {
  /** The reason shown for an alive node that responds to no query. */
  public static final String NO_AGENT = "serf-handler does not respond on that node";

  /**
   * The reason shown for a node that responds to the configuration status query but not to another
   * query.
   */
  public static final String OLDER =
      "the node runs an older serf-handler that does not support this query";

  /** The reason shown for a node that is not waited for, see {@link #isSerfOnly}. */
  public static final String NEVER_RAN = "serf-handler has never run on that node";

  private final SerfClient client;
  private final Invocation invocation;
  private final AgentStats agent;
  private final Catalog catalog;
  private final ProgressWait wait;
  private boolean warned;

  /** The nodes that run only the Serf agent, see {@link #isSerfOnly}; null until first needed. */
  private @Nullable Set<String> serfOnly;

  /**
   * The nodes that have never responded to a query. A superset of {@link #serfOnly}, loaded
   * together with it.
   */
  private final Set<String> neverResponded = new HashSet<>();

  /** The nodes that were silent earlier in this command, so that no further key waits for them. */
  final Set<String> knownSilent = new HashSet<>();

  /** The nodes that {@link #withUntagged} has found, by product. */
  private final Map<String, Set<String>> untagged = new HashMap<>();

  /** The responses to the last search of {@link #withUntagged}. */
  private Answers survey = Answers.NONE;

  /** Whether some node supports only the legacy format of messages and signatures. */
  private boolean hasLegacyNodes;

  /** The result of {@link #identity}, once it is known. */
  private Optional<String> identity = Optional.empty();

  /** Reads the member list from the Serf agent. Query progress is shown on standard error. */
  public ProductNodes(SerfClient client, Invocation invocation) {
    this(
        client,
        invocation,
        ProgressThrottle.start(invocation, invocation.given(NodeResults.TIMEOUT)));
  }

  /** Reads the member list for one poll of a longer wait. */
  public ProductNodes(SerfClient client, Invocation invocation, ProgressWait wait) {
    this.wait = wait;
    this.client = client;
    this.invocation = invocation;
    this.agent = client.stats();
    this.catalog = Catalog.of(client.members());
  }

  /**
   * The responses to a configuration status query, by node name. Immutable.
   *
   * @param statuses the valid responses
   * @param errors other responses: a node's error, or the output of another program
   * @param busy the nodes that cannot respond yet, with the reason
   * @param silent the nodes that did not respond
   */
  public record Answers(
      SortedMap<String, ConfigStatus> statuses,
      SortedMap<String, String> errors,
      SortedMap<String, String> busy,
      SortedSet<String> silent) {
    /** No responses, for use before any query. */
    public static final Answers NONE =
        new Answers(new TreeMap<>(), new TreeMap<>(), new TreeMap<>(), names());

    /**
     * Returns the newest version of a key that these nodes have; empty if they have none.
     *
     * @param trust verifies the signatures of the versions that the nodes report
     */
    public Optional<Version> newest(Key key, Trust trust) {
      return new KnownVersions(key, Optional.empty(), NextVersion.FIRST, /* isUnknown= */ true)
          .with(this, trust, warning -> {})
          .newest();
    }

    /** Returns what the nodes report about the key of the query. */
    public Stream<KeyStatus> keys() {
      return statuses.values().stream().flatMap(status -> status.key().stream());
    }

    /** Adds the numbers that these nodes have staged or rolled back to a choice. */
    public NextVersion withStaged(NextVersion known) {
      NextVersion next = known;
      for (ConfigStatus status : statuses.values()) {
        KeyStatus reported = status.key().orElse(KeyStatus.NONE);
        next = next.withStaged(reported.trying()).withStaged(reported.takenBack().orElse(-1L));
      }
      return next;
    }

    /** Returns the first node that requires a rolling update for the key of the query. */
    Optional<String> requiringRollout() {
      return statuses.entrySet().stream()
          .filter(answer -> answer.getValue().isRolling())
          .map(Map.Entry::getKey)
          .findFirst();
    }

    /** Returns the nodes on which serf-handler has responded, even if not with a status. */
    SortedSet<String> responding() {
      SortedSet<String> nodes = names(errors.keySet());
      nodes.removeIf(node -> ResponseToken.ERROR.read(errors.getOrDefault(node, "")).isEmpty());
      nodes.addAll(statuses.keySet());
      nodes.addAll(busy.keySet());
      return nodes;
    }

    /** Returns the nodes from which nothing came, or only the output of another program. */
    SortedSet<String> notResponding() {
      SortedSet<String> nodes = names(silent);
      nodes.addAll(errors.keySet());
      nodes.removeAll(responding());
      return nodes;
    }

    /** Returns the nodes that run an older release, judging by their responses about a key. */
    public SortedSet<String> earlier() {
      SortedSet<String> nodes = names(statuses.keySet());
      nodes.removeIf(node -> !Objects.requireNonNull(statuses.get(node)).isEarlier());
      return nodes;
    }

    /** Returns a copy with {@link ConfigStatus#knowing} applied to each response. */
    public Answers knowing(Optional<Version> version) {
      if (version.isEmpty()) {
        return this;
      }
      SortedMap<String, ConfigStatus> known = new TreeMap<>(statuses);
      known.replaceAll((node, status) -> status.knowing(version.get()));
      return new Answers(known, errors, busy, silent);
    }

    /**
     * Returns the cluster identity for signatures: the one that this node reports, or else the most
     * common one.
     */
    private Optional<String> clusterIdentity(String self) {
      ConfigStatus own = statuses.get(self);
      if (own != null && own.cluster().isPresent()) {
        return own.cluster();
      }
      Map<String, Integer> votes = new TreeMap<>();
      for (ConfigStatus status : statuses.values()) {
        status.cluster().ifPresent(id -> votes.merge(id, 1, Integer::sum));
      }
      return votes.entrySet().stream().max(Map.Entry.comparingByValue()).map(Map.Entry::getKey);
    }
  }

  /** Returns the wait that paces the queries of this object. */
  public ProgressWait progress() {
    return wait;
  }

  public String self() {
    return agent.agentName();
  }

  /** Returns whether other nodes can fetch contents from this one. */
  boolean servesPeers() {
    // The tag stays while the daemon is stopped.
    return agent.tags().containsKey(Publisher.PEER_TAG) && !isDaemonStopped();
  }

  boolean hasPeerPort(String node) {
    return catalog.node(node).filter(one -> one.tags().containsKey(Publisher.PEER_TAG)).isPresent();
  }

  /**
   * Returns the status of a product on the nodes that have responded about a change set. Older
   * releases do not include it, and are asked again.
   */
  Map<String, ProductStatus> products(String product, Answers ofSet) {
    Map<String, ConfigStatus> statuses = new HashMap<>(ofSet.statuses);
    Set<String> older = new HashSet<>(statuses.keySet());
    older.removeIf(node -> !Objects.requireNonNull(statuses.get(node)).products().isEmpty());
    if (!older.isEmpty()) {
      statuses.putAll(askOnly(product, older, Duration.ZERO).statuses);
    }
    Map<String, ProductStatus> rows = new HashMap<>();
    statuses.forEach((node, status) -> status.products().forEach(row -> rows.put(node, row)));
    return rows;
  }

  private boolean isDaemonStopped() {
    return new AgentClient(invocation.settings())
        .saved(ChangeLogger.STATUS_FILE, false, ChangeLogger::isStopped);
  }

  /** Returns the alive nodes of each product by their tags. */
  public SortedMap<String, SortedSet<String>> byProduct() {
    SortedMap<String, SortedSet<String>> byProduct = new TreeMap<>();
    for (Node node : catalog.nodes()) {
      if (node.status() == MemberStatus.ALIVE) {
        for (String product : node.products()) {
          byProduct.computeIfAbsent(product, name -> names()).add(node.name());
        }
      }
    }
    return byProduct;
  }

  /** Returns the alive nodes of a product by their tags. */
  public SortedSet<String> of(String product) {
    return byProduct().getOrDefault(product, names());
  }

  /**
   * Queries nodes for the rolling updates in progress. Nodes forget a rolling update soon after its
   * last message.
   *
   * @return empty if no node responds, or if that of the key may not have fitted into a response
   */
  public Optional<List<RolloutProgress>> rollouts(Key key, Collection<String> nodes) {
    ClusterQuery.Answers found = query(Queries.STATUS.request(""), nodes, false);
    Collection<NodeStatus> statuses = found.decode(Queries.STATUS).values();
    List<RolloutProgress> all =
        statuses.stream().flatMap(status -> status.rollouts().stream()).toList();
    Key set = new Key(key.product(), ConfigStore.CHANGE_SET);
    boolean mayBeOmitted =
        all.stream().noneMatch(one -> one.key().equals(key))
            && (all.stream().anyMatch(one -> one.key().equals(set))
                || statuses.stream()
                    .anyMatch(one -> one.flags().contains(NodeStatus.Flag.ROLLOUTS_OMITTED)));
    return statuses.isEmpty() || mayBeOmitted ? Optional.empty() : Optional.of(all);
  }

  /** Returns the alive nodes. */
  public SortedSet<String> alive() {
    return select(MemberStatus.ALIVE, node -> true);
  }

  /** Returns the failed nodes whose tags subscribe to one of these products. */
  public SortedSet<String> failed(Collection<String> products) {
    return select(MemberStatus.FAILED, node -> subscribes(node, products));
  }

  private static boolean subscribes(Node node, Collection<String> products) {
    List<String> seen = NameRules.names(node.tags().getOrDefault("products", ""));
    return seen.contains(ProductSubscription.ALL) || !Collections.disjoint(seen, products);
  }

  private SortedSet<String> select(MemberStatus status, Predicate<Node> filter) {
    return catalog.nodes().stream()
        .filter(node -> node.status() == status && filter.test(node))
        .map(Node::name)
        .collect(Collectors.toCollection(ProductNodes::names));
  }

  /** Returns a modifiable copy of node names, in natural order. */
  public static SortedSet<String> names(Collection<String> nodes) {
    SortedSet<String> sorted = names();
    sorted.addAll(nodes);
    return sorted;
  }

  public static SortedSet<String> names() {
    return new TreeSet<>(NaturalOrder.INSTANCE);
  }

  /** Returns the alive nodes with a tag whose value contains a match of an expression. */
  public SortedSet<String> matching(String tag, Pattern expression) {
    return select(
        MemberStatus.ALIVE, node -> expression.matcher(node.tags().getOrDefault(tag, "")).find());
  }

  /**
   * Queries all nodes for their status, until the expected ones have responded or the timeout
   * expires. Nodes that run only the Serf agent are not reported as silent, including those that
   * this query reveals as such.
   *
   * @param subject the payload of the query, see {@link ConfigStatus}
   * @param timeout 0 for the Serf agent's default
   */
  public Answers ask(String subject, Collection<String> expected, Duration timeout) {
    Answers answers = ask(subject, expected, true, timeout);
    if (timeout.isZero()) { // These nodes stayed silent for the full timeout.
      answers.silent.stream().filter(neverResponded::contains).forEach(serfOnly()::add);
    }
    SortedSet<String> silent = new TreeSet<>(answers.silent);
    silent.removeAll(serfOnly());
    return new Answers(answers.statuses, answers.errors, answers.busy, silent);
  }

  /**
   * Queries all nodes for their version of a key before it is changed. If all nodes of the product
   * seem to run only the Serf agent, this still waits for them, because no other node can report
   * the version.
   *
   * @param timeout 0 for the Serf agent's default
   */
  Answers queryBeforeChange(Key key, Duration timeout) {
    SortedSet<String> nodes = of(key.product());
    if (!knownSilent.containsAll(nodes)) {
      nodes.removeAll(knownSilent);
    }
    if (!serfOnly().containsAll(nodes) && !neverResponded.containsAll(nodes)) {
      Answers answers = ask(key.toString(), nodes, timeout);
      answers.silent.addAll(knownSilent);
      answers.silent.removeAll(answers.responding());
      return withUntagged(key, answers);
    }
    expect(nodes);
    Answers answers = ask(key.toString(), nodes, timeout);
    serfOnly().addAll(answers.silent);
    return withUntagged(key, answers);
  }

  /**
   * Adds the responses of nodes that store the key's product without having it in their tags. It
   * searches for them only if no permanent node has responded.
   *
   * <p>Nodes ignore a query about another product, so the search asks for their lists of products,
   * which needs no timeout.
   */
  public Answers withUntagged(Key key, Answers answers) {
    String product = key.product();
    SortedSet<String> tagged = of(product);
    if (tagged.stream()
        .anyMatch(node -> answers.statuses.containsKey(node) && !isEphemeral(node))) {
      return answers;
    }
    SortedMap<String, ConfigStatus> statuses = new TreeMap<>(answers.statuses);
    SortedMap<String, String> busy = new TreeMap<>(answers.busy);
    if (statuses.keySet().stream().allMatch(this::isEphemeral)) {
      SortedSet<String> others = alive();
      others.removeIf(node -> tagged.contains(node) || (!statuses.isEmpty() && isEphemeral(node)));
      Set<String> skipped = new HashSet<>(serfOnly());
      skipped.retainAll(others);
      // An earlier call needed no search if a permanent node happened to respond first.
      if (!untagged.containsKey(product) || survey.equals(Answers.NONE)) {
        survey = askOnly("", others, Duration.ZERO);
      }
      Set<String> found = surveyedHolders(product);
      Answers more = ask(key, found.isEmpty() && tagged.isEmpty() ? skipped : found, Duration.ZERO);
      statuses.putAll(more.statuses);
      busy.putAll(more.busy);
    }
    untagged.put(product, statuses.keySet());
    return new Answers(statuses, answers.errors, busy, answers.silent);
  }

  /** Returns the nodes whose response to the survey does not rule out a product. */
  private Set<String> surveyedHolders(String product) {
    Set<String> found = survey.responding();
    survey.statuses.forEach((node, status) -> {
      if (!status.more()
          && status.products().stream().noneMatch(row -> row.product().equals(product))) {
        found.remove(node);
      }
    });
    return found;
  }

  /** Returns the daemons that may store a product, including those that did not respond. */
  Set<String> possibleHolders(String product) {
    Set<String> nodes = surveyedHolders(product);
    nodes.addAll(of(product));
    nodes.addAll(withUnknownProducts());
    nodes.retainAll(withDaemon());
    return nodes;
  }

  /** Returns the alive nodes of a product, and those that {@link #withUntagged} has found. */
  SortedSet<String> holders(String product) {
    SortedSet<String> nodes = of(product);
    nodes.addAll(untagged.getOrDefault(product, Set.of()));
    return nodes;
  }

  /** Returns the nodes whose products {@link #withUntagged} could not determine. */
  SortedSet<String> withUnknownProducts() {
    return survey.notResponding();
  }

  /** Suggests the product that was probably meant; empty if this one exists or none is similar. */
  String productHint(String product) {
    Set<String> known = new TreeSet<>();
    catalog.nodes().forEach(node -> known.addAll(node.products()));
    survey
        .statuses
        .values()
        .forEach(one -> one.products().forEach(row -> known.add(row.product())));
    return known.contains(product) ? "" : NameSuggestions.hint(product, List.copyOf(known));
  }

  public boolean isEphemeral(String node) {
    return catalog.node(node).filter(Node::isEphemeral).isPresent();
  }

  /** Returns the nodes that are known to have run a daemon which responds to queries. */
  public Set<String> withDaemon() {
    Set<String> nodes = new HashSet<>(SerfOnlyNodes.tagged(catalog));
    KnownNodes saved = new AgentClient(invocation.settings()).knownNodes();
    alive().stream().filter(saved::hasHandler).forEach(nodes::add);
    if (isDaemonStopped()) {
      nodes.add(self());
    }
    return nodes;
  }

  /** Queries only the given nodes; see {@link ConfigStatus} for the subject. */
  Answers askOnly(String subject, Collection<String> nodes, Duration timeout) {
    return ask(subject, nodes, false, timeout);
  }

  /**
   * Queries only the given nodes for their version of a key. If all of them seem to run only the
   * Serf agent, this still waits for them, because no other node can report the version.
   */
  public Answers ask(Key key, Collection<String> nodes, Duration timeout) {
    if (serfOnly().containsAll(nodes)) {
      expect(nodes);
    }
    return ask(key.toString(), nodes, false, timeout);
  }

  private Answers ask(
      String subject, Collection<String> expected, boolean isForAll, Duration timeout) {
    SortedMap<String, String> errors = new TreeMap<>(NaturalOrder.INSTANCE);
    QueryType<String, ConfigStatus> type = Queries.Config.STATUS;
    ClusterQuery.Answers found = query(type.request(subject).timeout(timeout), expected, isForAll);
    SortedMap<String, ConfigStatus> statuses = decode(type, found, errors);
    SortedSet<String> first = names(errors.keySet());
    first.removeIf(node -> !LegacyStatusFormat.isRequested(errors.getOrDefault(node, "")));
    if (first.isEmpty()) {
      return new Answers(statuses, errors, found.busy(), found.silent());
    }
    hasLegacyNodes = true;
    errors.keySet().removeAll(first);
    ClusterQuery.Answers others =
        query(type.request(LegacyStatusFormat.query(subject)).timeout(timeout), first, false);
    statuses.putAll(decode(type, others, errors));
    SortedSet<String> silent = names(found.silent());
    silent.addAll(others.silent());
    Answers answers = new Answers(statuses, errors, found.busy(), silent);
    for (ConfigStatus status : statuses.values()) {
      answers = answers.knowing(status.key().flatMap(KeyStatus::version));
    }
    return answers;
  }

  /** Returns the valid responses, and adds the first line of every other one to the errors. */
  private <R> SortedMap<String, R> decode(
      QueryType<?, R> type, ClusterQuery.Answers found, Map<String, String> errors) {
    SortedMap<String, R> valid = found.decode(type);
    for (Map.Entry<String, Payload> answer : found.answers().entrySet()) {
      if (!valid.containsKey(answer.getKey())) {
        errors.put(answer.getKey(), firstLine(answer.getValue()));
        warnIfForeign(answer.getKey(), firstLine(answer.getValue()));
      }
    }
    return valid;
  }

  /**
   * Returns why nodes do not respond to the configuration status query, based on their current Serf
   * status.
   *
   * @param nodes nodes that were alive when the member list was last read
   */
  public SortedMap<String, String> explainSilence(Collection<String> nodes) {
    SortedMap<String, String> reasons = new TreeMap<>(NaturalOrder.INSTANCE);
    Catalog now = nodes.isEmpty() ? catalog : Catalog.of(client.members());
    for (String node : nodes) {
      MemberStatus status = now.node(node).map(Node::status).orElse(MemberStatus.LEFT);
      reasons.put(
          node,
          status == MemberStatus.ALIVE ? NO_AGENT : "Serf reports the node as " + status.word());
    }
    return reasons;
  }

  /**
   * Returns whether a node runs only the Serf agent (see {@link SerfOnlyNodes}) and has not
   * responded to any query of this object. {@code status} does not report serf-handler as missing
   * on such a node either.
   */
  public boolean isSerfOnly(String node) {
    return serfOnly().contains(node);
  }

  /**
   * Checks again whether those of the given nodes that seem to run only the Serf agent really do.
   * Returns the ones that run serf-handler, for which queries wait from now on.
   */
  public Set<String> recheckSerfOnly(Collection<String> nodes) {
    Set<String> running =
        SerfOnlyNodes.running(client, nodes.stream().filter(this::isSerfOnly).toList());
    expect(running);
    return running;
  }

  /** Makes queries wait for these nodes, even if they seem to run only the Serf agent. */
  public void expect(Collection<String> nodes) {
    serfOnly().removeAll(nodes);
    neverResponded.removeAll(nodes);
  }

  /**
   * Returns those of the given nodes that identify themselves within one second as running the
   * first release, which supports only the configuration status query.
   */
  public Set<String> legacyNodes(Collection<String> nodes, String product) {
    var request = Queries.Config.STATUS.request(product).timeout(Duration.ofSeconds(1));
    Map<String, Payload> older = new HashMap<>(query(request, nodes, false).answers());
    older.values().removeIf(answer -> !LegacyStatusFormat.isRequested(answer.text()));
    return older.keySet();
  }

  /** Returns the nodes for which {@link #isSerfOnly} is true. */
  Set<String> serfOnly() {
    if (serfOnly == null) {
      KnownNodes saved = new AgentClient(invocation.settings()).knownNodes();
      serfOnly = new HashSet<>(SerfOnlyNodes.find(client, self(), catalog, saved));
      neverResponded.addAll(serfOnly);
      if (saved.self().equals(self())) {
        neverResponded.addAll(SerfOnlyNodes.candidates(catalog, saved).keySet());
      }
    }
    return serfOnly;
  }

  /**
   * Returns why nodes did not respond to some other query. It probes them with the configuration
   * status query, which all releases support.
   */
  public SortedMap<String, String> explainMissingAnswers(Collection<String> nodes) {
    Set<String> unused = recheckSerfOnly(nodes);
    SortedMap<String, String> reasons = explainSilence(nodes);
    List<String> alive = new ArrayList<>(reasons.keySet());
    alive.removeIf(node -> !NO_AGENT.equals(reasons.get(node)) || isSerfOnly(node));
    if (!alive.isEmpty()) {
      Answers answers = ask("", alive, false, Duration.ZERO);
      alive.removeAll(answers.silent());
      alive.forEach(node -> reasons.put(node, OLDER));
    }
    return reasons;
  }

  /**
   * Sends a query and, on a terminal, shows how many nodes have responded.
   *
   * @param isForAll whether all other nodes also receive the query and may respond until the
   *     expected ones have
   */
  public ClusterQuery.Answers query(
      QueryRequest.Builder question, Collection<String> expected, boolean isForAll) {
    Set<String> open = new HashSet<>(expected);
    ClusterQuery nodes =
        new ClusterQuery(
                wait.reader(SerfReader.of(client)),
                catalog.nodes().stream().map(Node::name).toList(),
                (node, answer) -> {
                  open.remove(node);
                  showProgress(expected.size() - open.size(), expected.size());
                })
            .notWaitingFor(serfOnly());
    showProgress(0, expected.size());
    try {
      ClusterQuery.Answers found =
          isForAll ? nodes.all(question, expected) : nodes.only(question, expected);
      expect(found.answers().keySet());
      expect(found.busy().keySet());
      return found;
    } finally {
      showProgress(0, 0);
    }
  }

  /**
   * Shows the number of responses in the progress line, or clears the line if none are expected.
   */
  private void showProgress(int answered, int expected) {
    showProgress(expected > 0 ? answered + " of " + expected : "");
  }

  /** Replaces the progress line, if standard error is a terminal. */
  public void showProgress(String text) {
    if (StandardStreams.errIsTerminal()) {
      invocation
          .err()
          .print(ProgressThrottle.CLEAR_LINE + SafeText.shorten(SafeText.replace(text, ' '), 79));
      invocation.err().flush();
    }
  }

  static String firstLine(Payload answer) {
    return answer.text().lines().findFirst().orElse("").strip();
  }

  /**
   * Warns once if a response is not from serf-handler. Serf delivers only a node's first response,
   * so an event handler that responds to every query masks serf-handler's.
   */
  void warnIfForeign(String node, String answer) {
    if (!warned && ResponseToken.ERROR.read(answer).isEmpty()) {
      warned = true;
      invocation.warn(
          "the response of %s, %s, is not from serf-handler: another Serf event handler on that node responds to every query; restrict that handler to its own queries, as in: query:deploy=COMMAND"
              .formatted(node, SafeText.quote(answer)));
    }
  }

  /**
   * Returns the cluster identity to sign for, taken from this node, from the given responses or
   * else from any node; empty if no node has one.
   */
  public Optional<String> identity(Answers answers) {
    identity =
        identity
            .or(() -> Factories.cluster(invocation.settings()).known())
            .or(() -> answers.clusterIdentity(self()))
            .or(() -> ask("", alive(), Duration.ZERO).clusterIdentity(self()));
    return identity;
  }

  /**
   * Signs an update if a signing key is configured. While the cluster has legacy nodes and {@code
   * config.fleet} is not set, the signature uses the legacy format, so that all nodes accept it.
   *
   * @param answers supply the cluster identity if this node does not know it; if no node does, a
   *     new identity is used but not stored, because the next command may publish to another
   *     cluster
   * @throws RejectedException if this node would not accept the update, since the others trust the
   *     same keys
   */
  public Update sign(Update update, Answers answers) {
    Settings settings = invocation.settings();
    Update signed = signer(answers).map(signer -> signer.sign(update)).orElse(update);
    try {
      Optional<String> unused =
          Factories.trust(settings).check(signed.key(), signed.version(), signed.signature());
    } catch (RejectedException e) {
      throw new RejectedException(
          e.reason()
              + "; specify --signing-key=FILE with a private key whose public key is in config.trusted");
    }
    return signed;
  }

  /**
   * Returns the signing key bound to this cluster, as {@link #sign} uses it; empty if none is
   * configured.
   */
  Optional<SigningKey> signer(Answers answers) {
    Settings settings = invocation.settings();
    return Factories.signingKey(settings)
        .map(key ->
            hasLegacyNodes && settings.get(SettingsTable.CONFIG_FLEET).isEmpty()
                ? key.withoutCluster()
                : identity(answers).map(key::forCluster).orElse(key));
  }

  /**
   * Returns the message that {@link #send} would send. Like that method, it throws if the update is
   * too long.
   */
  Publisher.Message messageOf(Update update) {
    return new Publisher(client, Factories.limits(invocation.settings()))
        .messageOf(update, self(), servesPeers());
  }

  /**
   * Sends an update as an event, or as a query if it is too long. If it is too long for both, it is
   * stored here and announced, so that other nodes fetch it.
   */
  public Publisher.Message send(Update update) throws InterruptedException {
    Publisher publisher = new Publisher(client, Factories.limits(invocation.settings()));
    Publisher.Message message = messageOf(update);
    if (message.way() == Publisher.Transport.ANNOUNCED) {
      new LocalCopy(invocation).apply(update, this);
    }
    publisher.send(message);
    return message;
  }
}
