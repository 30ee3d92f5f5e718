package io.github.serfhandler.problem;

import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.TreeSet;

/**
 * Something that is wrong. Immutable.
 *
 * <pre>{@code
 * Problem.critical(ProblemCode.FILE_REJECTED, "haproxy.cfg is out of date")
 *     .because("its check rejects it: unknown keyword 'foo'")
 *     .fix("correct the template")
 *     .naming("haproxy.cfg")
 * }</pre>
 *
 * @param severity how much it matters
 * @param kind what it is about
 * @param text one short sentence without a full stop. Monitoring takes it for a name, so it has no
 *     times, and nothing that a program printed
 * @param reason why, in the words of who knows it; may be empty; never a secret
 * @param remedy what to do, beginning with a verb; may be empty
 * @param about the name of the service, node, key or file; may be empty
 * @param nodes where it is; empty if it is a matter of the whole cluster
 * @param since when it was found, in milliseconds since 1970; 0 if that is not known
 * @param code the stable name by which programs recognise the problem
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
    ProblemCode code) {

  /** How much a problem matters; the worst first. */
  public enum Severity {
    /** Something does not work. */
    CRITICAL,
    /** It works, but not as it should, or not for long. */
    WARNING,
    /** Nothing is wrong for customers; with notes alone, all is well. */
    NOTE;

    /** Returns the word for users. */
    public String word() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /** What a problem is about; of equal severity, the first ones are shown first. */
  public enum Kind {
    /** The local Serf agent. */
    AGENT,
    /** This machine, and serf-handler's settings and ports on it. */
    MACHINE,
    /** Members of the cluster, and the way to them. */
    NODE,
    /** Services and their checks. */
    SERVICE,
    /** The way from those who use a service to its instances. */
    REACH,
    /** Files, and the programs that read them. */
    FILE,
    /** The configuration and where it comes from. */
    CONFIG,
    /** Commands after a change, scripts and handlers. */
    HANDLER,
    /** Tags of nodes. */
    TAGS,
    /** Instances that the mass-loss guard keeps. */
    GUARD;

    /** Returns the word for users. */
    public String word() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  public Problem {
    nodes = List.copyOf(nodes);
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

  /** Creates a problem because of which something does not work. */
  public static Problem critical(ProblemCode code, String text) {
    return of(Severity.CRITICAL, code, text);
  }

  /** Creates a critical problem with the code {@link ProblemCode#OTHER}. */
  public static Problem critical(Kind kind, String text) {
    return of(Severity.CRITICAL, kind, text);
  }

  /** Creates a problem with which it still works. */
  public static Problem warning(ProblemCode code, String text) {
    return of(Severity.WARNING, code, text);
  }

  /** Creates a warning with the code {@link ProblemCode#OTHER}. */
  public static Problem warning(Kind kind, String text) {
    return of(Severity.WARNING, kind, text);
  }

  /** Returns whether all is well in spite of it. */
  public boolean isNote() {
    return severity == Severity.NOTE;
  }

  /** Returns the same with this reason. */
  public Problem because(String why) {
    return new Problem(severity, kind, text, why, remedy, about, nodes, since, code);
  }

  /** Returns the same with this remedy. */
  public Problem fix(String what) {
    return new Problem(severity, kind, text, reason, what, about, nodes, since, code);
  }

  /** Returns the same about a service, node, key or file with this name. */
  public Problem naming(String name) {
    return new Problem(severity, kind, text, reason, remedy, name, nodes, since, code);
  }

  /** Returns the same on these nodes. */
  public Problem on(Collection<String> names) {
    return new Problem(
        severity, kind, text, reason, remedy, about, List.copyOf(names), since, code);
  }

  /** Returns the same, found at this time in milliseconds since 1970. */
  public Problem found(long time) {
    return new Problem(severity, kind, text, reason, remedy, about, nodes, time, code);
  }

  /** Returns what stays the same while numbers, reasons and nodes change. */
  public String identity() {
    return kind + " " + (about.isEmpty() ? text : about);
  }

  /** Returns a short name by which nodes tell each other when they found it. */
  String key() {
    return Integer.toHexString((identity() + " " + new TreeSet<>(nodes)).hashCode());
  }

  /** Returns what is equal for problems that say the same of different nodes. */
  Problem statement() {
    // The code is left out, because older nodes report the same problem without it.
    return new Problem(severity, kind, text, reason, remedy, about, List.of(), 0);
  }

  /** Returns one problem for this and another one with the same statement. */
  Problem with(Problem other) {
    TreeSet<String> all = new TreeSet<>(nodes);
    all.addAll(other.nodes);
    boolean isOther = since == 0 || (other.since > 0 && other.since < since);
    return (code == ProblemCode.OTHER ? other : this).on(all).found(isOther ? other.since : since);
  }

  /** Returns the object that {@link #parse} reads. */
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
        .put("since", since == 0 ? "" : Instant.ofEpochMilli(since).toString())
        .build();
  }

  /**
   * Reads an object.
   *
   * @throws JsonException if it is no problem
   * @throws IllegalArgumentException if it has an unknown word
   * @throws DateTimeException if it has no valid time
   */
  public static Problem parse(JsonValue json) {
    List<String> nodes = new ArrayList<>();
    json.required("nodes").asArray().forEach(node -> nodes.add(node.asText()));
    String since = json.required("since").asText();
    return new Problem(
        Severity.valueOf(json.required("severity").asText().toUpperCase(Locale.ROOT)),
        Kind.valueOf(json.required("kind").asText().toUpperCase(Locale.ROOT)),
        json.required("problem").asText(),
        json.required("reason").asText(),
        json.required("remedy").asText(),
        json.required("about").asText(),
        nodes,
        since.isEmpty() ? 0 : Instant.parse(since).toEpochMilli(),
        json.member("code").map(word -> ProblemCode.of(word.asText())).orElse(ProblemCode.OTHER));
  }

  /** Returns one line: where, what, why and what to do. */
  @Override
  public String toString() {
    return (nodes.isEmpty() ? "" : String.join(", ", nodes) + ": ")
        + text
        + (reason.isEmpty() ? "" : ": " + reason)
        + (remedy.isEmpty() ? "" : "; " + remedy);
  }
}
