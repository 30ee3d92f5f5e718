package io.github.serfhandler.app.agent;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.OutputStream;
import java.lang.System.Logger.Level;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Tells the unit's {@code ExecReload} how a reload has ended. Confined to the main thread.
 *
 * <p>That command replaces the reply file with an empty one, sends SIGHUP, and waits for content.
 * The daemon opens the file before it reads the settings, so the reply to an earlier signal goes to
 * the replaced file. A missing file means that the daemon is an earlier release, which never
 * replies.
 */
final class ReloadReply {
  /** The first word of the reply that makes the command fail. */
  static final String REJECTED = "rejected";

  /** The reply if the settings apply, but a new address cannot be opened yet. */
  static final String INCOMPLETE = REJECTED + " an address; the log names it";

  private final @Nullable Path file;
  private @Nullable OutputStream out;

  /** Creates an object that does nothing unless the unit names a reply file. */
  ReloadReply(Map<String, String> environment) {
    String name = environment.get("_SERF_HANDLER_RELOAD_REPLY");
    file = name == null ? null : Path.of(name);
  }

  /** Opens the file for the reply to the reload, or start, that begins now. */
  @SuppressWarnings("try") // The command that waited for the earlier reply is gone.
  void begin() {
    try (OutputStream earlier = out) {
      out = file == null ? null : Files.newOutputStream(file);
    } catch (IOException e) {
      logFailure(e);
    }
  }

  /** Returns whether a command waits, whose signal this process may not have taken yet. */
  boolean isAwaited() {
    return file != null && file.toFile().length() == 0;
  }

  /** Sends the reply, unless it has been sent. */
  void send(String text) {
    try (OutputStream open = out) {
      out = null;
      if (open != null) {
        open.write((text + "\n").getBytes(UTF_8));
      }
    } catch (IOException e) {
      logFailure(e);
    }
  }

  private void logFailure(IOException e) {
    Daemon.LOG.log(
        Level.WARNING, "cannot tell systemd the result of a reload in %s: %s".formatted(file, e));
  }
}
