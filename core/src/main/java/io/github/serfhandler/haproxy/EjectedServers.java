package io.github.serfhandler.haproxy;

import io.github.serfhandler.files.LiveUpdate.LiveUpdateException;
import java.util.List;
import java.util.Map;

/**
 * Keeps an operator's {@code maint} or {@code drain} of an ejected server in force. Not
 * thread-safe.
 *
 * <p>An ejected server is ready and has the weight 0. If an operator then takes it out of rotation,
 * {@link UpdatePlan} would mistake that weight for its own mark, and make the server ready again.
 * The server therefore gets its weight and its check back first.
 */
final class EjectedServers {
  private final RuntimeSocket socket;

  /** The {@link UpdatePlan#ejected} of the last plan. */
  private Map<String, List<String>> undo = Map.of();

  /** The process in which they were ejected. Another process takes its states from the file. */
  private String process = "";

  EjectedServers(RuntimeSocket socket) {
    this.socket = socket;
  }

  /** Records the servers that a completed plan has left ejected. */
  void remember(Map<String, List<String>> ejected)
      throws LiveUpdateException, InterruptedException {
    process = ejected.isEmpty() ? "" : process();
    undo = ejected;
  }

  /**
   * Ends the ejection of each server that an operator has changed, and returns whether there was
   * one. Must precede each plan.
   */
  boolean yieldToOperator(List<RunningServer> actual)
      throws LiveUpdateException, InterruptedException {
    List<String> commands =
        actual.stream()
            .filter(one -> !undo.isEmpty() && one.isOutOfRotation())
            .flatMap(one -> undo.getOrDefault(one.key(), List.of()).stream())
            .toList();
    boolean isChanged = !commands.isEmpty() && process().equals(process);
    if (isChanged) {
      socket.run(commands);
    }
    undo = Map.of();
    return isChanged;
  }

  private String process() throws LiveUpdateException, InterruptedException {
    return RuntimeResponses.process(socket.send("show info"));
  }
}
