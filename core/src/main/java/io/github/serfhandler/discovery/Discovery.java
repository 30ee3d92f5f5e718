package io.github.serfhandler.discovery;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.GuardSettings;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.MassLossGuard;
import io.github.serfhandler.catalog.MassLossGuard.Own;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.RetainedInstance;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfConnectionException;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.Originals;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.files.WriteBatch;
import io.github.serfhandler.files.WriteResult;
import io.github.serfhandler.files.managed.ManagedFile;
import io.github.serfhandler.render.MissingInputException;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.util.Utf8Buffer;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Turns the members of the cluster into files. Not thread-safe.
 *
 * <p>Each pass looks at each file, so it also repairs files that were edited or deleted, and
 * repeats what has failed.
 */
public final class Discovery {
  /** The folder for the state of serf-handler, below the configuration directory. */
  public static final String OWN_FOLDER = StateFile.FOLDER;

  private static final int MAX_PRODUCTS_BYTES = 1 << 20;

  private final Path confDir;
  private final ProductSelection selection;
  private final List<FileSpec> specs;
  private final GuardSettings guardSettings;
  private final FileStore store;
  private final Clock clock;
  private final LongSupplier nanoTime;
  private final List<ManagedFile> files = new ArrayList<>();
  private final WriteBatch batch;
  private final Utf8Buffer buffer = new Utf8Buffer();
  private final GuardStateFile guardFile;
  private final MassLossGuard guard;
  private Instant guardTime;
  private long guardNanos;
  private List<String> lastProducts;
  private Catalog read = Catalog.EMPTY;
  private Snapshot last = Snapshot.of(View.EMPTY);
  private @Nullable NodeDistances distances;
  private @Nullable Function<Node, List<ServiceRegistration>> withoutTags;
  private UnaryOperator<Catalog> registered = UnaryOperator.identity();
  private UnaryOperator<Instance> registeredOfLost = UnaryOperator.identity();

  /**
   * Reads the state of the last process.
   *
   * @param specs the files; only plain ones are written here
   * @param clock the wall clock
   * @param nanoTime a monotonic clock in nanoseconds
   * @param warnings receives a line if a file with state cannot be used
   */
  public Discovery(
      Path confDir,
      ProductSelection selection,
      List<FileSpec> specs,
      GuardSettings guardSettings,
      FileStore store,
      Clock clock,
      LongSupplier nanoTime,
      Consumer<String> warnings) {
    this.confDir = confDir;
    this.selection = selection;
    this.specs = List.copyOf(specs);
    this.guardSettings = guardSettings;
    this.store = store;
    this.clock = clock;
    this.nanoTime = nanoTime;
    Originals originals = store.originals(confDir.resolve(OWN_FOLDER));
    for (FileSpec spec : specs) {
      if (spec.isPlain()) {
        files.add(new ManagedFile(spec, store, originals));
      }
    }
    this.batch = store.batch();
    this.guardFile = new GuardStateFile(store, confDir);
    this.guard = new MassLossGuard(guardSettings, guardFile.read(warnings));
    if (guardFile.isFirstFormat()) {
      specs.forEach(originals::adopt);
    }
    this.guardTime = clock.instant();
    this.guardNanos = nanoTime.getAsLong();
    this.lastProducts = lastProducts(confDir, store, warnings);
  }

  /** Measures distances from now on, while a file uses them. */
  public void measure(NodeDistances by) {
    distances = by;
    for (FileSpec spec : specs) {
      try {
        spec.renderer().prepare(); // Else it does not know yet whether it uses them.
      } catch (RenderException e) {
        // Rendering reports it.
      }
    }
  }

  /**
   * Shows services of this node from now on although its tags do not describe them.
   *
   * @param missing returns the services that work, that this node has announced, and that its
   *     present tags have lost; must not wait
   */
  public void restoreOwn(Function<Node, List<ServiceRegistration>> missing) {
    withoutTags = missing;
  }

  /**
   * Shows from now on what applications have registered and the tags of their nodes do not say.
   *
   * @param ofCatalog returns a catalog with that; must not wait
   * @param ofLost returns an instance with that which is shown although no tags describe it
   */
  public void complete(UnaryOperator<Catalog> ofCatalog, UnaryOperator<Instance> ofLost) {
    registered = ofCatalog;
    registeredOfLost = ofLost;
  }

  /**
   * Returns what the next pass would show. Writes nothing.
   *
   * @throws SerfConnectionException if the agent is not among the members
   */
  public Snapshot preview(String agentName, List<Member> members) {
    return snapshot(
        agentName,
        Catalog.of(members),
        new MassLossGuard(guardSettings, guard.state()),
        /* isOnce= */ false,
        clock.instant());
  }

  /**
   * Updates the files once. One that cannot be written does not stop the others. For a process that
   * ends then: it shows nothing that would have to disappear some seconds later.
   *
   * @param agentName the local agent, whose tags may select the products
   * @throws io.github.serfhandler.client.SerfException if distances are measured and the agent does
   *     not answer
   * @throws SerfConnectionException if the agent is not among the members; nothing is written
   */
  public PassResult pass(String agentName, List<Member> members) {
    read = read.update(members);
    return pass(agentName, read, /* isOnce= */ true, List.of());
  }

  /**
   * Updates the files, for a process that does so again after {@link PassResult#nextChange}. The
   * listeners get the snapshot before the files are written.
   */
  PassResult pass(String agentName, Catalog catalog, List<SnapshotListener> listeners) {
    return pass(agentName, catalog, /* isOnce= */ false, listeners);
  }

  private PassResult pass(
      String agentName, Catalog catalog, boolean isOnce, List<SnapshotListener> listeners) {
    Instant now = guardTime();
    Snapshot snapshot = snapshot(agentName, catalog, guard, isOnce, now);
    // The names first: the first call of a record's equals takes 40 ms, which members would pay.
    if (snapshot.self().equals(last.self()) && snapshot.equals(last)) {
      snapshot = last; // Later comparisons see at once that they are the same.
    }
    last = snapshot;
    for (SnapshotListener listener : listeners) {
      listener.read(snapshot);
    }
    List<Path> updated = new ArrayList<>();
    List<ManagedFile> failed = new ArrayList<>();
    List<String> failures = new ArrayList<>();
    List<String> withoutInput = new ArrayList<>();
    for (ManagedFile file : files) {
      try {
        if (file.update(snapshot, buffer, batch) != WriteResult.UNCHANGED) {
          updated.add(file.path());
        }
      } catch (MissingInputException e) {
        withoutInput.add(String.valueOf(e.getMessage()));
      } catch (StoreException | RenderException e) {
        failed.add(file);
        failures.add(String.valueOf(e.getMessage()));
      }
    }
    // Next time, a file that fails slowly does not delay the others.
    files.removeAll(failed);
    files.addAll(failed);
    batch.sync();
    try {
      guardFile.write(guard.state());
      writeProducts(snapshot);
    } catch (StoreException e) {
      failures.add(String.valueOf(e.getMessage()));
    }
    Duration nextChange = null;
    for (RetainedInstance one : snapshot.view().retained()) {
      Duration left = Duration.between(now, one.until());
      nextChange = nextChange == null || left.compareTo(nextChange) < 0 ? left : nextChange;
    }
    return new PassResult(
        snapshot, guard.added(), updated, failures, withoutInput, Optional.ofNullable(nextChange));
  }

  /** Returns the wall clock, which nobody can set while the guard remembers a loss. */
  private Instant guardTime() {
    long nanos = nanoTime.getAsLong();
    if (guard.state().losses().isEmpty()) {
      guardTime = clock.instant();
      guardNanos = nanos;
    }
    return guardTime.plusNanos(nanos - guardNanos);
  }

  private Snapshot snapshot(
      String agentName, Catalog members, MassLossGuard by, boolean isOnce, Instant now) {
    Catalog catalog = registered.apply(members);
    Node self = catalog.node(agentName).orElse(null);
    if (self == null) {
      // Else a wrong answer would look like an empty cluster, and empty every file.
      throw new SerfConnectionException(
          "the Serf agent "
              + (agentName.isEmpty() ? "without a name" : agentName)
              + " is missing in its own list of members: another program answers at its address, or"
              + " it was replaced at this moment; check the address, a retry is safe",
          true,
          null);
    }
    ProductSubscription subscription =
        selection.subscription(catalog, self, by.state().products(), lastProducts);
    View view = by.pass(catalog, subscription, isOnce ? Own.UNKNOWN : own(self), isOnce, now);
    if (!view.retained().isEmpty()) { // The guard's file does not have what was registered.
      view = view.with(registeredOfLost);
    }
    Map<String, Node> lost = new HashMap<>();
    for (RetainedInstance one : view.retained()) {
      String name = one.instance().node();
      if (catalog.node(name).isEmpty()) {
        last.node(name).ifPresent(node -> lost.put(name, node));
      }
    }
    NodeDistances measured = distances;
    Map<String, Double> times =
        measured != null && specs.stream().anyMatch(spec -> spec.renderer().wantsDistances())
            ? measured.of(agentName, view)
            : Map.of();
    return new Snapshot(agentName, catalog, view, times, lost, subscription);
  }

  /**
   * Returns what this node knows of its own services: while its Serf agent leaves or restarts, they
   * go on working, so its own files keep them.
   */
  private Own own(Node self) {
    List<Instance> instances = new ArrayList<>();
    if (self.status() != MemberStatus.ALIVE) {
      for (ServiceRegistration service : self.services()) {
        if (!service.down()) {
          instances.add(self.instance(service));
        }
      }
    }
    Function<Node, List<ServiceRegistration>> known = withoutTags;
    if (known == null) {
      return new Own("", instances);
    }
    for (ServiceRegistration service : known.apply(self)) {
      if (service.addr() != null || self.addr() != null) {
        instances.add(registeredOfLost.apply(self.instance(service)));
      }
    }
    return new Own(self.name(), instances);
  }

  private void writeProducts(Snapshot snapshot) {
    List<String> products =
        selection.remembered(
            snapshot.catalog(), snapshot.self(), snapshot.subscription(), lastProducts);
    if (!products.equals(lastProducts)) {
      store.write(productsFile(confDir), (String.join(":", products) + "\n").getBytes(UTF_8));
      lastProducts = products;
    }
  }

  private static Path productsFile(Path confDir) {
    return confDir.resolve(OWN_FOLDER).resolve("products");
  }

  /**
   * Returns the last products of this node that were complete, for when its tag is unreadable. The
   * first one is the default product.
   */
  public static List<String> lastProducts(
      Path confDir, FileStore files, Consumer<String> warnings) {
    List<String> products = new ArrayList<>();
    try {
      Optional<byte[]> bytes = files.read(productsFile(confDir), MAX_PRODUCTS_BYTES);
      if (bytes.isPresent()) {
        products.addAll(NameRules.parts(new String(bytes.get(), UTF_8)));
        products.removeIf(product -> !NameRules.isLegal(product));
      }
    } catch (StoreException e) {
      warnings.accept(String.valueOf(e.getMessage()));
    }
    return products;
  }
}
