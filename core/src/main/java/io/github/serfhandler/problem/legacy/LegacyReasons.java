package io.github.serfhandler.problem.legacy;

import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.Reason.Code;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The encoding of a {@link Reason}, and of the texts of a {@link Problem}, between nodes.
 * Stateless.
 *
 * <p>Released versions send reasons as English sentences and decide by their wording, so <b>the
 * sentences in this class must never change</b>; see {@code compat/messages}. To reword a message
 * for people, change {@link Reason#text}. Each kind of message has its own reader, because the free
 * text of one kind may contain a sentence of another. A reader accepts any text.
 */
public final class LegacyReasons {
  /** The note with which the drain of a shutdown is sent, and with which it used to be stored. */
  public static final String SHUTDOWN = "by the shutdown of the machine";

  private static final String STARTING = " (it may be starting)";
  private static final String ANSWERS = "it answers ";
  private static final String UNREACHABLE = "it does not reach ";
  private static final String FAIL_OPEN = "because all its instances are out of service";
  private static final String CONNECTING = "connecting";
  private static final String REFUSED = "connection refused";
  private static final String RESTARTING = " (it may be restarting)";
  private static final String WAITING = "waiting for ";
  private static final String AT = " at ";
  private static final Pattern TIMED =
      Pattern.compile("(?:drained since|check failed at) (\\S+Z)(?:: ?(.*))?");
  private static final Pattern DOUBT = Pattern.compile("(?s)(\\S+)(?: at (\\S+))?: (.*)");
  private static final Pattern COMMAND =
      Pattern.compile("(?:^|: )((?:serf-handler|serf|systemctl) .*)$");

  private LegacyReasons() {}

  /** Returns the sentence that represents a reason in a message. */
  public static String write(Reason reason) {
    String subject = reason.subject();
    String detail = reason.detail();
    if (!reason.verbatim().isEmpty()) {
      return reason.verbatim() + at(reason);
    }
    return switch (reason.code()) {
      case DRAINED -> "drained since " + reason.since() + (detail.isEmpty() ? "" : ": " + detail);
      case SHUTDOWN -> "drained since " + reason.since() + ": " + SHUTDOWN;
      case SET_BY_HAND -> "set by hand in the tag down";
      case AWAITING_CHECK -> "returns after the next successful check, as it was drained";
      case RETURNING -> "works again, announced within seconds";
      case CHECK_FAILED -> "check failed at " + reason.since() + ": " + detail;
      case PORT_CLOSED -> "check failed at " + reason.since() + ": " + detail + RESTARTING;
      case STARTING -> "check failed at " + reason.since() + ": " + detail + STARTING;
      case FAIL_OPEN -> subject + " stays in use, " + FAIL_OPEN;
      case UNREACHABLE -> UNREACHABLE + writeDoubt(reason);
      case CONNECTING -> CONNECTING;
      case REFUSED -> REFUSED + at(reason);
      case BAD_RESPONSE -> ANSWERS + detail + at(reason);
      case WAITING -> (subject.isEmpty() ? "" : subject + ": ") + WAITING + detail;
      case OTHER -> at(reason);
    };
  }

  /** Writes {@link Code#UNREACHABLE} in the shorter form of {@code service_reach}. */
  public static String writeDoubt(Reason reason) {
    return reason.subject() + at(reason) + ": " + write(reason.cause());
  }

  private static String at(Reason reason) {
    return reason.address().isEmpty() ? "" : AT + reason.address();
  }

  /** Reads why a service is out of rotation, from {@code services_down} or a node record. */
  public static Reason readDown(String text) {
    if (text.startsWith("drained")) {
      return timed(text.endsWith("Z: " + SHUTDOWN) ? Code.SHUTDOWN : Code.DRAINED, text);
    } else if (text.startsWith("check failed") && text.endsWith(STARTING)) {
      return timed(Code.STARTING, text.substring(0, text.length() - STARTING.length()));
    } else if (text.startsWith("check failed") && text.endsWith(RESTARTING)) {
      return timed(Code.PORT_CLOSED, text.substring(0, text.length() - RESTARTING.length()));
    } else if (text.startsWith("check failed")) {
      return timed(Code.CHECK_FAILED, text);
    } else if (text.startsWith("set by hand")) {
      return orVerbatim(Reason.of(Code.SET_BY_HAND), text);
    } else if (text.startsWith("returns after")) {
      return orVerbatim(Reason.of(Code.AWAITING_CHECK), text);
    } else if (text.startsWith("works again")) {
      return orVerbatim(Reason.of(Code.RETURNING), text);
    }
    return Reason.other(text);
  }

  private static Reason timed(Code code, String text) {
    Matcher found = TIMED.matcher(text);
    try {
      return found.matches()
          ? Reason.since(code, Instant.parse(found.group(1)), orEmpty(found, 2))
          : Reason.verbatim(code, text);
    } catch (DateTimeException e) {
      return Reason.verbatim(code, text);
    }
  }

  /** Reads why a node has not applied a drain or its end yet, from {@code service_use}. */
  public static Reason readDrainAck(String text) {
    if (text.endsWith(FAIL_OPEN)) {
      return orVerbatim(Reason.of(Code.FAIL_OPEN, text.split(" ", 2)[0], ""), text);
    }
    return text.startsWith(UNREACHABLE)
        ? readDoubt(text.substring(UNREACHABLE.length()))
        : readPending(text);
  }

  /** Reads the form that {@link #writeDoubt} writes. */
  public static Reason readDoubt(String text) {
    Matcher found = DOUBT.matcher(text);
    return found.matches()
        ? Reason.unreachable(found.group(1), orEmpty(found, 2), readFailure(found.group(3)))
        : Reason.verbatim(Code.UNREACHABLE, UNREACHABLE + text);
  }

  /** Reads why a connection or a load balancer's check fails, as in {@code service_uses}. */
  public static Reason readFailure(String text) {
    if (text.endsWith(CONNECTING)) {
      return orVerbatim(Reason.of(Code.CONNECTING), text);
    }
    String[] parts = text.split("(?s)" + AT + "(?=.)", 2);
    String address = parts.length > 1 ? parts[1] : "";
    if (parts[0].startsWith(ANSWERS)) {
      return Reason.of(Code.BAD_RESPONSE, "", parts[0].substring(ANSWERS.length())).at(address);
    }
    Code code = parts[0].equalsIgnoreCase(REFUSED) ? Code.REFUSED : Code.OTHER;
    return orVerbatim(Reason.of(code), parts[0]).at(address);
  }

  /** Reads why a stored change is not applied yet, as in {@code config_status}. */
  public static Reason readPending(String text) {
    int start = (": " + text).indexOf(": " + WAITING);
    if (start < 0) {
      return Reason.other(text);
    }
    String key = text.substring(0, Math.max(0, start - 2));
    return orVerbatim(Reason.of(Code.WAITING, key, text.substring(start + WAITING.length())), text);
  }

  /** Returns a problem's code. For released nodes, it infers the codes on which callers depend. */
  public static ProblemCode code(Problem problem) {
    String text = problem.text();
    if (problem.code() != ProblemCode.OTHER) {
      return problem.code();
    } else if (text.startsWith("serf-handler cannot listen at ")) {
      return ProblemCode.LISTEN_FAILED;
    } else if (text.equals("the new settings are not in effect")) {
      return ProblemCode.SETTINGS_REJECTED;
    }
    boolean isOutdated = problem.kind() == Problem.Kind.FILE && text.endsWith(" out of date");
    return isOutdated ? ProblemCode.FILE_OUTDATED : ProblemCode.OTHER;
  }

  /** Returns the index of the {@code "; "} before the remedy in an error message, or -1. */
  public static int remedySeparator(String message) {
    return message.lastIndexOf("; ");
  }

  /** Returns the index of the command at the end of a remedy, or -1. */
  public static int commandStart(String remedy) {
    Matcher command = COMMAND.matcher(remedy);
    return command.find() ? command.start(1) : -1;
  }

  /** Keeps the received text if it is not exactly the reason's sentence, as after truncation. */
  private static Reason orVerbatim(Reason reason, String text) {
    return write(reason).equals(text) ? reason : Reason.verbatim(reason.code(), text);
  }

  private static String orEmpty(Matcher found, int group) {
    return found.start(group) < 0 ? "" : found.group(group);
  }
}
