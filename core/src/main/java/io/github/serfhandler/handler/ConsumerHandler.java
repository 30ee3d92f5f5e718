package io.github.serfhandler.handler;

import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.MemberEvent;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.client.SerfInterruptedException;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.files.WriteResult;
import java.lang.System.Logger.Level;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A handler for nodes that consume services. It updates the discovery files ({@code services.json},
 * {@code services.yml}, {@code fakedhosts.txt}) when the membership changes.
 *
 * <p>Override {@link #servicesChanged} to react to changes. A subclass that overrides {@link
 * #memberJoin} or another member method must call the superclass method first, or the files are not
 * updated for that event. If a process has two instances of the same class, override {@link #name},
 * so that each retries only its own failed calls.
 *
 * <p>Under {@code agent}, {@link #memberUpdate} is also called with an event that has no members.
 * This happens when the services may have changed without a membership change, for example when the
 * hold time of the mass-loss guard expires.
 */
public class ConsumerHandler extends SerfHandler {
  /** The last view for which {@link #servicesChanged} succeeded. */
  private @Nullable View handled;

  /** The failures of the last pass, kept so that each is reported only once. */
  private List<String> failures = List.of();

  /**
   * Called after the files were updated because the visible services changed. For the first event
   * of a process, it is called only if a file was written or the previous call failed. Does nothing
   * by default.
   *
   * <p>The {@code event} command runs in a new process for each event. If another process, such as
   * {@code members}, has already written the files, this method is not called. To reload a program
   * reliably, use {@link BalancedConsumerHandler}.
   *
   * @param view the services that the files list
   * @throws Exception on failure; the method is then called again at the next member event
   */
  protected void servicesChanged(View view) throws Exception {}

  /** Called for each member event after the discovery files have been written. */
  void passed(PassResult result) throws Exception {}

  @Override
  public void memberJoin(MemberEvent event) throws Exception {
    refresh();
  }

  @Override
  public void memberLeave(MemberEvent event) throws Exception {
    refresh();
  }

  @Override
  public void memberFailed(MemberEvent event) throws Exception {
    refresh();
  }

  @Override
  public void memberUpdate(MemberEvent event) throws Exception {
    refresh();
  }

  @Override
  public void memberReap(MemberEvent event) throws Exception {
    refresh();
  }

  private void refresh() throws Exception {
    PassResult result;
    try {
      result = node().refreshFiles();
    } catch (SerfInterruptedException e) {
      throw e;
    } catch (SerfException e) {
      throw new HandlerException(String.valueOf(e.getMessage()), e);
    }
    View view = result.view();
    // handled is null for the first event, so a forked process never compares views, which would
    // cost 40 ms.
    boolean changed =
        handled == null ? !result.updated().isEmpty() || isPending() : !handled.equals(view);
    try {
      passed(result);
      if (changed) {
        handled = View.EMPTY; // This placeholder forces a retry if the call fails.
        servicesChanged(view);
        boolean unused = Files.deleteIfExists(marker(node()));
      }
    } catch (Exception | Error e) {
      if (changed) {
        repeatAfterRestart(node());
      }
      throw e;
    }
    handled = view;
    boolean isNew = !failures.containsAll(result.failures());
    failures = result.failures();
    if (isNew) {
      throw new HandlerException(String.join("; ", failures));
    }
  }

  /** Returns whether an earlier process has not finished {@link #servicesChanged}. */
  boolean isPending() {
    return Files.exists(marker(node()));
  }

  /** Returns the marker file that makes the next process call {@link #servicesChanged}. */
  private Path marker(LocalNode node) {
    String name = "services-changed-" + Integer.toHexString(name().hashCode());
    return node.confDir().resolve(StateFile.FOLDER).resolve(name);
  }

  /**
   * Makes the next process call {@link #servicesChanged} even if the files are up to date.
   * serf-handler calls this when the current process cannot finish handling a change.
   */
  public final void repeatAfterRestart(LocalNode node) {
    boolean interrupted = Thread.interrupted(); // An interrupted thread cannot write a file.
    try {
      FileStore store =
          new FileStore(Clock.systemUTC(), warning -> node.log(Level.WARNING, warning));
      WriteResult unused = store.write(marker(node), new byte[0]);
    } catch (StoreException e) {
      node.log(Level.WARNING, String.valueOf(e.getMessage()));
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }
}
