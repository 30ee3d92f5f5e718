package io.github.serfhandler.client.internal;

import io.github.serfhandler.client.SerfClosedException;
import io.github.serfhandler.client.SerfConnectionException;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.client.SerfInterruptedException;
import io.github.serfhandler.client.SerfProtocolException;
import io.github.serfhandler.client.SerfTimeoutException;
import io.github.serfhandler.client.internal.msgpack.MsgpackReader.MalformedException;
import java.io.EOFException;
import java.io.IOException;
import java.net.SocketTimeoutException;
import java.net.UnknownHostException;
import java.time.Duration;

/** Creates exceptions for connection failures, with their messages. */
public final class ClientErrors {
  private static final String RPC_PORT =
      "use the RPC address of the Serf agent, by default port 7373, not its gossip port 7946";

  private ClientErrors() {}

  /** Returns the exception for a Serf agent that cannot be reached. */
  static SerfException noConnection(String target, Duration timeout, IOException e) {
    if (e instanceof SocketTimeoutException) {
      return new SerfTimeoutException(
          "cannot connect to the Serf agent at %s within %s: check the address and the firewalls"
              .formatted(target, Texts.duration(timeout)),
          true,
          e);
    }
    String why = e instanceof UnknownHostException ? "unknown host" : Texts.folded(reason(e));
    return new SerfConnectionException(
        "cannot reach the Serf agent at %s (%s): start it, or correct the RPC address"
            .formatted(target, why),
        true,
        e);
  }

  /** Returns the exception for a failed handshake. */
  static SerfException noHandshake(String target, Duration timeout, IOException e) {
    if (e instanceof SocketTimeoutException) {
      return new SerfTimeoutException(
          ("%s accepts connections but does not respond to the Serf handshake within %s:"
                  + " the Serf agent hangs, or another program listens there")
              .formatted(target, Texts.duration(timeout)),
          true,
          e);
    }
    return new SerfConnectionException(
        "%s closed the connection during the Serf handshake%s: %s"
            .formatted(target, detail(e), RPC_PORT),
        true,
        e);
  }

  /**
   * Returns the exception for a listener that belongs to an untrusted user and therefore does not
   * get the auth key.
   */
  static SerfException untrustedListener(String target, int uid) {
    return new SerfConnectionException(
        ("not sending the RPC key to %s: the listening process runs as UID %d, which "
                + "is neither root nor this user; stop that process or, if it is the Serf "
                + "agent, set rpc.agent_uid=%d")
            .formatted(target, uid, uid),
        true,
        null);
  }

  /** Returns the exception for a first reply that is not from a Serf agent. */
  static SerfException notSerf(String target, byte[] answer, IOException e) {
    return new SerfProtocolException(
        "%s is not a Serf RPC port (its response begins with %s): %s"
            .formatted(target, Texts.ascii(answer), RPC_PORT),
        true,
        e);
  }

  /** Returns the exception for an I/O error during a command. */
  public static SerfException during(
      RpcCommand command, String target, Duration timeout, boolean retrySafe, IOException e) {
    String advice =
        retrySafe
            ? "a retry is safe"
            : "the Serf agent may have executed the command, so check before you retry";
    if (e instanceof DeadlineInput.InterruptedReadException) {
      return interrupted(command, target, retrySafe);
    }
    if (e instanceof MalformedException) {
      return new SerfProtocolException(
          "the response to '%s' from %s is invalid or exceeds a limit: %s"
              .formatted(command.word(), target, Texts.folded(reason(e))),
          retrySafe,
          e);
    }
    if (e instanceof SocketTimeoutException) {
      return new SerfTimeoutException(
          ("no complete response to '%s' from the Serf agent at %s within %s: the Serf "
                  + "agent hangs or is overloaded, or the timeout is too short; %s")
              .formatted(command.word(), target, Texts.duration(timeout), advice),
          retrySafe,
          e);
    }
    String why =
        command == RpcCommand.MEMBERS_FILTERED && e instanceof EOFException
            // filterMembers in ipc.go: an expression that does not compile ends the connection.
            ? ": probably an invalid regular expression (Go's RE2 syntax) in the filter"
            : detail(e) + ": it stopped, or rejected the request";
    return new SerfConnectionException(
        "the Serf agent at %s closed the connection during '%s'%s; %s"
            .formatted(target, command.word(), why, advice),
        retrySafe,
        e);
  }

  /**
   * Returns the exception for a command that timed out while other commands occupied the
   * connection.
   */
  static SerfException busy(RpcCommand command, String target, Duration timeout) {
    return new SerfTimeoutException(
        "'%s' waited %s for other commands to the Serf agent at %s and was not sent"
            .formatted(command.word(), Texts.duration(timeout), target),
        true,
        null);
  }

  /**
   * Restores the calling thread's interrupt flag and returns the exception for the interruption.
   */
  public static SerfException interrupted(RpcCommand command, String target, boolean retrySafe) {
    Thread.currentThread().interrupt();
    return new SerfInterruptedException(
        "interrupted during '%s' at the Serf agent %s".formatted(command.word(), target),
        retrySafe,
        null);
  }

  /** Returns the exception for a closed client or stream. */
  public static SerfClosedException closed(String what) {
    return new SerfClosedException(what + " is closed", true, null);
  }

  private static String detail(IOException e) {
    return e instanceof EOFException ? "" : " (" + Texts.folded(reason(e)) + ")";
  }

  private static String reason(IOException e) {
    String message = e.getMessage();
    return message == null ? "the connection was closed" : message;
  }
}
