package io.github.serfhandler.app.agent.network;

import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.settings.validation.ListenAddress;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Backoff;
import io.github.serfhandler.schedule.WorkerThread;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.BindException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Opens a port or a socket, retrying with backoff. Each new reason for a failure is logged with a
 * remedy. Confined to one thread, except for {@link #problems}.
 */
final class Opener {
  private static final Duration FIRST_RETRY = Duration.ofSeconds(1);
  private static final Duration MAX_RETRY = Duration.ofSeconds(30);

  private final Setting<?> listenSetting;
  private final boolean isBridge;
  private final Backoff backoff;
  private String lastReason = "";
  private boolean isOpen;
  private volatile boolean isInUse;
  private volatile List<Problem> problems = List.of();

  /** An attempt to open the listener. */
  interface Attempt {
    void run() throws IOException;
  }

  /**
   * Creates an opener that has made no attempt yet.
   *
   * @param listenSetting the setting with the address or path to open
   */
  Opener(Setting<?> listenSetting) {
    this.listenSetting = listenSetting;
    // At boot, containers send their first queries right after Docker has created its bridge.
    this.isBridge = listenSetting.equals(SettingsTable.DNS_BRIDGE);
    this.backoff = new Backoff(FIRST_RETRY, isBridge ? FIRST_RETRY : MAX_RETRY);
  }

  /**
   * Tries to open the listener unless it is open, and returns the nanoseconds until the next
   * attempt.
   */
  long open(Settings settings, Attempt attempt) {
    if (isOpen) {
      return WorkerThread.NEVER;
    }
    try {
      attempt.run();
      isOpen = true;
      problems = List.of();
      return WorkerThread.NEVER;
    } catch (IOException e) {
      Optional<String> problem =
          settings.get(listenSetting).orElse(null) instanceof InetSocketAddress address
              ? ListenAddress.problem(listenSetting, address)
              : Optional.empty();
      String reason = problem.orElse(String.valueOf(e.getMessage()));
      isInUse = e instanceof BindException && problem.isEmpty();
      String fix = isInUse ? "stop the program that uses it, or change " + listenSetting : "";
      problems =
          List.of(
              Problem.critical(
                      ProblemCode.LISTEN_FAILED,
                      "serf-handler cannot listen at " + settings.text(listenSetting))
                  .because(reason)
                  .fix(fix));
      NetworkServices.LOG.log(
          reason.equals(lastReason) ? Level.DEBUG : Level.WARNING,
          "cannot listen at %s (%s); retrying%s"
              .formatted(settings.text(listenSetting), reason, fix.isEmpty() ? "" : "; " + fix));
      lastReason = reason;
      return backoff.next().toNanos();
    }
  }

  boolean isOpen() {
    return isOpen;
  }

  /**
   * Returns the address that cannot be opened, unless waiting may help: a bridge may appear later,
   * and a switch from Consul stops the program that uses the port only after the reload.
   */
  Stream<String> failedAddress() {
    return problems.stream().filter(any -> !isBridge && !isInUse).map(Problem::identity);
  }

  /** Returns why the listener could not be opened; empty if it is open. Thread-safe. */
  List<Problem> problems() {
    return problems;
  }
}
