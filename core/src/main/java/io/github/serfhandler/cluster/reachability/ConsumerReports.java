package io.github.serfhandler.cluster.reachability;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.cluster.ClusterQuery;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.MessageSize;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Kind;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * The responses to a {@link DependencyQuery}: which services each node consumes, and whether it
 * reaches them. Immutable.
 *
 * <pre>{@code
 * {"uses": [["shop/web", "HAProxy", 3, 2, "", {"no answer": ["web2"]}], …], "more": true}
 * }</pre>
 *
 * @param uses the reports by name of the responding node
 * @param truncated the nodes whose response was truncated because they consume too many services
 * @param pending the nodes that have not responded or are still running the requested reachability
 *     checks
 */
public record ConsumerReports(
    Map<String, List<ConsumerReport>> uses, Set<String> truncated, Set<String> pending) {
  /** The name of the query. */
  public static final String QUERY = "service_uses";

  /** The empty result, used before the first query. */
  public static final ConsumerReports NONE = new ConsumerReports(Map.of(), Set.of(), Set.of());

  /**
   * Maximum size of the reports in a response. Serf's limit of 1,024 bytes includes the node name
   * and some header fields.
   */
  private static final int MAX_BYTES = 860;

  /** Maximum size of the node names in one report, and of the service names in a query. */
  static final int MAX_NAME_BYTES = 300;

  /**
   * Maximum age of a successful connection that is accepted as contradicting another consumer's
   * failure.
   */
  private static final long DISPUTED_SECONDS = 60;

  private static final int MAX_TEXT = 80;
  private static final String USES = "uses";
  private static final String CONNECTING = "connecting";
  private static final String GUESS = "g";
  private static final String DOUBT = "d";
  private static final String OMITS_NODES = "m";

  public ConsumerReports {
    uses = Map.copyOf(uses);
    truncated = Set.copyOf(truncated);
    pending = Set.copyOf(pending);
  }

  /**
   * Asks nodes which services they use.
   *
   * @param question a request of {@code Queries.DEPENDENCIES}
   * @throws io.github.serfhandler.client.SerfException if the Serf agent does not respond
   */
  public static ConsumerReports ask(
      ClusterQuery nodes, Set<String> asked, QueryRequest.Builder question) {
    Map<String, Payload> answers = nodes.only(question, asked).answers();
    ConsumerReports found = parse(answers);
    Set<String> open = new HashSet<>(asked);
    open.removeAll(answers.keySet());
    open.addAll(found.pending);
    return new ConsumerReports(found.uses, found.truncated, open);
  }

  /**
   * Encodes a node's response. Reports of failures come first, then the requested services, then as
   * many others as fit.
   *
   * @param isConnecting whether the requested reachability checks are still in progress
   */
  public static byte[] answer(List<ConsumerReport> own, Set<String> first, boolean isConnecting) {
    List<ConsumerReport> ordered = new ArrayList<>(own);
    ordered.sort(
        Comparator.comparing((ConsumerReport use) -> use.reachesAll() || use.isInferred())
            .thenComparing(use -> !first.contains(use.service()))
            .thenComparing(use -> use.reachesAll() && !use.isInDoubt()));
    List<ConsumerReport> sent = MessageSize.fitting(ordered, ConsumerReports::json, MAX_BYTES);
    JsonObject.Builder answer =
        JsonObject.builder().put(USES, Json.toArray(sent, ConsumerReports::json));
    if (isConnecting) {
      answer.put(CONNECTING, true);
    }
    if (sent.size() < own.size()) {
      answer.put("more", true);
    }
    return answer.build().compact().getBytes(UTF_8);
  }

  private static JsonValue json(ConsumerReport use) {
    List<JsonValue> values = new ArrayList<>();
    values.add(JsonValue.of(use.service()));
    values.add(JsonValue.of(use.program()));
    values.add(JsonValue.of((long) use.instances()));
    if (!use.reachesAll() || use.isInDoubt()) {
      values.add(JsonValue.of((long) use.reached()));
      int named = 0;
      JsonObject.Builder reasons = JsonObject.builder();
      List<Map.Entry<Reason, List<String>>> first =
          use.byReason().entrySet().stream().limit(3).toList();
      for (Map.Entry<Reason, List<String>> one : first) {
        List<String> nodes =
            MessageSize.fitting(one.getValue(), JsonValue::of, MAX_NAME_BYTES / first.size());
        named += nodes.size();
        reasons.put(
            SafeText.shorten(LegacyReasons.write(one.getKey()), MAX_TEXT),
            JsonArray.ofTexts(nodes));
      }
      values.add(
          JsonValue.of(
              (use.isInferred() ? GUESS : "")
                  + (use.isInDoubt() ? DOUBT : "")
                  + (named < use.unreached().size() ? OMITS_NODES : "")));
      values.add(reasons.build());
    }
    return JsonArray.of(values);
  }

  /** Decodes one node's response for {@link Queries#DEPENDENCIES}. */
  public static ConsumerReports decode(String node, byte[] payload) {
    JsonValue json = JsonValue.parseMessage(payload);

    return new ConsumerReports(
        Map.of(node, Json.toList(json.required(USES), row -> use(node, row))),
        json.member("more").isPresent() ? Set.of(node) : Set.of(),
        json.member(CONNECTING).isPresent() ? Set.of(node) : Set.of());
  }

  /** Merges responses. Any member can send one, so invalid responses are skipped. */
  public static ConsumerReports parse(Map<String, Payload> answers) {
    Map<String, List<ConsumerReport>> uses = new HashMap<>();
    Set<String> truncated = new HashSet<>();
    Set<String> pending = new HashSet<>();
    for (String node : answers.keySet()) {
      ConsumerReports one = Queries.DEPENDENCIES.response(node, answers.get(node)).orElse(NONE);
      uses.putAll(one.uses);
      truncated.addAll(one.truncated);
      pending.addAll(one.pending);
    }
    return new ConsumerReports(uses, truncated, pending);
  }

  private static ConsumerReport use(String node, JsonValue json) {
    List<JsonValue> values = json.asArray().elements();
    boolean isWell = values.size() == 3;
    if (!isWell && values.size() < 6) {
      throw new RejectedException("the consumer report has too few values");
    }
    String service = values.get(0).asText();
    String[] names = service.split("/", -1);
    long instances = values.get(2).asLong();
    long reached = isWell ? instances : values.get(3).asLong();
    if (names.length != 2
        || !NameRules.isLegal(names[0])
        || !NameRules.isLegal(names[1])
        || reached < 0
        || reached > instances
        || instances > Integer.MAX_VALUE) {
      throw new RejectedException("the consumer report has an invalid service name or count");
    }
    String marks = isWell ? "" : values.get(4).asText();
    SortedMap<String, Reason> unreached = new TreeMap<>();
    JsonValue byReason = isWell ? JsonObject.EMPTY : values.get(5);
    for (var nodes : Json.toMap(byReason, Json::texts).entrySet()) {
      Reason reason = LegacyReasons.readFailure(text(nodes.getKey()));
      nodes.getValue().forEach(name -> unreached.put(text(name), reason));
    }
    return new ConsumerReport(
        node,
        text(values.get(1).asText()),
        service,
        (int) instances,
        (int) reached,
        unreached,
        marks.contains(GUESS),
        marks.contains(DOUBT),
        marks.contains(OMITS_NODES));
  }

  /** Sanitizes and shortens a string from another node for display. */
  static String text(String foreign) {
    return SafeText.shorten(SafeText.replace(foreign, ' '), MAX_TEXT);
  }

  /**
   * Returns a copy with the local node's current reports and without the reports of nodes that are
   * not alive.
   */
  public ConsumerReports with(String self, List<ConsumerReport> own, Catalog members) {
    Map<String, List<ConsumerReport>> all = new HashMap<>(uses);
    all.keySet().removeIf(name -> !KnownNodes.isAlive(members, name));
    all.put(self, own);
    Set<String> others = new HashSet<>(truncated);
    others.remove(self);
    return new ConsumerReports(all, others, pending);
  }

  /** Returns the reports of all nodes, sorted by service and node. */
  public List<ConsumerReport> all() {
    return uses.values().stream()
        .flatMap(List::stream)
        .sorted(Comparator.comparing(ConsumerReport::service).thenComparing(ConsumerReport::node))
        .toList();
  }

  /** Returns the reports for one service, such as {@code shop/web}, sorted by node. */
  public List<ConsumerReport> of(String service) {
    return all().stream().filter(use -> use.service().equals(service)).toList();
  }

  /** Returns whether it is known for every queried node whether it consumes the service. */
  public boolean isComplete(String service) {
    return pending.isEmpty() && truncated.stream().allMatch(node -> covers(node, service));
  }

  /**
   * Returns a query that makes consumers recheck the nodes that one consumer cannot reach, if other
   * consumers reach them. Their last connection may predate the fault.
   */
  public Optional<ReachabilityQuery> disputed() {
    Map<String, Long> seconds = new HashMap<>();
    for (List<ConsumerReport> users : byService().values()) {
      for (ConsumerReport use : users) {
        if (!use.reachesAll() && !use.isInferred() && use.isDisputedBy(users)) {
          use.unreached().keySet().forEach(node -> seconds.put(node, DISPUTED_SECONDS));
        }
      }
    }
    return seconds.isEmpty() ? Optional.empty() : Optional.of(ReachabilityQuery.of(seconds));
  }

  private Map<String, List<ConsumerReport>> byService() {
    return all().stream()
        .collect(Collectors.groupingBy(ConsumerReport::service, TreeMap::new, Collectors.toList()));
  }

  /** Returns warnings for connections that have just failed but are not yet confirmed failures. */
  public List<Problem> doubts() {
    Map<String, List<String>> users = new TreeMap<>();
    for (ConsumerReport use : all()) {
      if (use.isInDoubt() && !use.isInferred()) {
        users.computeIfAbsent(use.service(), service -> new ArrayList<>()).add(use.node());
      }
    }
    List<Problem> doubts = new ArrayList<>();
    users.forEach((service, nodes) ->
        doubts.add(
            Problem.warning(
                    ProblemCode.CONNECTION_FAILED,
                    "a connection to " + service + " has just failed")
                .because("an instance is restarting, or its port is closed")
                .fix("to find the instance, run on the consumer: serf-handler why " + service)
                .naming(service)
                .on(nodes)));
    return doubts;
  }

  /**
   * Merges the reachability problems from these reports into the problems that nodes reported
   * themselves. A node does not know what other consumers see, so its own reachability problems are
   * rated again. A problem is kept unchanged if the node's response does not cover the service.
   */
  public List<Problem> mergeProblems(List<Problem> reported) {
    // Usually, all consumers reach everything.
    boolean isWell =
        uses.values().stream().flatMap(List::stream).allMatch(ConsumerReport::reachesAll);
    Map<String, List<ConsumerReport>> users = isWell ? Map.of() : byService();
    List<Problem> problems = new ArrayList<>();
    Map<List<String>, Long> since = new HashMap<>();
    for (Problem problem : reported) {
      List<String> others = new ArrayList<>(problem.nodes());
      if (problem.kind() == Kind.REACH) {
        others.forEach(node -> since.put(List.of(node, problem.about()), problem.since()));
        others.removeIf(node -> covers(node, problem.about()));
      }
      if (problem.kind() != Kind.REACH || !others.isEmpty()) {
        problems.add(problem.on(others));
      }
    }
    users.forEach((service, all) -> {
      for (ConsumerReport use : all) {
        if (!use.reachesAll()) {
          long time = since.getOrDefault(List.of(use.node(), service), 0L);
          problems.add(use.problem(all).found(time));
        }
      }
    });
    if (!truncated.isEmpty()) {
      problems.add(
          Problem.note(ProblemCode.STATUS_INCOMPLETE, "the lists of consumers are incomplete")
              .because(
                  "the node consumes more services than fit in its response, in which failures come first")
              .fix("for one service, run: serf-handler why SERVICE")
              .on(new TreeSet<>(truncated)));
    }
    return problems;
  }

  private boolean covers(String node, String service) {
    List<ConsumerReport> own = uses.get(node);
    return own != null
        && (!truncated.contains(node)
            || own.stream().anyMatch(use -> use.service().equals(service)));
  }
}
