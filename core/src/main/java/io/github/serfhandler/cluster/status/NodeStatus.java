package io.github.serfhandler.cluster.status;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.MessageSize;
import io.github.serfhandler.cluster.reachability.ConsumerReports;
import io.github.serfhandler.config.ConfigStatus.ProductStatus;
import io.github.serfhandler.config.ConfigStore;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.discovery.FailedMembers;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Kind;
import io.github.serfhandler.problem.Problem.Severity;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.ProblemList;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A node's response to the Serf query {@link #QUERY}, shortened to fit Serf's size limit.
 * Immutable.
 *
 * @param version the node's serf-handler version
 * @param problems as many of the node's own problems as fit, most severe first; their texts are
 *     shortened if not all fit
 * @param omittedProblems the number of problems that did not fit
 * @param failed the permanent members that the node sees as failed
 * @param keys a summary of the node's configuration by product; products that do not fit are
 *     omitted
 * @param cluster the {@code config.fleet} identity whose signed configuration the node accepts;
 *     empty if it accepts any
 * @param rollouts the rolling updates in progress that the node knows of
 * @param isConsumer whether the node consumes services and therefore has a response to {@link
 *     ConsumerReports#QUERY}
 * @param found when the node first saw problems that other nodes also see; see {@link
 *     ProblemList#found}
 */
public record NodeStatus(
    String version,
    List<Problem> problems,
    int omittedProblems,
    FailedMembers failed,
    Map<String, Keys> keys,
    String cluster,
    List<RolloutProgress> rollouts,
    boolean isConsumer,
    Map<String, Long> found,
    Set<Flag> flags) {
  /** Further facts, which are sent as the bits of one number. Earlier releases send none. */
  public enum Flag {
    /** The node has recent configuration changes, and responds to a {@link SuspectQuery}. */
    HAS_CHANGES(1),
    KEYS_OMITTED(2),
    ROLLOUTS_OMITTED(4),
    /** The node stores products, but is starting or cannot read them. */
    KEYS_UNKNOWN(8),
    FAIL_OPEN_OFF(16);

    private final int bit;

    Flag(int bit) {
      this.bit = bit;
    }
  }

  /**
   * The name of the query. Its payload is empty, or the name of a node whose daemon has started.
   */
  public static final String QUERY = "node_status";

  /** The remedy that points to the details which did not fit into the response. */
  static final String MORE = "run on that node: serf-handler status";

  /** The allowlist of commands that serf-handler suggests. Another member can send any text. */
  private static final Pattern KNOWN_COMMAND =
      Pattern.compile(
          "(?:serf-handler (?:status|why|checks|doctor|nodes|services|members|undrain|render --dry-run"
              + "|rotate-keys|tags (?:remove|list)|config (?:status|restore|rollback))"
              + "|systemctl (?:status|start|restart|reload|reload-or-restart|enable --now)"
              + " (?:serf-handler|serf|haproxy)|serf tags -delete down)(?: [\\w./:=@%,+-]+)*");

  /** Matches shell metacharacters, which no legitimate remedy contains. */
  private static final Pattern SHELL = Pattern.compile("[|&$`<>]");

  /**
   * Maximum size of a response. Serf's limit of 1,024 bytes includes the node name and some header
   * fields.
   */
  private static final int MAX_BYTES = 880;

  /** The longest response of released nodes, which add the field {@code uses} beyond the limit. */
  private static final int MAX_BYTES_WITH_CODES = MAX_BYTES + "'uses':true,".length();

  private static final int MAX_FAILED_BYTES = 100;
  private static final int MAX_KEYS_BYTES = 300;
  private static final int MAX_ROLLOUTS_BYTES = 150;
  private static final int MAX_TIMES = 10;

  /** Maximum length of each text if all problems fit. Otherwise {@code MAX_TEXT} applies. */
  private static final int WHOLE_TEXT = 600;

  private static final int MAX_TEXT = 150;
  private static final int MIN_TEXT = 40;
  private static final int STEP = 10;
  private static final int DIGEST_DIGITS = 8;

  /**
   * A summary of one product's configuration on a node. Immutable.
   *
   * @param digest a hash that is equal on all nodes with the same keys
   * @param versions the sum of the version numbers, which is lower on a node that is behind
   * @param recent the number of changes in the last few seconds, which other nodes may not have yet
   * @param isEmpty whether the product has no keys except tombstones and metadata; for earlier
   *     releases, only if it has no versions at all
   */
  public record Keys(String digest, long versions, int recent, boolean isEmpty) {

    static Keys of(ProductStatus status, int recent) {
      String digest = status.digest();
      return new Keys(
          digest.substring(0, Math.min(DIGEST_DIGITS, digest.length())),
          status.versions(),
          recent,
          status.keys() == 0);
    }

    private JsonArray json() {
      List<JsonValue> values =
          List.of(
              JsonValue.of(digest),
              JsonValue.of(versions),
              JsonValue.of((long) recent),
              JsonValue.of(0L));
      // The fourth value is the number of keys, and is sent only if the versions suggest otherwise.
      return JsonArray.of(isEmpty && versions > 0 ? values : values.subList(0, 3));
    }

    private static Keys parse(JsonValue json) {
      List<JsonValue> values = values(json, 3);
      return new Keys(
          values.get(0).asText(),
          values.get(1).asLong(),
          (int) values.get(2).asLong(),
          values.get(values.size() > 3 ? 3 : 1).asLong() == 0);
    }
  }

  public NodeStatus {
    problems = List.copyOf(problems);
    keys = Map.copyOf(keys);
    rollouts = List.copyOf(rollouts);
    found = Map.copyOf(found);
    flags = Set.copyOf(flags);
  }

  /** Returns a copy with the node's consumer flag and as many of the first-seen times as fit. */
  NodeStatus withObservations(boolean usesServices, Map<String, Long> times) {
    int room = MAX_BYTES - payload().length - "'found':{},'uses':true,".length();
    Map<String, Long> fitting = MessageSize.fitting(times, JsonValue::of, room);
    fitting.keySet().retainAll(fitting.keySet().stream().limit(MAX_TIMES).toList());
    return copy(problems, omittedProblems, usesServices, fitting, flags);
  }

  private NodeStatus copy(
      List<Problem> sent, int omitted, boolean uses, Map<String, Long> times, Set<Flag> all) {
    return new NodeStatus(
        version, sent, omitted, failed, keys, cluster, rollouts, uses, times, all);
  }

  /** Returns the problems as those of a node, with a further one if any were omitted. */
  List<Problem> problemsOn(String node) {
    List<Problem> all = new ArrayList<>(problems);
    if (omittedProblems > 0) {
      all.add(
          Problem.warning(
                  ProblemCode.MORE_PROBLEMS, "the node has more problems than fit in its response")
              .fix(MORE)
              .naming(node));
    }
    return all.stream().map(one -> one.on(List.of(node))).toList();
  }

  /** Returns the node's setting {@code fail_open}. Earlier releases always fail open. */
  public boolean failsOpen() {
    return !flags.contains(Flag.FAIL_OPEN_OFF);
  }

  /** Returns a copy that has the flag if it applies. */
  NodeStatus withFlag(Flag flag, boolean applies) {
    Set<Flag> all = new HashSet<>(flags);
    if (applies) {
      all.add(flag);
    }
    return copy(problems, omittedProblems, isConsumer, found, all);
  }

  /**
   * Returns a node's status, shortened to fit into a response.
   *
   * @param known the nodes that it remembers, since its Serf agent may have forgotten failed ones
   */
  static NodeStatus of(
      String version,
      List<Problem> problems,
      Catalog catalog,
      KnownNodes known,
      Map<String, Keys> keys,
      String cluster,
      List<RolloutProgress> rollouts) {
    Map<String, Keys> fitting =
        MessageSize.fitting(new TreeMap<>(keys), Keys::json, MAX_KEYS_BYTES);
    FailedMembers listed =
        FailedMembers.of(
            catalog.nodes().stream().filter(node -> !node.isEphemeral()).toList(),
            MAX_FAILED_BYTES);
    List<String> names = new ArrayList<>(listed.names());
    if (!names.isEmpty()) {
      names.removeAll(
          AbsentNodes.renamed(catalog)); // A renamed machine does not know its own former name.
    }
    FailedMembers failed = new FailedMembers(names, listed.more() || known.hasForgottenFailures());
    List<RolloutProgress> updates =
        fitting(rollouts) < rollouts.size() ? bySet(rollouts) : rollouts;
    List<RolloutProgress> first = updates.stream().limit(Math.max(1, fitting(updates))).toList();
    NodeStatus none =
        new NodeStatus(
                version,
                List.of(),
                problems.size(),
                failed,
                fitting,
                cluster,
                first,
                false,
                Map.of(),
                Set.of())
            .withFlag(Flag.KEYS_OMITTED, fitting.size() < keys.size())
            .withFlag(Flag.ROLLOUTS_OMITTED, first.size() < updates.size());
    for (int max = WHOLE_TEXT; max > MAX_TEXT; max -= MAX_TEXT) {
      NodeStatus all = none.with(problems, max);
      if (all.omittedProblems == 0) {
        return all;
      }
    }
    NodeStatus status = none;
    for (int max = MAX_TEXT; status.problems.isEmpty() && max >= MIN_TEXT; max -= STEP) {
      status = none.with(problems, max);
    }
    return status;
  }

  private static int fitting(List<RolloutProgress> rollouts) {
    return MessageSize.fitting(rollouts, RolloutProgress::json, MAX_ROLLOUTS_BYTES).size();
  }

  /** Replaces the reports about the keys of each set by one about its synthetic key. */
  private static List<RolloutProgress> bySet(List<RolloutProgress> rollouts) {
    Map<List<?>, RolloutProgress> sets = new LinkedHashMap<>();
    for (RolloutProgress one : rollouts) {
      Key all = new Key(one.key().product(), ConfigStore.CHANGE_SET);
      sets.merge(
          List.of(all, one.version(), one.from(), one.isReturn()),
          one,
          (first, next) ->
              new RolloutProgress(
                  all,
                  one.version(),
                  one.having(),
                  one.nodes(),
                  one.from(),
                  one.isReturn(),
                  one.own()));
    }
    return List.copyOf(sets.values());
  }

  /** Returns a copy with as many of the given problems as fit. */
  private NodeStatus with(List<Problem> all, int maxText) {
    NodeStatus status = this;
    for (Problem problem : all) {
      List<Problem> more = new ArrayList<>(status.problems);
      more.add(shorten(problem, maxText));
      NodeStatus next = copy(more, all.size() - more.size(), isConsumer, found, flags);
      if (next.payload(0).length > MAX_BYTES) {
        break;
      }
      status = next;
    }
    return status;
  }

  /**
   * Shortens the texts of a problem. A long remedy is replaced rather than truncated, because a
   * truncated command would do something else.
   */
  private static Problem shorten(Problem problem, int max) {
    return new Problem(
        problem.severity(),
        problem.kind(),
        SafeText.shorten(problem.text(), max),
        problem.remedy().isEmpty()
            ? shortenBeforeRemedy(problem.reason(), max)
            : SafeText.shorten(problem.reason(), max),
        problem.remedy().length() > max ? MORE : problem.remedy(),
        problem.about().length() > max ? "" : problem.about(),
        List.of(),
        problem.since(),
        problem.code(),
        MessageSize.fitting(problem.instances(), JsonValue::of, max));
  }

  /** Shortens an error message but keeps its remedy, which follows the last semicolon. */
  private static String shortenBeforeRemedy(String reason, int max) {
    int start = LegacyReasons.remedySeparator(reason);
    int length = reason.length() - start;
    return start < 0 || length > max / 2
        ? SafeText.shorten(reason, max)
        : SafeText.shorten(reason.substring(0, start), max - length) + reason.substring(start);
  }

  /** Returns the response payload that {@link #parse} reads. */
  public byte[] payload() {
    // If the response is full, the last problems have no code, unless they name instances.
    for (int codes = problems.size(); ; codes--) {
      byte[] payload = payload(codes);
      if (codes == 0 || payload.length <= MAX_BYTES_WITH_CODES) {
        return payload;
      }
    }
  }

  private byte[] payload(int codes) {
    List<JsonValue> rows = new ArrayList<>();
    problems.forEach(problem -> rows.add(json(problem, rows.size() < codes)));
    JsonObject.Builder json =
        JsonObject.builder().put("version", version).put("problems", JsonArray.of(rows));
    if (omittedProblems > 0) {
      json.put("others", omittedProblems);
    }
    if (!failed.names().isEmpty()) {
      json.put("failed", JsonArray.ofTexts(failed.names()));
    }
    if (failed.more()) {
      json.put("more", true);
    }
    if (!cluster.isEmpty()) {
      json.put("fleet", cluster);
    }
    if (!rollouts.isEmpty()) {
      json.put("rollouts", Json.toArray(rollouts, RolloutProgress::json));
    }
    if (isConsumer) {
      json.put("uses", true);
    }
    if (!flags.isEmpty()) {
      json.put("x", flags.stream().mapToInt(flag -> flag.bit).sum());
    }
    if (!found.isEmpty()) {
      json.put("found", Json.toObject(found, JsonValue::of));
    }
    return json.put("keys", Json.toObject(keys, Keys::json)).build().compact().getBytes(UTF_8);
  }

  private static JsonArray json(Problem problem, boolean hasRoomForCode) {
    List<JsonValue> values =
        List.of(
            JsonValue.of(problem.severity().word()),
            JsonValue.of(problem.kind().word()),
            JsonValue.of(problem.text()),
            JsonValue.of(problem.reason()),
            JsonValue.of(problem.remedy()),
            JsonValue.of(problem.about()),
            JsonValue.of(problem.since()),
            JsonValue.of((long) problem.code().number()), // Older nodes ignore the last two values.
            JsonArray.ofTexts(problem.instances()));
    boolean hasCode = hasRoomForCode && problem.code() != ProblemCode.OTHER;
    return JsonArray.of(
        problem.instances().isEmpty() ? values.subList(0, hasCode ? 8 : 7) : values);
  }

  private static Problem problem(JsonValue json) {
    List<JsonValue> values = values(json, 7);
    String severity = values.get(0).asText();
    String kind = values.get(1).asText();
    return new Problem(
        Stream.of(Severity.values())
            .filter(one -> one.word().equals(severity))
            .findFirst()
            .orElse(Severity.CRITICAL),
        Stream.of(Kind.values())
            .filter(one -> one.word().equals(kind))
            .findFirst()
            .orElse(Kind.AGENT), // An unknown kind comes from a later release.
        text(values.get(2)),
        text(values.get(3)),
        remedy(text(values.get(4))),
        text(values.get(5)),
        List.of(),
        values.get(6).asLong(),
        values.size() > 7 ? ProblemCode.of(values.get(7).asLong()) : ProblemCode.OTHER,
        values.size() > 8 && values.get(8) instanceof JsonArray instances
            ? Json.toList(instances, NodeStatus::text)
            : List.of());
  }

  /**
   * Returns a remedy from another node, or a generic one if it contains an unknown command or shell
   * metacharacters.
   */
  private static String remedy(String text) {
    int command = LegacyReasons.commandStart(text);
    boolean isKnown = command < 0 || KNOWN_COMMAND.matcher(text.substring(command)).matches();
    return isKnown && !SHELL.matcher(text).find() ? text : MORE;
  }

  private static List<JsonValue> values(JsonValue json, int count) {
    List<JsonValue> values = json.asArray().elements();
    if (values.size() < count) {
      throw new RejectedException("expected " + count + " values, found " + values.size());
    }
    return values;
  }

  private static String text(JsonValue json) {
    return SafeText.replace(json.asText(), ' ');
  }

  /**
   * Parses a response.
   *
   * @throws JsonException if it is not JSON in the format of {@link #payload}
   * @throws RejectedException if values are missing
   */
  public static NodeStatus parse(byte[] payload) {
    JsonValue json = JsonValue.parseMessage(payload);
    long bits = Json.number(json, "x");
    return new NodeStatus(
        json.required("version").asText(),
        Json.toList(json.required("problems"), NodeStatus::problem),
        (int) Json.number(json, "others"),
        new FailedMembers(Json.texts(Json.array(json, "failed")), json.member("more").isPresent()),
        Json.toMap(json.required("keys"), Keys::parse),
        Json.text(json, "fleet"),
        Json.toList(Json.array(json, "rollouts"), RolloutProgress::parse),
        json.member("uses").isPresent(),
        Json.toMap(Json.object(json, "found"), JsonValue::asLong),
        Stream.of(Flag.values())
            .filter(flag -> (bits & flag.bit) != 0)
            .collect(Collectors.toSet()));
  }
}
