package io.github.serfhandler.handler;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.MemberEvent;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.client.SerfInterruptedException;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.files.WriteResult;
import io.github.serfhandler.render.JsonRenderer;
import io.github.serfhandler.util.Utf8Buffer;
import java.lang.System.Logger.Level;
import java.lang.reflect.Method;
import java.nio.file.Path;
import java.time.Clock;
import java.util.Arrays;
import java.util.List;
import java.util.zip.CRC32;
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
  private static final int MAX_FINGERPRINT = 64;

  /** The last view for which {@link #servicesChanged} succeeded. */
  private @Nullable View handled;

  /** The failures of the last pass, kept so that each is reported only once. */
  private List<String> failures = List.of();

  /**
   * Called with the current services at each start and reload of the daemon, and whenever they
   * change. The files have been updated by then. Does nothing by default.
   *
   * <p>The {@code event} command runs in a new process for each event. It calls this method if the
   * services differ from those of the last successful call.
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
    passed(result);
    if (reactsToChanges() && (handled == null || !handled.equals(view))) {
      notify(view);
    }
    boolean isNew = !failures.containsAll(result.failures());
    failures = result.failures();
    if (isNew) {
      throw new HandlerException(String.join("; ", failures));
    }
  }

  private void notify(View view) throws Exception {
    byte[] fingerprint = fingerprint(view);
    if (handled != null || needsFirstCall() || !Arrays.equals(fingerprint, savedFingerprint())) {
      handled = null;
      repeatAfterRestart(node());
      servicesChanged(view);
      save(node(), fingerprint);
    }
    handled = view;
  }

  /** Returns whether {@link #servicesChanged} does anything. */
  boolean reactsToChanges() {
    for (Class<?> type = getClass(); !isBaseClass(type); type = type.getSuperclass()) {
      for (Method method : type.getDeclaredMethods()) {
        if (method.getName().equals("servicesChanged")) {
          return true;
        }
      }
    }
    return false;
  }

  private static boolean isBaseClass(Class<?> type) {
    return type == ConsumerHandler.class || type == BalancedConsumerHandler.class;
  }

  /** Returns whether this instance must get services that an earlier process has handled. */
  boolean needsFirstCall() {
    return !node().isOneShot();
  }

  private static byte[] fingerprint(View view) {
    Utf8Buffer text = new Utf8Buffer();
    new JsonRenderer().render(Snapshot.of(view), text);
    byte[] bytes = text.toByteArray();
    CRC32 checksum = new CRC32(); // A cryptographic hash would slow down each run of "event".
    checksum.update(bytes);
    return (checksum.getValue() + " " + Arrays.hashCode(bytes) + "\n").getBytes(UTF_8);
  }

  private byte[] savedFingerprint() {
    try {
      return store(node()).read(fingerprintFile(node()), MAX_FINGERPRINT).orElse(new byte[0]);
    } catch (StoreException e) {
      return new byte[0];
    }
  }

  /** Returns the file that identifies the services of the last successful call. */
  private Path fingerprintFile(LocalNode node) {
    String name = "services-seen-" + Integer.toHexString(name().hashCode());
    return node.confDir().resolve(StateFile.FOLDER).resolve(name);
  }

  /** Makes the next process call {@link #servicesChanged} even if the services are the same. */
  public final void repeatAfterRestart(LocalNode node) {
    save(node, new byte[0]);
  }

  private void save(LocalNode node, byte[] fingerprint) {
    boolean interrupted = Thread.interrupted(); // An interrupted thread cannot write a file.
    try {
      WriteResult unused = store(node).write(fingerprintFile(node), fingerprint);
    } catch (StoreException e) {
      node.log(Level.WARNING, String.valueOf(e.getMessage()));
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  static FileStore store(LocalNode node) {
    return new FileStore(Clock.systemUTC(), warning -> node.log(Level.WARNING, warning));
  }
}
