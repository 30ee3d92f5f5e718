package io.github.serfhandler.discovery;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.GuardSettings;
import io.github.serfhandler.catalog.GuardState;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.MassLossGuard;
import io.github.serfhandler.catalog.MassLossGuard.Own;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Reachability;
import io.github.serfhandler.catalog.RetainedInstance;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.catalog.ZonePreference;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfConnectionException;
import io.github.serfhandler.files.Checksum;
import io.github.serfhandler.files.DamagedFiles;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.schedule.Reactions;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Builds snapshots from the cluster's member list, and renders the service discovery files from
 * them. Not thread-safe, except that one thread may {@link #build} while another one {@linkplain
 * #write writes}.
 */
public final class Discovery {
  /** The subdirectory of the configuration directory in which serf-handler keeps its state. */
  public static final String OWN_FOLDER = StateFile.FOLDER;

  /**
   * The sources of the data that the Serf tags do not carry. The functions must not block.
   *
   * @param ofCatalog adds the data that applications have registered to a catalog
   * @param ofLost adds that data to an instance that is listed although no tags describe it
   * @param missing returns the healthy services that this node has announced but that its tags no
   *     longer contain; null if this process announces no services
   * @param distances estimates round-trip times while a file uses them; null for no estimates
   * @param selector makes this node's own choice among the instances
   * @param addresses ends the retention of nodes whose addresses were reassigned
   */
  public record Sources(
      UnaryOperator<Catalog> ofCatalog,
      UnaryOperator<Instance> ofLost,
      @Nullable Function<Node, List<ServiceRegistration>> missing,
      @Nullable NodeDistances distances,
      Selector selector,
      AddressCheck addresses) {
    public static final Sources NONE =
        new Sources(catalog -> catalog, lost -> lost, null, null, Selector.ALL);

    /** Creates sources that check no addresses. */
    public Sources(
        UnaryOperator<Catalog> ofCatalog,
        UnaryOperator<Instance> ofLost,
        @Nullable Function<Node, List<ServiceRegistration>> missing,
        @Nullable NodeDistances distances,
        Selector selector) {
      this(ofCatalog, ofLost, missing, distances, selector, AddressCheck.NONE);
    }

    /** Returns a copy in whose catalogs no service fails open. */
    public Sources withoutFailOpen() {
      return new Sources(
          members -> ofCatalog.apply(members).withFailOpen(false),
          ofLost,
          missing,
          distances,
          selector,
          addresses);
    }

    /** Returns a copy with another check of addresses. */
    public Sources with(AddressCheck check) {
      return new Sources(ofCatalog, ofLost, missing, distances, selector, check);
    }
  }

  /** Applies {@link Reachability} and the {@link ZonePreference} to the result of the guard. */
  public interface Selector {
    /** Uses every instance. */
    Selector ALL = (guarded, losses, isMassLoss) -> guarded;

    /**
     * Returns the snapshot with the instances that this node uses.
     *
     * @param losses the instances that the guard retains or may still restore
     * @param isMassLoss see {@link MassLossGuard#suspectsMassLoss}
     */
    Snapshot select(Snapshot guarded, List<GuardState.Loss> losses, boolean isMassLoss);

    /** Returns the latest ejections, and the connections during a mass loss. Must not block. */
    default Reachability connections() {
      return Reachability.NONE;
    }
  }

  /**
   * A snapshot with the state to save for it. Immutable.
   *
   * @param result the result without any updated files
   * @param products the fallback for an unusable tag {@code products}
   */
  record Pass(PassResult result, GuardState guard, List<String> products) {
    /** Returns this pass, with the retentions that began in a pass that is not written. */
    Pass after(Pass skipped) {
      Set<RetainedInstance> retained = new LinkedHashSet<>(skipped.result.retained());
      retained.addAll(result.retained());
      retained.retainAll(new HashSet<>(result.snapshot().allZones().retained()));
      return new Pass(result.withRetained(List.copyOf(retained)), guard, products);
    }

    /** Returns this pass for another attempt to write it. */
    Pass repeated() {
      return new Pass(result.withRetained(List.of()), guard, products);
    }
  }

  private static final int MAX_PRODUCTS_BYTES = 1 << 20;

  private final ProductSelection selection;
  private final List<FileSpec> specs;
  private final GuardSettings guardSettings;
  private final Sources sources;
  private final Clock clock;
  private final LongSupplier nanoTime;
  private final DiscoveryFiles files;
  private final MassLossGuard guard;
  private Instant guardTime;
  private long guardNanos;
  private Instant builtAt = Instant.EPOCH;
  private List<String> lastProducts;
  private Catalog read = Catalog.EMPTY;
  private volatile Snapshot last = Snapshot.of(View.EMPTY);
  private volatile Map<String, Double> distances = Map.of();

  /**
   * Creates an instance and loads the state that the previous process saved.
   *
   * @param specs the output files; this class writes only those that are {@linkplain
   *     FileSpec#isPlain plain}
   * @param clock the wall clock
   * @param nanoTime a monotonic clock in nanoseconds
   * @param warnings receives a message if a state file is unusable
   */
  public Discovery(
      Path confDir,
      ProductSelection selection,
      List<FileSpec> specs,
      GuardSettings guardSettings,
      Sources sources,
      FileStore store,
      Clock clock,
      LongSupplier nanoTime,
      Consumer<String> warnings) {

    this.selection = selection;
    this.specs = List.copyOf(specs);
    this.guardSettings = guardSettings;
    this.sources = sources;

    this.clock = clock;
    this.nanoTime = nanoTime;
    this.files = new DiscoveryFiles(confDir, specs, store, warnings);
    this.guard = new MassLossGuard(guardSettings, files.savedGuard());
    this.guardTime = clock.instant();
    this.guardNanos = nanoTime.getAsLong();
    this.lastProducts = files.savedProducts();
    if (sources.distances() != null) {
      for (FileSpec spec : specs) {
        try {
          // A renderer knows whether it uses distances only after it has been prepared.
          spec.renderer().prepare();
        } catch (RenderException e) {
          // The error is reported when the file is rendered.
        }
      }
    }
  }

  /**
   * Returns the snapshot that the next pass would render, without writing anything.
   *
   * @throws SerfConnectionException if the local Serf agent is not among the members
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
   * Updates the files once, for a process that exits afterwards. The files therefore list no
   * instance that would have to be removed a few seconds later. A file that cannot be written does
   * not affect the others.
   *
   * @param agentName the name of the local Serf agent, whose tags may select the products
   * @throws io.github.serfhandler.client.SerfException if distances are measured and the Serf agent
   *     does not respond
   * @throws SerfConnectionException if the Serf agent is not among the members; nothing is written
   */
  public PassResult pass(String agentName, List<Member> members) {
    read = read.update(members);
    return write(build(agentName, read, /* isOnce= */ true, guardTime()));
  }

  /**
   * Builds a snapshot without touching a file, for a process that builds another one after {@link
   * PassResult#nextChange}.
   *
   * @param isCurrent whether the Serf agent still responds. If not, no retention expires
   */
  Pass build(String agentName, Catalog catalog, boolean isCurrent) {
    builtAt = isCurrent ? guardTime() : builtAt;
    return build(agentName, catalog, /* isOnce= */ false, builtAt);
  }

  @SuppressWarnings("ReferenceEquality") // An unchanged snapshot is the same object.
  private Pass build(String agentName, Catalog catalog, boolean isOnce, Instant now) {
    Snapshot snapshot = snapshot(agentName, catalog, guard, isOnce, now);
    // Compare the names first, so that the members command avoids the first call of a record's
    // equals, which takes 40 ms.
    if (snapshot.self().equals(last.self()) && snapshot.equals(last)) {
      snapshot = last; // Reusing the object lets later comparisons succeed by identity.
    } else {
      Reactions.resultChanged();
    }
    last = snapshot;
    lastProducts =
        selection.productsToSave(
            snapshot.catalog(), snapshot.self(), snapshot.subscription(), lastProducts);
    Duration nextChange = null;
    for (RetainedInstance one : snapshot.allZones().retained()) {
      Duration left = Duration.between(now, one.until());
      nextChange = nextChange == null || left.compareTo(nextChange) < 0 ? left : nextChange;
    }
    Set<Instance> unreachable = snapshot.unreachable();
    List<RetainedInstance> added = new ArrayList<>(guard.added());
    added.removeIf(one -> unreachable.contains(one.instance()));
    List<String> none = List.of();
    return new Pass(
        new PassResult(snapshot, added, List.of(), none, none, Optional.ofNullable(nextChange)),
        guard.state(),
        lastProducts);
  }

  /** Returns whether another program has changed a file. Call this on the thread that writes. */
  boolean needsRepair() {
    return files.needsRepair();
  }

  /** Updates the files, and returns the result with the files that were updated or have failed. */
  PassResult write(Pass pass) {
    return files.write(pass);
  }

  /**
   * Returns the time for the mass-loss guard: the wall clock, except that adjustments of that clock
   * are ignored while the guard is tracking a loss.
   */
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
    Catalog catalog = sources.ofCatalog().apply(members);
    Node self = self(agentName, catalog);
    ProductSubscription subscription =
        selection.subscription(catalog, self, by.state().products(), lastProducts);
    by.observe(sources.selector().connections());
    View view = by.pass(catalog, subscription, isOnce ? Own.UNKNOWN : own(self), isOnce, now);
    Set<String> reassigned =
        sources.addresses().reassigned(self, catalog, by.state().losses(), isOnce);
    view = reassigned.isEmpty() ? view : by.endRetention(reassigned, view);
    // The guard's state file does not store the data that applications registered.
    if (!view.retained().isEmpty()) {
      Map<List<?>, InstanceMetadata> recorded = recordedOnFailedNodes(catalog);
      view = view.with(one -> withRecordedMetadata(sources.ofLost().apply(one), recorded));
    }
    Map<String, Node> lost = new HashMap<>();
    for (RetainedInstance one : view.retained()) {
      String name = one.instance().node();
      if (catalog.node(name).isEmpty()) {
        last.node(name).ifPresent(node -> lost.put(name, node));
      }
    }
    NodeDistances measured = measured();
    Map<String, Double> times =
        measured == null
            ? Map.of()
            : measured.isForDaemon() ? distances : measured.of(agentName, view);
    Snapshot guarded = new Snapshot(agentName, catalog, view, times, lost, subscription);
    return sources.selector().select(guarded, by.state().losses(), by.suspectsMassLoss(now));
  }

  /**
   * Returns the local node.
   *
   * @throws SerfConnectionException if it is not among the members
   */
  static Node self(String agentName, Catalog catalog) {
    Node self = catalog.node(agentName).orElse(null);
    if (self == null) {
      // Otherwise a wrong response would look like an empty cluster and would empty every file.
      throw new SerfConnectionException(
          "the Serf agent "
              + (agentName.isEmpty() ? "without a name" : agentName)
              + " is missing from its own member list: another program is listening at its "
              + "address, or the Serf agent was just replaced; check the RPC address (a retry"
              + " is safe)",
          true,
          null);
    }
    return self;
  }

  /** Returns the source of distances; null if no file uses them. */
  private @Nullable NodeDistances measured() {
    NodeDistances measured = sources.distances();
    return measured != null && specs.stream().anyMatch(spec -> spec.renderer().wantsDistances())
        ? measured
        : null;
  }

  /**
   * Requests the distances that are due from the Serf agent, and returns whether any has changed.
   * One thread may call this while another one builds.
   */
  boolean measureDistances(String agentName, Catalog members) {
    NodeDistances measured = measured();
    Map<String, Double> before = distances;
    if (measured != null) {
      Snapshot known = last;
      // Before the first snapshot, the tags show most nodes that the view will contain.
      View view =
          known.self().isEmpty()
              ? members.view(ProductSubscription.of(members.products(), List.of()))
              : known.allZones();
      distances = measured.of(agentName, view);
    }
    return !distances.equals(before);
  }

  /** Returns the metadata in the last records of failed nodes, by product, service and instance. */
  private static Map<List<?>, InstanceMetadata> recordedOnFailedNodes(Catalog catalog) {
    Map<List<?>, InstanceMetadata> recorded = new HashMap<>();
    for (Node node : catalog.nodes()) {
      if (node.status() == MemberStatus.FAILED && node.isRecorded()) {
        for (ServiceRegistration one : node.services()) {
          recorded.putIfAbsent(
              List.of(one.product(), one.service(), node.instance(one)), one.metadata());
        }
      }
    }
    return recorded;
  }

  private static Instance withRecordedMetadata(
      Instance instance, Map<List<?>, InstanceMetadata> recorded) {
    ServiceRegistration source = instance.source();
    InstanceMetadata metadata = recorded.get(List.of(source.product(), source.service(), instance));
    return metadata == null
        ? instance
        : new Instance(instance.node(), instance.addr(), instance.port(), source.with(metadata));
  }

  /**
   * Returns the local services that this node keeps in its own files. They continue to run while
   * the local Serf agent leaves or restarts.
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
    Function<Node, List<ServiceRegistration>> known = sources.missing();
    if (known == null) {
      return new Own("", instances);
    }
    for (ServiceRegistration service : known.apply(self)) {
      if (service.addr() != null || self.addr() != null) {
        instances.add(sources.ofLost().apply(self.instance(service)));
      }
    }
    return new Own(self.name(), instances);
  }

  static Path productsFile(Path confDir) {
    return confDir.resolve(OWN_FOLDER).resolve("products");
  }

  /**
   * Reads the last complete list of this node's products, which is the fallback when its {@code
   * products} tag is unusable. The first entry is the default product.
   */
  public static List<String> lastProducts(
      Path confDir, FileStore files, Consumer<String> warnings) {
    List<String> products = new ArrayList<>();
    try {
      Optional<byte[]> bytes = files.read(productsFile(confDir), MAX_PRODUCTS_BYTES);
      if (bytes.isPresent()) {
        String text = new String(Checksum.verify(bytes.get()), UTF_8);
        products.addAll(NameRules.parts(text));
        if (products.removeIf(product -> !NameRules.isLegal(product)) || !text.endsWith("\n")) {
          DamagedFiles.keep(files, productsFile(confDir));
        }
      }
    } catch (IllegalArgumentException e) {
      DamagedFiles.keep(files, productsFile(confDir));
    } catch (StoreException e) {
      warnings.accept(String.valueOf(e.getMessage()));
    }
    return products;
  }
}
