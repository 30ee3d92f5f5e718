package io.github.serfhandler.network.api;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.InstanceMetadata.Weights;
import io.github.serfhandler.catalog.Listing;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.RetainedInstance;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.SharedInstance;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.Verdict;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.UserTags;
import io.github.serfhandler.http.HttpException;
import io.github.serfhandler.http.ServerResponse;
import io.github.serfhandler.network.api.Datacenter.Health;
import io.github.serfhandler.network.api.Datacenter.NodeEntry;
import io.github.serfhandler.network.api.Datacenter.ServiceEntry;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.service.DownReasons;
import java.lang.ref.SoftReference;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A cluster snapshot in the form of Consul's catalog, in which each product is a datacenter.
 * Immutable, except for a cache of responses.
 */
final class CatalogData {
  private static final long MAX_CACHE_BYTES = 2 * 1024 * 1024;
  private static final long ENTRY_BYTES = 100;
  private static final int MAX_LARGE = 16;
  private static final String JOINED = "*";
  private static final String ALIVE = "Agent alive and reachable";
  private static final Weights EVEN = new Weights(1, 1);

  /** The check output for an instance whose node has given no reason. */
  private static final String DOWN =
      "unhealthy or drained: a check on its node fails, or it was taken out of rotation on purpose";

  private static final String ALL_DOWN =
      "no instance of this service is healthy, so the service fails open and this instance stays in rotation";

  /**
   * The cache key of a response. Requests with equal keys get the same response.
   *
   * @param datacenter the key of the datacenter
   * @param path the request path
   * @param passing whether only instances whose checks all pass are included
   * @param near whether the result is sorted by distance
   * @param cached whether the response has headers that mark it as cached
   * @param tags the tags that each instance must have
   * @param nodeMeta the metadata that each node must have
   * @param filter a filter expression; {@code ""} for none
   */
  record AnswerKey(
      String datacenter,
      String path,
      boolean passing,
      boolean near,
      boolean cached,
      Set<String> tags,
      Map<String, String> nodeMeta,
      String filter) {
    /** Returns the key of a response that depends only on the path and a filter. */
    static AnswerKey of(String path, String filter) {
      return new AnswerKey("", path, false, false, false, Set.of(), Map.of(), filter);
    }

    private int size() {
      int size = path.length() + filter.length();
      for (String tag : tags) {
        size += tag.length();
      }
      for (Map.Entry<String, String> meta : nodeMeta.entrySet()) {
        size += meta.getKey().length() + meta.getValue().length();
      }
      return size;
    }
  }

  /** The entries of one service under one name, and the instances from which they were built. */
  private record Built(
      List<Instance> instances,
      List<Instance> passing,
      List<Instance> used,
      List<Instance> down,
      List<ServiceEntry> entries) {}

  private final Snapshot snapshot;
  private final Map<String, NodeEntry> nodes = new LinkedHashMap<>();

  /** The entries that the next catalog may reuse, by product, service and name. */
  private final Map<String, Built> built = new HashMap<>();

  /** By datacenter key. The next catalog takes them over. */
  private final Map<String, RoutedServices> routed = new HashMap<>();

  /** Whether all nodes are as in the previous catalog, so that no entry needs a new node. */
  private final boolean hasSameNodes;

  /** The results of {@link #generatedIds}, by node. Used only by the constructor. */
  private final Map<String, Set<String>> generatedIds = new HashMap<>();

  private final DownReasons reasons;
  private final String defaultName;
  private final SortedMap<String, Datacenter> datacenters = new TreeMap<>();
  private final Set<String> withoutReason = new HashSet<>();
  private final Map<AnswerKey, ServerResponse> responseCache = new ConcurrentHashMap<>();

  @GuardedBy("this")
  private long cachedBytes;

  /** Responses that do not fit into the main cache, held by soft references, oldest first. */
  @GuardedBy("this")
  private final Map<AnswerKey, SoftReference<ServerResponse>> large = new LinkedHashMap<>();

  /**
   * Creates the catalog.
   *
   * @param reasons the known reasons why instances are down, for instances whose registration gives
   *     none
   * @param joined whether requests that name no datacenter get the services of all products, named
   *     {@code PRODUCT-SERVICE}
   */
  CatalogData(Snapshot snapshot, DownReasons reasons, boolean joined) {
    this(snapshot, reasons, joined, null);
  }

  /** Creates the catalog, and reuses the entries of a previous one for unchanged services. */
  CatalogData(
      Snapshot snapshot, DownReasons reasons, boolean joined, @Nullable CatalogData previous) {
    this.snapshot = snapshot;
    this.reasons = reasons;
    this.defaultName = snapshot.defaultProduct().orElse("serf");
    addNodes(previous);
    hasSameNodes = previous != null && nodes.equals(previous.nodes);
    Map<String, Built> earlier = previous == null ? Map.of() : previous.built;
    SortedMap<String, List<ServiceEntry>> all = new TreeMap<>();
    snapshot
        .withFailed()
        .products()
        .forEach((product, services) -> {
          SortedMap<String, List<ServiceEntry>> entries = new TreeMap<>();
          services.forEach((service, instances) -> {
            Built own = entries(product, service, service, instances, earlier);
            entries.put(service, own.entries());
            if (joined) {
              String name = product + "-" + service;
              Built named = entries(product, service, name, instances, earlier);
              all.merge(name, named.entries(), CatalogData::joined);
            }
          });
          route(product, entries, previous);
          datacenters.put(product, new Datacenter(product, members(product, entries), entries));
        });
    if (joined) {
      route(JOINED, all, previous);
      datacenters.put(JOINED, new Datacenter(defaultName, List.copyOf(nodes.values()), all));
    }
  }

  private void route(
      String key, Map<String, List<ServiceEntry>> services, @Nullable CatalogData previous) {
    RoutedServices last = previous == null ? null : previous.routed.get(key);
    routed
        .computeIfAbsent(key, unused -> last == null ? new RoutedServices() : last)
        .apply(services);
  }

  /** Concatenates the entries of services whose names collide, such as a-b/c and a/b-c. */
  private static <T> List<T> joined(List<? extends T> first, List<? extends T> second) {
    List<T> both = new ArrayList<>(first);
    both.addAll(second);
    return both;
  }

  /**
   * Adds the live and failed nodes, plus any others whose instances the mass-loss guard retains. An
   * unchanged node keeps its entry.
   */
  @SuppressWarnings("ReferenceEquality") // An unchanged node is the same object.
  private void addNodes(@Nullable CatalogData previous) {
    Map<String, String> retained = new HashMap<>();
    for (RetainedInstance one : snapshot.allZones().retained()) {
      retained.put(one.instance().node(), note(one));
    }
    for (Node node : snapshot.nodes()) {
      boolean alive = node.status() == MemberStatus.ALIVE;
      String note = alive ? ALIVE : retained.get(node.name());
      boolean hasFailed = node.status() == MemberStatus.FAILED;
      if (note == null && !hasFailed) {
        continue;
      }
      String state = note == null ? "failed" : note;
      NodeEntry entry = previous == null ? null : previous.nodes.get(node.name());
      boolean isSame = previous != null && previous.snapshot.node(node.name()).orElse(null) == node;
      if (entry == null || !isSame || !entry.note().equals(state)) {
        NodeEntry next =
            new NodeEntry(
                node.name(), node.addr(), note != null, hasFailed, state, UserTags.of(node));
        entry = entry != null && entry.equals(next) ? entry : next;
      }
      nodes.put(node.name(), entry);
    }
  }

  private static String note(RetainedInstance retained) {
    return retained.cause().reason() + "; the mass-loss guard retains it until " + retained.until();
  }

  private Built entries(
      String product,
      String service,
      String name,
      List<Instance> instances,
      Map<String, Built> earlier) {
    List<Instance> passing = snapshot.allZones().instances(product, service);
    List<Instance> down = snapshot.allZones().down(product, service);
    List<Instance> used = snapshot.view().instances(product, service);
    String key = product + "/" + service + "/" + name;
    Built last = earlier.get(key);
    if (last != null
        && isSame(last.instances(), instances)
        && isSame(last.passing(), passing)
        && isSame(last.used(), used)
        && isSame(last.down(), down)
        && (hasSameNodes || hasSameNodes(last.entries()))) {
      built.put(key, last);
      return last;
    }
    List<ServiceEntry> entries = build(product, service, name, instances);
    Built next = new Built(instances, passing, used, down, entries);
    // A reason that the registration does not give can arrive later.
    if (down.stream().allMatch(one -> !reasonOf(one).isEmpty())
        && passing.stream().noneMatch(one -> one.source().down() && reasonOf(one).isEmpty())) {
      built.put(key, next);
    }
    return next;
  }

  @SuppressWarnings("ReferenceEquality") // Instance.equals ignores the registration.
  private static boolean isSame(List<Instance> before, List<Instance> now) {
    if (before == now) {
      return true;
    }
    boolean isSame = before.size() == now.size();
    for (int i = 0; isSame && i < now.size(); i++) {
      isSame = before.get(i) == now.get(i);
    }
    return isSame;
  }

  @SuppressWarnings("ReferenceEquality") // An unchanged node keeps its entry.
  private boolean hasSameNodes(List<ServiceEntry> entries) {
    for (ServiceEntry entry : entries) {
      if (entry.node() != nodes.get(entry.node().name())) {
        return false;
      }
    }
    return true;
  }

  private static String reasonOf(Instance instance) {
    return instance.source().decodedReason().text();
  }

  /** Returns the reason that a query has found, or else notes that the node has to be queried. */
  private String lookUpReason(String product, String service, Instance instance) {
    Optional<Reason> reason = reasons.of(product, service, instance);
    if (reason.isEmpty()) {
      withoutReason.add(instance.node());
    }
    return reason.map(Reason::text).orElse(DOWN);
  }

  private List<ServiceEntry> build(
      String product, String service, String name, List<Instance> instances) {
    List<ServiceEntry> entries = new ArrayList<>(instances.size());
    boolean isEven =
        instances.stream()
            .map(Instance::source)
            .allMatch(one ->
                !one.metadata().hasWeights() && one.weight() == ServiceRegistration.DEFAULT_WEIGHT);
    for (Instance instance : instances) {
      NodeEntry node = nodes.get(instance.node());
      if (node == null) {
        node = new NodeEntry(instance.node(), instance.addr(), true, false, ALIVE, Map.of());
      }
      Health health = health(product, service, instance, node);
      ServiceRegistration source = instance.source();
      Weights weights = isEven ? EVEN : source.weights();
      List<Listing.Entry> listed = source.metadata().listing().entries();
      if (listed.isEmpty()) {
        entries.add(new ServiceEntry(node, name, instance, source, null, weights, health));
      }
      boolean hasLabels = listed.stream().anyMatch(one -> !one.labels().isEmpty());
      for (Listing.Entry one : listed) {
        ServiceRegistration own =
            hasLabels ? source.with(source.metadata().with(one.labels())) : source;
        boolean hasName = !one.name().isEmpty() && NameRules.legalFor(one.name()).equals(name);
        String shown = hasName ? one.name() : name;
        Health state = SharedInstance.isExcluded(source, one) ? health.failing() : health;
        entries.add(
            new ServiceEntry(
                node, shown, instance, own, withUniqueId(one, instance), weights, state));
      }
    }
    return entries;
  }

  private Health health(String product, String service, Instance instance, NodeEntry node) {
    Verdict verdict = snapshot.verdict(instance);
    boolean passes = verdict.isPassing();
    String note = reasonOf(instance);
    String hiddenFailure = null;
    if (passes) {
      if (node.hasFailed()) {
        hiddenFailure = node.note();
      } else if (instance.source().down()) {
        hiddenFailure = note.isEmpty() ? lookUpReason(product, service, instance) : note;
      }
      note = instance.source().down() ? ALL_DOWN : note.isEmpty() ? node.note() : note;
    } else if (!verdict.isAnnounced()) {
      note = "failed";
    } else if (verdict.rule() == Verdict.Rule.UNREACHABLE) {
      note = "this node has lost contact with several nodes, and cannot connect to the instance";
    } else if (note.isEmpty()) {
      note = lookUpReason(product, service, instance);
    }
    return new Health(passes, passes && !verdict.isInRotation(), note, hiddenFailure);
  }

  /**
   * Appends a suffix to a registered ID that collides with the generated ID of another instance on
   * the node. Clients keep one instance per ID and node, so one application could otherwise hide
   * another.
   */
  private Listing.Entry withUniqueId(Listing.Entry entry, Instance instance) {
    return entry.id().startsWith(instance.node() + ":")
            && generatedIds
                .computeIfAbsent(instance.node(), this::generatedIds)
                .contains(entry.id())
        ? entry.withId(entry.id() + ":registered")
        : entry;
  }

  /** Returns the IDs that the catalog generates for the instances of a node that have none. */
  private Set<String> generatedIds(String nodeName) {
    Set<String> ids = new HashSet<>();
    Node node = snapshot.node(nodeName).orElse(null);
    if (node != null) {
      for (ServiceRegistration one : node.services()) {
        if (one.metadata().listing().entries().isEmpty()) {
          for (String name : List.of(one.service(), one.product() + "-" + one.service())) {
            ids.add(
                SharedInstance.generatedId(nodeName, node.addr(), name, one.port(), one.addr()));
          }
        }
      }
    }
    return ids;
  }

  /**
   * Returns the nodes of a product's datacenter: those that belong to the product or run one of its
   * services, and those without any product or service.
   */
  private List<NodeEntry> members(String product, SortedMap<String, List<ServiceEntry>> services) {
    Set<String> others = new HashSet<>();
    for (String name : nodes.keySet()) {
      Node node = snapshot.node(name).orElseThrow();
      if (!node.products().contains(product)
          && !(node.products().isEmpty() && node.services().isEmpty())) {
        others.add(name);
      }
    }
    for (List<ServiceEntry> entries : services.values()) {
      if (!others.isEmpty()) {
        entries.forEach(one -> others.remove(one.node().name()));
      }
    }
    return nodes.values().stream().filter(node -> !others.contains(node.name())).toList();
  }

  /** Returns the parts of the catalog that blocking queries can watch, by name. */
  Map<String, Object> parts() {
    Map<String, Object> parts = new HashMap<>();
    datacenters.forEach((key, datacenter) -> {
      parts.put(key + " all", datacenter);
      parts.put(key + " nodes", datacenter.nodes());
      parts.put(key + " services", new InstanceList(datacenter));
      datacenter
          .services()
          .forEach((name, entries) ->
              parts.merge(key + part(name), entries, (a, b) -> joined((List<?>) a, (List<?>) b)));
    });
    return parts;
  }

  /**
   * Returns the suffix that, appended to a datacenter key, names a service's entry in {@link
   * #parts}.
   */
  static String part(String service) {
    return "/" + NameRules.legalFor(service).toLowerCase(Locale.ROOT);
  }

  /** Returns the nodes that have a service down for which no reason is known. */
  Set<String> withoutReason() {
    return withoutReason;
  }

  /** Returns the local node's name. */
  String self() {
    return snapshot.self();
  }

  Snapshot snapshot() {
    return snapshot;
  }

  /** Returns the name of the default datacenter, which applies to requests that name none. */
  String defaultName() {
    return defaultName;
  }

  /** Returns the names of the products that this node sees. */
  Set<String> names() {
    return snapshot.view().products().keySet();
  }

  /**
   * Resolves the {@code dc} parameter of a request to a datacenter key, which is also the prefix of
   * names in {@link #parts}.
   */
  String key(Optional<String> name) {
    String asked = name.orElse("");
    if (datacenters.containsKey(asked)) {
      return asked;
    } else if (!asked.isEmpty()) {
      return datacenters.keySet().stream()
          .filter(asked::equalsIgnoreCase)
          .findFirst()
          .orElse(asked);
    }
    return datacenters.containsKey(JOINED) ? JOINED : defaultName;
  }

  /**
   * Returns the datacenter with the given key.
   *
   * @throws HttpException if this node does not see that product
   */
  Datacenter datacenter(String key) {
    Datacenter datacenter = datacenters.get(key);
    if (datacenter == null) {
      if (key.equals(defaultName)) {
        return new Datacenter(defaultName, List.of(), new TreeMap<>());
      }
      throw new HttpException(500, "No path to datacenter");
    }
    return datacenter;
  }

  /** Returns a cached response, or builds it and caches it if memory permits. */
  ServerResponse answer(AnswerKey key, Supplier<ServerResponse> writer) {
    ServerResponse known = responseCache.get(key);
    return known != null ? known : buildResponse(key, writer);
  }

  /**
   * Builds one response at a time, because building a response about thousands of nodes needs many
   * megabytes.
   */
  private synchronized ServerResponse buildResponse(
      AnswerKey key, Supplier<ServerResponse> writer) {
    ServerResponse known = responseCache.get(key);
    if (known == null && large.containsKey(key)) {
      known = large.get(key).get();
    }
    if (known != null) {
      return known;
    }
    ServerResponse answer = writer.get();
    long size = ENTRY_BYTES + key.size() + answer.body().length;
    if (cachedBytes + size <= MAX_CACHE_BYTES) {
      responseCache.put(key, answer);
      cachedBytes += size;
    } else {
      large.put(key, new SoftReference<>(answer));
      if (large.size() > MAX_LARGE) {
        large.remove(large.keySet().iterator().next());
      }
    }
    return answer;
  }
}
