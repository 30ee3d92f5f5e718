package io.github.serfhandler.app.doctor;

import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;

/** Collects the findings of checks in order, dropping duplicate problems. Not thread-safe. */
public final class Findings {
  private final List<Check> list = new ArrayList<>();
  private final List<Problem> reported = new ArrayList<>();

  /** The severity of a finding, or of a step of {@code why}, ordered from best to worst. */
  public enum Result {
    /** No action is needed. */
    OK,
    /** The subject could not be tested, which is no failure. */
    SKIP,
    /** The subject is functional, but at risk. */
    WARN,
    /** The subject is not functional. */
    FAIL;

    public String word() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /**
   * The result of a check. Immutable.
   *
   * @param subject what was checked, in one to three words
   * @param finding what was found; never a secret
   * @param remedy how to fix it; may be empty
   * @param code the code of a problem that {@code status} also shows; empty for other findings
   */
  public record Check(Result result, String subject, String finding, String remedy, String code) {
    @Override
    public String toString() {
      String text = result.word() + " " + subject + ": " + finding;
      return remedy.isEmpty() ? text : text + " - " + remedy;
    }
  }

  void ok(String subject, String finding) {
    add(new Check(Result.OK, subject, finding, "", ""));
  }

  void skip(String subject, String finding) {
    add(new Check(Result.SKIP, subject, finding, "", ""));
  }

  void warn(String subject, String finding, String remedy) {
    add(new Check(Result.WARN, subject, finding, remedy, ""));
  }

  void fail(String subject, String finding, String remedy) {
    add(new Check(Result.FAIL, subject, finding, remedy, ""));
  }

  void add(Check check) {
    if (check.result() == Result.OK
        || list.stream()
            .noneMatch(known ->
                known.finding().contains(check.finding())
                    && known.result().compareTo(check.result()) >= 0)) {
      list.add(check);
    }
  }

  /** Returns whether there is a finding about a subject. */
  boolean hasSubject(String subject) {
    return list.stream().anyMatch(check -> check.subject().equals(subject));
  }

  /** Returns whether a check of a subject has passed. */
  boolean hasPassed(String subject) {
    return list.stream()
        .anyMatch(one -> one.subject().equals(subject) && one.result() == Result.OK);
  }

  /** Returns whether there is a finding with exactly this text. */
  boolean has(String finding) {
    return list.stream().anyMatch(check -> check.finding().equals(finding));
  }

  /** Returns whether a finding explains why the Serf agent does not respond. */
  boolean explainsAgent() {
    return list.stream()
        .anyMatch(check -> check.subject().equals("agent") && !check.code().isEmpty());
  }

  /** Records the problems that daemons have reported. */
  void reported(List<Problem> problems) {
    reported.addAll(problems);
  }

  /**
   * Returns whether a reported problem names something, and has one of the codes if any is given.
   */
  boolean isReported(String name, ProblemCode... codes) {
    return reported.stream()
        .filter(one -> codes.length == 0 || List.of(codes).contains(LegacyReasons.code(one)))
        .anyMatch(one -> (one.text() + " " + one.reason()).contains(name));
  }

  /** Returns the findings, starting with those that explain why this node is not in its cluster. */
  List<Check> list() {
    List<String> causes =
        List.of(ProblemCode.NODE_ADDRESS_LOST.word(), ProblemCode.NODE_NAME_CONFLICT.word());
    return list.stream()
        .sorted(
            Comparator.comparing(
                check -> check.result() != Result.FAIL || !causes.contains(check.code())))
        .toList();
  }
}
