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
 * For nodes that use services: updates the discovery files ({@code services.json}, {@code
 * services.yml}, {@code fakedhosts.txt}) when the members change.
 *
 * <p>Override {@link #servicesChanged} to react to changes. A subclass that overrides {@link
 * #memberJoin} or another member method must call {@code super}'s first, or the files are not
 * updated for that event. If a process has two objects of one class, override {@link #name}, so
 * that each repeats only its own failed calls.
 *
 * <p>Under {@code agent}, {@link #memberUpdate} is also called with an event without members: when
 * the services may have changed alone, as at the end of the mass-loss guard's hold time.
 */
public class ConsumerHandler extends SerfHandler {
  /** The last view for which {@link #servicesChanged} succeeded. */
  private @Nullable View handled;

  /** The failures of the last pass, which are reported once. */
  private List<String> failures = List.of();

  /**
   * Called after the files were updated because the visible services changed; after a start, only
   * if a file was written or the last call had failed. Does nothing by default.
   *
   * <p>The command {@code event} starts a process for each event. If another process has written
   * the files before it, such as {@code members}, this is not called. To reload a program in any
   * case, use {@link BalancedConsumerHandler}.
   *
   * @param view what the files show now
   * @throws Exception if it failed; called again at the next member event
   */
  protected void servicesChanged(View view) throws Exception {}

  /** Called for each member event when the discovery files are written. */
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
    // Null after a start. A forked process never compares views, which would cost 40 ms.
    boolean changed =
        handled == null ? !result.updated().isEmpty() || isPending() : !handled.equals(view);
    try {
      passed(result);
      if (changed) {
        handled = View.EMPTY; // Until this succeeds.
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

  /** Returns the file that makes the next process call {@link #servicesChanged}. */
  private Path marker(LocalNode node) {
    String name = "services-changed-" + Integer.toHexString(name().hashCode());
    return node.confDir().resolve(StateFile.FOLDER).resolve(name);
  }

  /**
   * Makes the next process call {@link #servicesChanged} also if the files are current.
   * serf-handler calls this for a change that this process does not finish.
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
