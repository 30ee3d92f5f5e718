package io.github.serfhandler.problem;

import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.TreeSet;

/**
 * A fault that {@code status}, {@code doctor}, the dashboard and the metrics report. Immutable.
 *
 * <pre>{@code
 * Problem.critical(ProblemCode.FILE_REJECTED, "haproxy.cfg is out of date")
 *     .because("its check rejects it: unknown keyword 'foo'")
 *     .fix("correct the template")
 *     .naming("haproxy.cfg")
 * }</pre>
 *
 * @param severity how serious the problem is
 * @param kind the area that the problem affects
 * @param text one short sentence without a full stop. Monitoring uses it as an identifier, so it
 *     contains no times and no program output
 * @param reason the cause as its source reported it; may be empty; never contains a secret
 * @param remedy what to do, beginning with a verb; may be empty
 * @param about the name of the service, node, key or file; may be empty
 * @param nodes the affected nodes; empty if the problem concerns the whole cluster
 * @param since when the problem was detected, in milliseconds since 1970; 0 if unknown
 * @param code the stable name by which programs recognise the problem
 * @param instances the outliers of the service, as {@code NODE:PORT}; may be incomplete if another
 *     node reports them
 */
public record Problem(
    Severity severity,
    Kind kind,
    String text,
    String reason,
    String remedy,
    String about,
    List<String> nodes,
    long since,
    ProblemCode code,
    List<String> instances) {

  /** The severity of a problem, from worst to least. */
  public enum Severity {
    /** Something has failed. */
    CRITICAL,
    /** Something is degraded or will fail soon. */
    WARNING,
    /** Informational, with no effect on users. A node that has only notes is healthy. */
    NOTE;

    /** Returns the lower-case name that users see. */
    public String word() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /** The area that a problem affects. Problems of equal severity are listed in this order. */
  public enum Kind {
    /** The local Serf agent. */
    AGENT,
    /** This machine, and serf-handler's settings and ports on it. */
    MACHINE,
    /** Members of the cluster and the network path to them. */
    NODE,
    /** Services and their checks. */
    SERVICE,
    /** The reachability of a service's instances from its consumers. */
    REACH,
    /** Files, and the programs that read them. */
    FILE,
    /** The configuration and its sources. */
    CONFIG,
    /** Scripts, handlers, and commands that run after a change. */
    HANDLER,
    /** Tags of nodes. */
    TAGS,
    /** Instances that the mass-loss guard keeps. */
    GUARD;

    /** Returns the lower-case name that users see. */
    public String word() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  public Problem {
    nodes = List.copyOf(nodes);
    instances = List.copyOf(instances);
  }

  /** Creates a problem that names no instances. */
  public Problem(
      Severity severity,
      Kind kind,
      String text,
      String reason,
      String remedy,
      String about,
      List<String> nodes,
      long since,
      ProblemCode code) {
    this(severity, kind, text, reason, remedy, about, nodes, since, code, List.of());
  }

  /** Creates a problem with the code {@link ProblemCode#OTHER}. */
  public Problem(
      Severity severity,
      Kind kind,
      String text,
      String reason,
      String remedy,
      String about,
      List<String> nodes,
      long since) {
    this(severity, kind, text, reason, remedy, about, nodes, since, ProblemCode.OTHER);
  }

  /** Creates a problem of the code's kind, without a reason and a remedy. */
  public static Problem of(Severity severity, ProblemCode code, String text) {
    return new Problem(severity, code.kind(), text, "", "", "", List.of(), 0, code);
  }

  /** Creates a problem with the code {@link ProblemCode#OTHER}, for use outside serf-handler. */
  public static Problem of(Severity severity, Kind kind, String text) {
    return new Problem(severity, kind, text, "", "", "", List.of(), 0);
  }

  /** Creates a problem with the severity {@link Severity#CRITICAL}. */
  public static Problem critical(ProblemCode code, String text) {
    return of(Severity.CRITICAL, code, text);
  }

  /** Creates a critical problem with the code {@link ProblemCode#OTHER}. */
  public static Problem critical(Kind kind, String text) {
    return of(Severity.CRITICAL, kind, text);
  }

  /** Creates a problem with the severity {@link Severity#WARNING}. */
  public static Problem warning(ProblemCode code, String text) {
    return of(Severity.WARNING, code, text);
  }

  /** Creates a warning with the code {@link ProblemCode#OTHER}. */
  public static Problem warning(Kind kind, String text) {
    return of(Severity.WARNING, kind, text);
  }

  /** Creates a problem with the severity {@link Severity#NOTE}. */
  public static Problem note(ProblemCode code, String text) {
    return of(Severity.NOTE, code, text);
  }

  /** Returns whether this problem is only informational. */
  public boolean isNote() {
    return severity == Severity.NOTE;
  }

  /** Returns a copy with the given reason. */
  public Problem because(String why) {
    return new Problem(severity, kind, text, why, remedy, about, nodes, since, code, instances);
  }

  /** Returns a copy with the given remedy. */
  public Problem fix(String what) {
    return new Problem(severity, kind, text, reason, what, about, nodes, since, code, instances);
  }

  /** Returns a copy that concerns the named service, node, key or file. */
  public Problem naming(String name) {
    return new Problem(severity, kind, text, reason, remedy, name, nodes, since, code, instances);
  }

  /** Returns a copy that affects the given nodes. */
  public Problem on(Collection<String> names) {
    return new Problem(
        severity, kind, text, reason, remedy, about, List.copyOf(names), since, code, instances);
  }

  /** Returns a copy that names the given instances, each as {@code NODE:PORT}. */
  public Problem at(List<String> names) {
    return new Problem(severity, kind, text, reason, remedy, about, nodes, since, code, names);
  }

  /** Returns a copy with the given detection time, in milliseconds since the epoch. */
  public Problem found(long time) {
    return new Problem(severity, kind, text, reason, remedy, about, nodes, time, code, instances);
  }

  /**
   * Returns an identifier that stays the same while the problem's numbers, reason and nodes change.
   */
  public String identity() {
    return (code.isIndependentOfRotation() ? code.name() : kind.name())
        + " "
        + (about.isEmpty() ? text : about);
  }

  /**
   * Returns a short hash by which nodes identify this problem when they exchange detection times.
   */
  String key() {
    return Integer.toHexString((identity() + " " + new TreeSet<>(nodes)).hashCode());
  }

  /**
   * Returns a copy without nodes and time, which is equal for the same problem on different nodes.
   */
  Problem statement() {
    // The code is left out, because older nodes report the same problem without it.
    return new Problem(severity, kind, text, reason, remedy, about, List.of(), 0);
  }

  /**
   * Merges this problem with one that has the same {@link #statement}, combining the nodes and
   * keeping the earlier detection time.
   */
  Problem with(Problem other) {
    TreeSet<String> all = new TreeSet<>(nodes);
    all.addAll(other.nodes);
    boolean isOther = since == 0 || (other.since > 0 && other.since < since);
    return (code == ProblemCode.OTHER ? other : this).on(all).found(isOther ? other.since : since);
  }

  /** Serializes this problem for {@link #parse}. */
  public JsonObject json() {
    return JsonObject.builder()
        .put("severity", severity.word())
        .put("kind", kind.word())
        .put("code", code.word())
        .put("problem", text)
        .put("reason", reason)
        .put("remedy", remedy)
        .put("about", about)
        .put("nodes", JsonArray.ofTexts(nodes))
        .put("instances", JsonArray.ofTexts(instances))
        .put("since", since == 0 ? "" : Instant.ofEpochMilli(since).toString())
        .build();
  }

  /**
   * Parses a problem from JSON.
   *
   * @throws JsonException if a field is missing or has the wrong type
   * @throws IllegalArgumentException if the severity or kind is unknown
   * @throws DateTimeException if the time is invalid
   */
  public static Problem parse(JsonValue json) {
    String since = json.required("since").asText();
    return new Problem(
        Severity.valueOf(json.required("severity").asText().toUpperCase(Locale.ROOT)),
        Kind.valueOf(json.required("kind").asText().toUpperCase(Locale.ROOT)),
        json.required("problem").asText(),
        json.required("reason").asText(),
        json.required("remedy").asText(),
        json.required("about").asText(),
        Json.texts(json.required("nodes")),
        since.isEmpty() ? 0 : Instant.parse(since).toEpochMilli(),
        json.member("code").map(word -> ProblemCode.of(word.asText())).orElse(ProblemCode.OTHER),
        Json.texts(Json.array(json, "instances")));
  }

  /** Returns one line with the nodes, the text, the reason and the remedy. */
  @Override
  public String toString() {
    return (nodes.isEmpty() ? "" : String.join(", ", nodes) + ": ")
        + text
        + (reason.isEmpty() ? "" : ": " + reason)
        + (remedy.isEmpty() ? "" : "; " + remedy);
  }
}
