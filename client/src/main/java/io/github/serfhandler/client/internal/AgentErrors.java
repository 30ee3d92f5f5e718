package io.github.serfhandler.client.internal;

import io.github.serfhandler.client.KeyResponse;
import io.github.serfhandler.client.SerfAuthException;
import io.github.serfhandler.client.SerfCommandException;
import io.github.serfhandler.client.SerfCommandException.Reason;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.client.SerfJoinException;
import io.github.serfhandler.client.SerfKeyException;
import io.github.serfhandler.client.SerfProtocolException;
import java.util.List;
import java.util.TreeMap;

/**
 * Converts the error texts of the agent to exceptions. The texts come from {@code ipc.go}, {@code
 * agent.go}, {@code serf.go}, {@code event.go} and {@code keymanager.go} of Serf 0.9.4.
 */
public final class AgentErrors {
  private AgentErrors() {}

  private record KnownError(String text, Reason reason, String remedy) {}

  // The first entry whose text occurs in the error applies.
  private static final KnownError[] TABLE = {
    new KnownError(
        "Unsupported command",
        Reason.UNSUPPORTED,
        "upgrade Serf to a version that has this command"),
    new KnownError("Encoded length of tags", Reason.TOO_LARGE, "use fewer or shorter tags"),
    new KnownError(
        "user event", // "user event exceeds", "encoded user event exceeds"
        Reason.TOO_LARGE,
        "shorten the event's name and payload, or raise the Serf agent's user_event_size_limit"),
    new KnownError(
        "query exceeds limit",
        Reason.TOO_LARGE,
        "shorten the query's name, payload or filters, or raise the Serf agent's query_size_limit"),
    new KnownError(
        "response exceeds limit",
        Reason.TOO_LARGE,
        "shorten the response, or raise the Serf agent's query_response_size_limit"),
    new KnownError(
        "No pending queries",
        Reason.TOO_LATE,
        "respond sooner, or send the query with a longer timeout"),
    new KnownError(
        "past the deadline",
        Reason.TOO_LATE,
        "respond sooner, or send the query with a longer timeout"),
    new KnownError(
        "response already sent",
        Reason.TOO_LATE,
        "respond to a query only once, and run only one serf-handler daemon beside each Serf agent"),
    new KnownError(
        "timed out broadcasting", Reason.OTHER, "the other nodes will receive the change later"),
    new KnownError(
        "waiting for update broadcast",
        Reason.OTHER,
        "the other nodes will receive the change later"),
    new KnownError("can't Join after Leave", Reason.OTHER, "restart the Serf agent"),
    new KnownError("nodes reported", Reason.OTHER, "fix the other nodes, then retry"),
  };

  /** Returns the exception for an error of the agent. */
  public static SerfException of(RpcCommand command, String target, String error) {
    return switch (error) {
      case "Authentication required" ->
          new SerfAuthException(
              "the Serf agent at %s requires an auth key: use the value of its rpc_auth"
                  .formatted(target),
              true,
              null);
      case "Invalid authentication token" ->
          new SerfAuthException(
              ("the Serf agent at %s rejected the auth key: use the value of its rpc_auth, or none"
                      + " if it has none")
                  .formatted(target),
              true,
              null);
      case "Unsupported IPC version", "Handshake required", "Handshake already performed" ->
          new SerfProtocolException(
              "the Serf agent at %s does not support version 1 of the RPC protocol: %s"
                  .formatted(target, Texts.folded(error)),
              true,
              null);
      default -> rejected(command, target, error);
    };
  }

  private static SerfCommandException rejected(RpcCommand command, String target, String error) {
    KnownError known = new KnownError("", Reason.OTHER, "");
    for (KnownError one : TABLE) {
      if (known.text.isEmpty() && error.contains(one.text)) {
        known = one;
      }
    }
    String text = Texts.folded(error);
    String message =
        "the Serf agent at %s rejected '%s' (%s)%s"
            .formatted(
                target, command.word(), text, known.remedy.isEmpty() ? "" : ": " + known.remedy);
    if (command == RpcCommand.JOIN) {
      List<String> lines = // One "* REASON" for each address.
          error.lines().filter(line -> line.strip().startsWith("* ")).map(Texts::folded).toList();
      return new SerfJoinException(
          message, known.reason, text, 0, lines.isEmpty() ? List.of(text) : lines);
    }
    return new SerfCommandException(
        message, known.reason, text, command.repeatable() || known.reason != Reason.OTHER);
  }

  /** Returns the exception for a key command that failed on some nodes, including their errors. */
  static SerfKeyException ofKeys(SerfCommandException e, KeyResponse response) {
    StringBuilder message = new StringBuilder(String.valueOf(e.getMessage()));
    new TreeMap<>(response.messages())
        .forEach((node, text) ->
            message
                .append("; ")
                .append(Texts.escaped(node))
                .append(": ")
                .append(Texts.folded(text)));
    return new SerfKeyException(message.toString(), e.reason(), e.agentText(), response);
  }

  /**
   * Returns the exception for a response to a query that arrived on a connection that has since
   * been closed.
   */
  public static SerfCommandException lateAnswer(String target) {
    return new SerfCommandException(
        "cannot respond to the query: the connection to the Serf agent at "
            + target
            + " that delivered it was closed",
        Reason.TOO_LATE,
        "",
        true);
  }
}
