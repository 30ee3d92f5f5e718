package io.github.serfhandler.app.setup;

import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.setup.NetworkInterfaces.Address;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Backoff;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.InetAddress;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Notices that the machine has lost the address of its running Serf agent. Thread-safe.
 *
 * <p>If {@code init} or {@code join} set up the agent and a replacement exists, the agent is asked
 * to exit. Its service manager then starts it again, with {@link SerfPreparation}. Without a
 * replacement, the agent keeps running, because it works again as soon as the address returns.
 */
public final class AddressWatch implements SnapshotListener, AutoCloseable {
  private static final Duration INTERVAL = Duration.ofSeconds(2);
  private static final Duration MAX_RESTART_DELAY = Duration.ofMinutes(10);
  private static final int MAX_SECONDARY = 256;

  private final Scheduler scheduler;
  private final Settings settings;
  private final StateFile file;
  private final Runnable restartSerf;
  private final System.Logger log;
  private final WorkerThread worker;

  /** Null while the Serf agent is unavailable. */
  private volatile @Nullable InetAddress address;

  private volatile boolean isAlone;
  private final Tracked<List<Problem>> problems = new Tracked<>(List.of());

  // Confined to the worker thread.
  private final Set<InetAddress> secondary;
  private final Backoff restarts = new Backoff(Duration.ofSeconds(15), MAX_RESTART_DELAY);
  private long nextRestart;
  private @Nullable Set<InetAddress> previous;

  /** The agent's address when the machine last had it. Behind NAT, the machine never has it. */
  private @Nullable InetAddress confirmed;

  /**
   * Creates a watch, whose thread starts when the agent has an address other than loopback.
   *
   * @param file the state file {@value NodeAddress#FILE}
   */
  public AddressWatch(
      Scheduler scheduler,
      Settings settings,
      StateFile file,
      Runnable restartSerf,
      System.Logger log) {
    this.scheduler = scheduler;
    this.worker = scheduler.worker(Activity.ADDRESS);
    this.nextRestart = scheduler.nanoTime();
    this.settings = settings;
    this.file = file;
    this.restartSerf = restartSerf;
    this.log = log;
    this.secondary = new LinkedHashSet<>(file.read(Set.of(), NodeAddress::parse));
  }

  @Override
  public void lost(SerfException reason, boolean wasReachable) {
    address = null;
  }

  @Override
  public void read(Snapshot snapshot) {
    InetAddress next = snapshot.node(snapshot.self()).map(Node::addr).orElse(null);
    isAlone = snapshot.catalog().alive() < 2;
    if (!Objects.equals(next, address) && next != null && !next.isLoopbackAddress()) {
      address = next;
      worker.start(this::step, log);
      worker.signal();
    }
  }

  private long step() {
    InetAddress current = address;
    try {
      problems.set(
          current == null
              ? List.of()
              : check(current, NetworkInterfaces.local()).stream().toList());
    } catch (IOException e) {
      log.log(Level.DEBUG, "cannot read the network interfaces; retrying: " + e.getMessage());
    }
    // Java has no events for network interfaces.
    return current == null ? WorkerThread.NEVER : INTERVAL.toNanos();
  }

  private Optional<Problem> check(InetAddress current, NetworkInterfaces machine) {
    Optional<Address> own = machine.find(current);
    if (own.isPresent()) {
      confirmed = current;
      restarts.reset();
      nextRestart = scheduler.nanoTime();
      remember(own.get(), machine);
      return Optional.empty();
    }
    Optional<AddressChoice> choice =
        NodeAddress.setup(settings).map(NodeSetup::advertise).filter(one -> one.last().isPresent());
    if (!current.equals(confirmed) && !(choice.isPresent() && isAlone)) {
      return Optional.empty();
    }
    String reason = "this machine no longer has the address " + Addresses.text(current);
    if (choice.isEmpty()) {
      return Optional.of(
          NodeAddress.lost(reason, machine)
              .fix("restore the address, or correct it in Serf's configuration and restart Serf"));
    }
    Optional<AddressChoice> next = NodeAddress.resolve(choice.get(), machine, settings);
    if (next.isEmpty()) {
      return Optional.of(NodeAddress.problem(choice.get(), machine));
    }
    if (scheduler.nanoTime() - nextRestart >= 0) {
      nextRestart = scheduler.nanoTime() + restarts.next().toNanos();
      log.log(Level.INFO, reason + "; restarting the Serf agent with " + next.get().address());
      restartSerf.run();
    }
    return Optional.of(
        NodeAddress.lost(reason, machine)
            .fix(
                "Serf is restarting with the new address; if this lasts, see: journalctl -u serf"));
  }

  private void remember(Address own, NetworkInterfaces machine) {
    Set<InetAddress> found = AddressChoice.secondary(own, machine);
    // Require two sightings, because a DHCP client may add the new address before it deletes the
    // old.
    Set<InetAddress> before = Objects.requireNonNullElse(previous, found);
    previous = found;
    boolean isChanged = secondary.remove(own.ip());
    for (InetAddress ip : found) {
      isChanged |= before.contains(ip) && secondary.size() < MAX_SECONDARY && secondary.add(ip);
    }
    if (isChanged && NodeAddress.setup(settings).isPresent()) {
      file.write(
          JsonArray.ofTexts(secondary.stream().map(Addresses::text).toList()).compact() + "\n");
    }
  }

  /** Returns the problem while the running Serf agent has an address that the machine has lost. */
  public List<Problem> problems() {
    return problems.get();
  }

  public Input problemChanges() {
    return problems;
  }

  @Override
  public void close() {
    worker.close();
  }
}
