package io.github.serfhandler.network.api;

import io.github.serfhandler.catalog.Listing.Check;
import io.github.serfhandler.http.HttpException;
import io.github.serfhandler.http.ServerRequest;
import io.github.serfhandler.network.api.CatalogData.AnswerKey;
import io.github.serfhandler.network.api.Datacenter.CheckEntry;
import io.github.serfhandler.network.api.Datacenter.NodeEntry;
import io.github.serfhandler.network.api.Datacenter.ServiceEntry;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;

/** A parsed catalog request together with the data from which it is served. Immutable. */
final class CatalogQuery {
  private static final Set<String> YES = Set.of("", "1", "t", "T", "true", "True", "TRUE");
  private static final Set<String> NO = Set.of("0", "f", "F", "false", "False", "FALSE");

  private final CatalogData data;
  private final ServerRequest request;
  private final AnswerKey key;
  private final Datacenter in;

  /**
   * Parses a request.
   *
   * @throws HttpException if a parameter is invalid, or this node does not see the datacenter
   */
  CatalogQuery(CatalogData data, ServerRequest request) {
    this(
        data,
        request,
        new AnswerKey(
            data.key(request.parameter("dc")),
            request.path(),
            isPassing(request),
            isNear(data, request),
            request.parameter("cached").isPresent(),
            tags(request),
            nodeMeta(request),
            request.parameter("filter").orElse("")));
  }

  private CatalogQuery(CatalogData data, ServerRequest request, AnswerKey key) {
    this.data = data;
    this.request = request;
    this.key = key;
    this.in = data.datacenter(key.datacenter());
  }

  /** Returns this query applied to data that may be newer. */
  @SuppressWarnings("ReferenceEquality") // Unchanged data are the same object.
  CatalogQuery of(CatalogData newer) {
    return newer == data ? this : new CatalogQuery(newer, request, key);
  }

  /** Returns whether a parameter is present with no value or with one of Go's spellings of true. */
  static boolean isTrue(ServerRequest request, String parameter) {
    return request.parameter(parameter).filter(YES::contains).isPresent();
  }

  /** Returns whether the request asks only for instances whose checks all pass. */
  static boolean isPassing(ServerRequest request) {
    return flag(request, "passing");
  }

  /**
   * Parses a boolean parameter in any of Go's spellings. A parameter without a value is true, and a
   * missing one is false.
   *
   * @throws HttpException if the value is not a boolean
   */
  static boolean flag(ServerRequest request, String parameter) {
    String value = request.parameter(parameter).orElse("0");
    if (!YES.contains(value) && !NO.contains(value)) {
      throw new HttpException(400, "Invalid value for ?%s; use true or false".formatted(parameter));
    }
    return YES.contains(value);
  }

  private static boolean isNear(CatalogData data, ServerRequest request) {
    String near = request.parameter("near").orElse("");
    return near.equals("_agent") || (!near.isEmpty() && near.equals(data.self()));
  }

  private static Set<String> tags(ServerRequest request) {
    List<String> tags = request.query().get("tag");
    return tags == null ? Set.of() : inLowerCase(tags);
  }

  /** Normalizes tags for comparison, which is case-insensitive, as it is for names and in DNS. */
  private static Set<String> inLowerCase(List<String> tags) {
    return tags.stream()
        .filter(tag -> !tag.isEmpty())
        .map(tag -> tag.toLowerCase(Locale.ROOT))
        .collect(Collectors.toUnmodifiableSet());
  }

  private static Map<String, String> nodeMeta(ServerRequest request) {
    List<String> pairs = request.query().get("node-meta");
    if (pairs == null) {
      return Map.of();
    }
    Map<String, String> all = new HashMap<>();
    for (String pair : pairs) {
      int colon = pair.indexOf(':');
      all.put(
          colon < 0 ? pair : pair.substring(0, colon), colon < 0 ? "" : pair.substring(colon + 1));
    }
    return Map.copyOf(all);
  }

  /**
   * Returns the node name, service name or check state at the end of the request path.
   *
   * @throws HttpException if it is empty
   */
  static String name(ServerRequest request) {
    String[] parts = request.path().split("/", 5);
    if (parts[4].isEmpty()) {
      throw new HttpException(
          400,
          parts[3].startsWith("node")
              ? "Missing node name"
              : parts[3].equals("state") ? "Missing check state" : "Missing service name");
    }
    return parts[4];
  }

  AnswerKey key() {
    return key;
  }

  Datacenter in() {
    return in;
  }

  /** Returns whether a node matches the {@code node-meta} parameters. */
  boolean matchesNodeMeta(NodeEntry node) {
    return key.nodeMeta().isEmpty()
        || node.meta().entrySet().containsAll(key.nodeMeta().entrySet());
  }

  /** Returns the node in the path. */
  Optional<NodeEntry> node() {
    return in.node(name(request));
  }

  List<NodeEntry> nodes() {
    return sorted(in.nodes().stream().filter(this::matchesNodeMeta).toList(), NodeEntry::name);
  }

  /** Returns the instances of the service in the path. */
  List<ServiceEntry> instances() {
    List<ServiceEntry> shown =
        in.instances(name(request)).stream()
            .filter(entry -> !key.passing() || entry.isPassing())
            .filter(entry ->
                key.tags().isEmpty()
                    || inLowerCase(entry.metadata().labels().tags()).containsAll(key.tags()))
            .filter(entry -> matchesNodeMeta(entry.node()))
            .toList();
    return sorted(shown, entry -> entry.node().name());
  }

  /** Returns the service-level checks of the service in the path. */
  List<CheckEntry> serviceChecks() {
    return instances().stream()
        .flatMap(one -> one.checks().stream())
        .filter(one -> one.service() != null)
        .toList();
  }

  /** Returns the checks of the node in the path, including those of its services. */
  List<CheckEntry> nodeChecks() {
    return node()
        .map(node ->
            checks(in.forMonitoring(), /* withUnchecked= */ false).stream()
                .filter(one -> one.node().name().equals(node.name()))
                .toList())
        .orElse(List.of());
  }

  /**
   * Returns the checks with the state in the path. Clients route by {@code any} and {@code
   * passing}, and monitor {@code critical}.
   */
  List<CheckEntry> stateChecks() {
    String state = name(request);
    Datacenter shown = state.equals(Check.CRITICAL) ? in.forMonitoring() : in;
    return checks(shown, /* withUnchecked= */ true).stream()
        .filter(one -> state.equals("any") || state.equals(one.check().status()))
        .toList();
  }

  /**
   * Returns all checks without duplicates.
   *
   * @param withUnchecked whether the service-level checks alone must reflect each instance's state,
   *     even if it has no checks or a node-level check fails; fabio reads nothing else
   */
  private List<CheckEntry> checks(Datacenter shown, boolean withUnchecked) {
    Map<List<String>, CheckEntry> ofNodes = new LinkedHashMap<>();
    List<CheckEntry> ofServices = new ArrayList<>();
    for (List<ServiceEntry> all : shown.services().values()) {
      for (ServiceEntry one : all) {
        int before = ofServices.size();
        for (CheckEntry check : one.checks()) {
          if (check.service() != null) {
            ofServices.add(check);
          } else {
            // Prefer the non-critical copy: a node check is shown as passing for a service that
            // fails open.
            ofNodes.merge(
                List.of(one.node().name(), check.check().id()),
                check,
                (first, next) -> first.check().isCritical() ? next : first);
          }
        }
        boolean isOutByNode =
            !one.passing()
                && ofServices.subList(before, ofServices.size()).stream()
                    .noneMatch(check -> check.check().isCritical());
        if (withUnchecked && ofServices.size() == before) {
          ofServices.add(one.summary());
        } else if (withUnchecked && isOutByNode) {
          ofServices
              .subList(before, ofServices.size())
              .replaceAll(check ->
                  new CheckEntry(
                      one.node(), one, check.check().with(Check.CRITICAL, one.health().note())));
        }
      }
    }
    List<CheckEntry> checks = new ArrayList<>();
    shown.nodes().forEach(node -> checks.add(CheckEntry.of(node)));
    checks.addAll(ofNodes.values());
    checks.addAll(ofServices);
    checks.removeIf(one -> !matchesNodeMeta(one.node()));
    return checks;
  }

  /** Sorts by distance from this node if the request has a matching {@code near} parameter. */
  private <T> List<T> sorted(List<T> entries, Function<T, String> node) {
    if (!key.near()) {
      return entries;
    }
    List<T> sorted = new ArrayList<>(entries);
    sorted.sort(
        Comparator.comparingDouble(entry ->
            node.apply(entry).equals(data.self())
                ? 0
                : data.snapshot().distance(node.apply(entry)).orElse(Double.MAX_VALUE)));
    return sorted;
  }
}
