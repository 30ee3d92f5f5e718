package io.github.serfhandler.app.diagnostics;

import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.problem.ProblemList;
import java.util.concurrent.TimeUnit;

/**
 * Evaluates the daemon's problems every second and writes them to a status file for {@code status}
 * and {@code doctor}. Confined to the thread that polls the Serf agent.
 */
public final class ProblemReport implements SnapshotListener {
  private static final long INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final ProblemList problems;
  private final StateFile file;
  private String self = "";
  private long next = System.nanoTime();

  /** Creates the report and restores the problems that a previous process saved in the file. */
  public ProblemReport(ProblemList problems, StateFile file) {
    this.problems = problems;
    this.file = file;
    boolean unused =
        file.read(
            false,
            saved -> {
              problems.restore(saved);
              return true;
            });
  }

  @Override
  public void passed(PassResult result) {
    self = result.agentName();
  }

  /** Looks again, if it is time. */
  public void update() {
    long now = System.nanoTime();
    if (now - next >= 0) {
      next = now + INTERVAL_NANOS;
      file.writeStatus(ProblemList.json(problems.evaluate(self)));
    }
  }
}
