package io.github.serfhandler.service.check;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.schedule.DaemonThreads;
import io.github.serfhandler.service.check.Probe.Verdict;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.OpenFiles;
import java.io.Closeable;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.ConnectException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.LinkedTransferQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Runs health checks concurrently, so that one user's slow checks never delay another user's.
 * Confined to one thread, except for {@link #wakeup} and {@link #close}.
 *
 * <p>That thread does the non-blocking I/O of all {@linkplain Probe probes}, so a hanging probe
 * costs only a few kilobytes. Each program and each name lookup needs its own thread. Lookup time
 * does not count against the timeout of the probe. If a lookup fails or exceeds the timeout, the
 * last known addresses of the name are used; if there are none, the check cannot run.
 *
 * <p>Each unprivileged user has a {@link UserQuota} for connections and one for lookups, so that
 * hanging checks cannot exhaust memory, file descriptors or threads. A check that has waited for
 * the connection quota for its interval, or for one minute, is reported as unable to run. Only the
 * settings can define checks that run programs.
 */
public final class CheckRunner implements Closeable {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.health");

  /**
   * Maximum number of concurrent check programs; further ones are queued. Each needs a process and
   * two threads.
   */
  private static final int MAX_PROGRAMS = 512;

  private static final int MAX_LOOKUPS = 256;
  private static final int MAX_LOOKUPS_PER_USER = 32;
  private static final int MAX_CONNECTIONS_PER_USER = 256;

  /** The checks of one user may use at most the file descriptor limit divided by this number. */
  private static final int FILE_DESCRIPTOR_DIVISOR = 8;

  /**
   * Maximum time that a check waits for the connection quota. This also bounds the queue, because
   * deregistered checks stay in it.
   */
  private static final long MAX_QUEUED_NANOS = Duration.ofMinutes(1).toNanos();

  private static final int MAX_KNOWN_NAMES = 4096;
  private static final long THREAD_SECONDS = 20;
  private static final long MAX_WAIT_NANOS = Duration.ofDays(1).toNanos();

  /** A stall of this thread of at least this length extends the deadlines of all running probes. */
  private static final long PAUSE_NANOS = Duration.ofMillis(100).toNanos();

  /**
   * Timeout for probing the advertised address. It is short because a local address refuses a
   * connection immediately or not at all.
   */
  private static final long REFUSAL_NANOS = Duration.ofSeconds(1).toNanos();

  /** Maximum time that {@link #close} blocks. */
  public static final Duration CLOSE_TIMEOUT = ProgramRunner.MAX_TERMINATION_TIME.plusSeconds(1);

  private final Function<String, List<InetAddress>> resolver;
  private final ProgramRunner programs = new ProgramRunner();
  private final ThreadPoolExecutor programThreads = threads("check", MAX_PROGRAMS);
  private final ThreadPoolExecutor lookupThreads = threads("check-lookup", MAX_LOOKUPS);

  /** Tasks that other threads submit to the runner's thread. */
  private final Queue<Runnable> events = new ConcurrentLinkedQueue<>();

  private volatile boolean isWoken;
  private volatile @Nullable Selector selector;
  private final Set<ProbeRun> open = new HashSet<>();
  private final UserQuota<ProbeRun> connectionQuota;
  private final UserQuota<Lookup> lookupQuota = new UserQuota<>(MAX_LOOKUPS_PER_USER);

  /** When the runner's thread last returned from the selector, in {@link System#nanoTime} units. */
  private long resumed = System.nanoTime();

  /** The host names whose lookup is in progress, each with the checks that wait for it. */
  private final Map<String, Set<ProbeRun>> lookups = new HashMap<>();

  private final Map<String, List<InetAddress>> knownNames =
      new LinkedHashMap<>() {
        @Override
        protected boolean removeEldestEntry(Map.Entry<String, List<InetAddress>> eldest) {
          return size() > MAX_KNOWN_NAMES;
        }
      };

  public CheckRunner() {
    this(
        CheckRunner::addresses,
        OpenFiles.connections(MAX_CONNECTIONS_PER_USER, FILE_DESCRIPTOR_DIVISOR));
  }

  /**
   * Creates a runner. Threads are started on demand.
   *
   * @param resolver returns the addresses of a host, or an empty list if the host is unknown; may
   *     block
   */
  CheckRunner(Function<String, List<InetAddress>> resolver, int connectionsPerUser) {
    this.resolver = resolver;
    this.connectionQuota = new UserQuota<>(connectionsPerUser);
  }

  /** Returns an executor that starts a thread only when no other one is free. */
  private static ThreadPoolExecutor threads(String name, int max) {
    LinkedTransferQueue<Runnable> queue =
        new LinkedTransferQueue<>() {
          @Override
          public boolean offer(Runnable task) {
            return tryTransfer(task);
          }
        };
    return new ThreadPoolExecutor(
        0,
        max,
        THREAD_SECONDS,
        TimeUnit.SECONDS,
        queue,
        DaemonThreads.named(name),
        (task, full) -> queue.put(task));
  }

  /**
   * Starts one run of a check.
   *
   * @param owner the user who registered the check
   * @param advertised the advertised address of the service; null if unknown. If the address
   *     belongs to this machine, a service that listens only on a loopback address fails the check.
   * @param hosts the addresses that replace a lookup, by host name in lower case. A check of the
   *     service's own name must not pass because of an address that clients do not get.
   * @param done receives the result, on any thread
   */
  public void start(
      CheckSpec spec,
      Owner owner,
      @Nullable InetSocketAddress advertised,
      Map<String, InetAddress> hosts,
      Consumer<CheckResult> done) {
    if (spec.kind() == CheckKind.UNUSABLE) {
      done.accept(CheckResult.of(HealthStatus.CRITICAL, spec.target().get(0)));
      return;
    }
    Probe probe = spec.probe();
    if (probe != null) {
      ProbeRun traffic = new ProbeRun(spec, owner, probe, advertised, hosts, done);
      open.add(traffic);
      connectionQuota.add(owner, traffic);
      startWaiting();
      return;
    }
    try {
      programThreads.execute(() -> run(spec, done));
    } catch (OutOfMemoryError e) { // No thread could be created.
      done.accept(fault(spec, e));
    }
  }

  /** Starts the queued checks and lookups for which their users have free quota. */
  private void startWaiting() {
    while (true) {
      ProbeRun traffic = connectionQuota.next();
      Lookup lookup = traffic == null ? lookupQuota.next() : null;
      if (traffic != null) {
        traffic.start();
      } else if (lookup != null) {
        resolve(lookup);
      } else {
        return;
      }
    }
  }

  private void run(CheckSpec spec, Consumer<CheckResult> done) {
    try {
      done.accept(ProgramCheck.run(spec, programs));
    } catch (InterruptedException e) {
      // The runner was closed.
      // For example, the JVM is out of memory or cannot create a thread.
    } catch (RuntimeException | Error e) {
      done.accept(fault(spec, e));
    }
  }

  private static CheckResult fault(CheckSpec spec, Throwable fault) {
    if (fault instanceof OutOfMemoryError) {
      LOG.log(Level.DEBUG, "cannot run a check", fault);
      return CheckResult.problem(fault.getMessage() + "; raise serf-handler's resource limits");
    }
    LOG.log(Level.ERROR, "internal error in the check " + spec.id(), fault);
    return CheckResult.problem(CheckSecrets.hide(spec, fault.toString()));
  }

  /** Makes {@link #work} return promptly. Thread-safe. */
  public void wakeup() {
    isWoken = true;
    Selector current = selector;
    if (current != null) {
      Selector unused = current.wakeup();
    }
  }

  /** Advances the running checks until {@link #wakeup} is called or the time has passed. */
  public void workUntilWoken(long nanos) throws IOException {
    long begin = System.nanoTime();
    long left = nanos;
    while (!work(left) && left > 0) {
      left = nanos - (System.nanoTime() - begin);
    }
  }

  /**
   * Waits at most {@code nanos} for I/O, a deadline or a wakeup, advances all running checks, and
   * returns whether there was a wakeup.
   */
  @CanIgnoreReturnValue
  public boolean work(long nanos) throws IOException {
    Selector current = selector();
    long begin = System.nanoTime();
    extend(begin - resumed); // The thread was busy with other checks since the last call.
    long wait = isWoken ? 0 : nanos;
    for (ProbeRun one : open) {
      wait = Math.min(wait, one.deadline - begin);
    }
    if (wait <= 0) {
      wait = 0;
      int unused = current.selectNow();
    } else {
      wait = Math.min(wait, MAX_WAIT_NANOS);
      int unused = current.select(wait / 1_000_000 + 1);
    }
    resumed = System.nanoTime();
    // The wait overran if the machine was overloaded or this process was suspended.
    extend(resumed - begin - wait);
    boolean wasWoken = isWoken;
    if (wasWoken) {
      isWoken = false;
    }
    for (Runnable event = events.poll(); event != null; event = events.poll()) {
      event.run();
    }
    // Process received data before timeouts, so that a delay of this thread does not fail a check.
    List<SelectionKey> ready = List.copyOf(current.selectedKeys());
    current.selectedKeys().clear();
    ready.forEach(key -> ((ProbeRun) key.attachment()).proceed());
    for (ProbeRun one : List.copyOf(open)) {
      if (one.deadline - resumed <= 0) {
        one.expire();
      }
    }
    startWaiting();
    return wasWoken;
  }

  /** Extends the deadlines of all running probes after this thread has stalled. */
  private void extend(long pause) {
    if (pause >= PAUSE_NANOS) {
      open.forEach(one -> one.deadline += pause);
    }
  }

  private Selector selector() throws IOException {
    Selector current = selector;
    if (current == null) {
      current = Selector.open();
      selector = current;
    }
    return current;
  }

  private static String refusal(InetSocketAddress advertised) {
    return "the service listens only on %s, and its advertised address %s refuses connections; make it listen on 0.0.0.0"
        .formatted(
            HostPort.LOCALHOST,
            Addresses.text(advertised.getAddress()) + ":" + advertised.getPort());
  }

  /** The state of one run of a network check. */
  private final class ProbeRun {
    private final CheckSpec spec;
    private final Owner owner;
    private final @Nullable InetSocketAddress advertised;
    private final Map<String, InetAddress> hosts;
    private final Consumer<CheckResult> done;

    /** The current probe: the check's own, a redirect, or a probe of the advertised address. */
    private Probe probe;

    /** Whether the check probes the service's advertised port on a loopback address. */
    private boolean isLoopbackProbe;

    /** The address of the current connection, if that is the check's own target on this machine. */
    private @Nullable InetAddress localTarget;

    /** The error with which such an address has refused the connection. */
    private @Nullable String refusal;

    private boolean lacksPorts;

    private boolean isRedirected;

    /** The result from the loopback address, held while the advertised address is probed. */
    private @Nullable CheckResult loopbackResult;

    private Deque<InetAddress> addresses = new ArrayDeque<>();

    /** The name lookup that this run is waiting for, or null. */
    private @Nullable Lookup lookup;

    private Probe.@Nullable Link link;

    /** The deadline of the current step: waiting for the quota, looking up the name, or probing. */
    private long deadline;

    private long remainingNanos;

    ProbeRun(
        CheckSpec spec,
        Owner owner,
        Probe probe,
        @Nullable InetSocketAddress advertised,
        Map<String, InetAddress> hosts,
        Consumer<CheckResult> done) {
      this.spec = spec;
      this.owner = owner;
      this.probe = probe;
      this.advertised = advertised;
      this.hosts = hosts;
      this.done = done;
      this.remainingNanos = spec.timeout().toNanos();
      this.deadline = System.nanoTime() + Math.min(spec.period().toNanos(), MAX_QUEUED_NANOS);
    }

    void start() {
      String host = probe.endpoint().getHostString();
      InetAddress literal = Addresses.parse(host.replaceAll("^\\[|]$", ""));
      InetAddress known = hosts.getOrDefault(host.toLowerCase(Locale.ROOT), literal);
      if (known == null) {
        deadline = System.nanoTime() + spec.timeout().toNanos();
        Lookup wanted = new Lookup(host, this);
        lookup = wanted;
        if (!join(wanted)) {
          lookupQuota.add(owner, wanted);
        }
      } else {
        connect(List.of(known));
      }
    }

    /** Starts connecting to the resolved addresses. If there are none, the check cannot run. */
    void connect(List<InetAddress> found) {
      lookup = null;
      if (found.isEmpty() && isRedirected) {
        end(CheckResult.problem(explain("cannot resolve its host name; check another URL")));
        return;
      } else if (found.isEmpty()) {
        end(
            CheckResult.problem(
                "cannot resolve the host name in %s; use an IP address, or fix name resolution, for example with: serf-handler dns setup"
                    .formatted(CheckSecrets.withoutSecrets(spec.target().get(0)))));
        return;
      }
      deadline = System.nanoTime() + remainingNanos;
      addresses = new ArrayDeque<>(found);
      forgetFailures();
      next(new IOException("no address"));
    }

    /** Notes what a failed connection to this machine says. Java offers only the error's text. */
    private void classify(IOException failure) {
      String error = String.valueOf(failure.getMessage());
      if (localTarget != null && failure instanceof ConnectException && error.contains("refused")) {
        refusal = error;
      }
      // For IPv6, the same error also means that this machine has no IPv6.
      lacksPorts |=
          localTarget instanceof Inet4Address && error.contains("Cannot assign requested address");
      localTarget = null;
    }

    /** Tries the next address. */
    private void next(IOException failure) {
      close();
      classify(failure);
      InetAddress address = addresses.poll();
      if (address == null && loopbackResult != null && failure instanceof ConnectException) {
        end(CheckResult.of(HealthStatus.CRITICAL, refusal(probe.endpoint())));
        return;
      } else if (address == null && lacksPorts) {
        end(
            CheckResult.problem(
                "cannot open a connection: no local port is free; find the program that uses them with ss -s, or widen net.ipv4.ip_local_port_range"));
        return;
      } else if (address == null && refusal != null) {
        end(new CheckResult(HealthStatus.CRITICAL, refusal, "", CheckResult.Cause.REFUSED));
        return;
      } else if (address == null) {
        fail(Objects.requireNonNullElse(failure.getMessage(), "the connection was closed"));
        return;
      }
      Selector events;
      Probe.Link opened;
      try {
        events = selector();
        opened = probe.open(spec.options());
      } catch (IOException e) { // Too many open files: the service is not at fault.
        end(
            CheckResult.problem(
                "cannot open a connection: "
                    + e.getMessage()
                    + "; raise serf-handler's resource limits"));
        return;
      }
      link = opened;
      int port = probe.endpoint().getPort();
      boolean isLocal =
          address.isLoopbackAddress()
              || (advertised != null && address.equals(advertised.getAddress()));
      localTarget = isLocal && !isRedirected && loopbackResult == null ? address : null;
      try {
        if (loopbackResult != null) {
          opened.bind(new InetSocketAddress(address, 0));
        }
        isLoopbackProbe |=
            address.isLoopbackAddress() && advertised != null && port == advertised.getPort();
        opened.connect(new InetSocketAddress(address, port), events, this);
      } catch (IOException e) {
        next(e);
      }
    }

    private void forgetFailures() {
      localTarget = null;
      refusal = null;
      lacksPorts = false;
    }

    void proceed() {
      Probe.Link current = link;
      if (current == null) {
        return;
      }
      try {
        current.proceed();
        Verdict verdict = probe.verdict(current);
        if (verdict != null) {
          close(); // Close first; see ProbeConnection.close().
          finish(current, verdict);
        }
      } catch (IOException e) {
        if (current.isConnected()) {
          addresses.clear(); // A server accepted the connection, so do not try the other addresses.
          forgetFailures();
        }
        next(e);
      } catch (RuntimeException | Error e) {
        end(fault(spec, e));
      }
    }

    private void finish(Probe.Link answered, Verdict verdict) {
      Optional<? extends Probe> redirect;
      try {
        redirect = probe.redirect(answered);
      } catch (IllegalArgumentException e) {
        fail(String.valueOf(e.getMessage()));
        return;
      }
      if (redirect.isEmpty()) {
        end(verdict, CheckResult.Cause.OTHER);
      } else {
        remainingNanos = deadline - System.nanoTime();
        probe = redirect.get();
        isRedirected = true;
        start();
      }
    }

    void expire() {
      Lookup late = lookup;
      if (connectionQuota.isWaiting(owner, this)) {
        end(
            CheckResult.problem(
                "%d other checks of the same user are in progress, which is the limit; shorten their Timeout, or register with the API token"
                    .formatted(connectionQuota.limit())));
      } else if (late != null) {
        // A running lookup stays in the quota because it still occupies a thread.
        if (lookupQuota.isWaiting(owner, late)) {
          lookupQuota.remove(owner, late);
        }
        lookups.getOrDefault(late.host, new HashSet<>()).remove(this);
        connect(knownNames.getOrDefault(late.host, List.of()));
      } else {
        end(probe.silence(spec.timeout()), CheckResult.Cause.TIMEOUT);
      }
    }

    private String explain(String reason) {
      return CheckSecrets.hide(spec, probe.explain(reason));
    }

    private void fail(String reason) {
      end(new Verdict(HealthStatus.CRITICAL, reason), CheckResult.Cause.OTHER);
    }

    private void end(Verdict verdict, CheckResult.Cause cause) {
      String text =
          verdict.status() == HealthStatus.PASSING
              ? CheckSecrets.hide(spec, verdict.text())
              : explain(verdict.text());
      CheckResult result = new CheckResult(verdict.status(), text, "", cause);
      if (loopbackResult != null) {
        end(loopbackResult); // At the advertised address, only a refused connection fails the
        // check.
      } else if (isLoopbackProbe
          && advertised != null
          && result.status() != HealthStatus.CRITICAL) {
        loopbackResult = result;
        remainingNanos = Math.min(spec.timeout().toNanos(), REFUSAL_NANOS);
        probe = probe.listening(advertised);
        connect(List.of(advertised.getAddress()));
      } else {
        end(result);
      }
    }

    private void end(CheckResult result) {
      close();
      connectionQuota.remove(owner, this);
      if (open.remove(this)) {
        done.accept(result);
      }
    }

    void close() {
      Probe.Link current = link;
      link = null;
      if (current != null) {
        CheckRunner.close(current);
      }
    }
  }

  /** A check's request for the addresses of a host. It equals only itself. */
  private static final class Lookup {
    final String host;
    final ProbeRun check;

    Lookup(String host, ProbeRun check) {
      this.host = host;
      this.check = check;
    }
  }

  /**
   * Attaches a check to a running lookup of the same name. Returns false if there is no such
   * lookup.
   */
  private boolean join(Lookup lookup) {
    Set<ProbeRun> waiting = lookups.get(lookup.host);
    if (waiting != null) {
      waiting.add(lookup.check);
    }
    return waiting != null;
  }

  /** Looks up a name, once for all checks that wait for it. */
  private void resolve(Lookup lookup) {
    if (join(lookup)) {
      lookupQuota.remove(lookup.check.owner, lookup);
      return;
    }
    lookups.put(lookup.host, new HashSet<>(Set.of(lookup.check)));
    try {
      lookupThreads.execute(() -> {
        List<InetAddress> found = resolver.apply(lookup.host);
        events.add(() -> resolved(lookup, found));
        wakeup();
      });
    } catch (OutOfMemoryError e) { // No thread could be created.
      LOG.log(Level.DEBUG, "cannot start a lookup", e);
      resolved(lookup, List.of());
    }
  }

  private static List<InetAddress> addresses(String host) {
    try {
      return List.of(InetAddress.getAllByName(host));
    } catch (UnknownHostException | OutOfMemoryError e) {
      LOG.log(Level.DEBUG, "cannot resolve the host of a check", e);
      return List.of();
    }
  }

  private void resolved(Lookup lookup, List<InetAddress> found) {
    String host = lookup.host;
    lookupQuota.remove(lookup.check.owner, lookup);
    if (!found.isEmpty()) {
      knownNames.put(host, found);
    }
    List<InetAddress> known = knownNames.getOrDefault(host, List.of());
    Objects.requireNonNull(lookups.remove(host)).forEach(check -> check.connect(known));
  }

  /**
   * Cancels all checks without reporting results and stops their programs, waiting at most {@link
   * #CLOSE_TIMEOUT} for the programs to exit. The thread that calls {@link #work} must have
   * terminated.
   */
  @Override
  public void close() {
    List<Runnable> unused = programThreads.shutdownNow();
    List<Runnable> ignored = lookupThreads.shutdownNow();
    open.forEach(ProbeRun::close);
    open.clear();
    Selector current = selector;
    if (current != null) {
      close(current);
    }
    try {
      if (!programThreads.awaitTermination(CLOSE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)) {
        LOG.log(Level.DEBUG, "a check is still running");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private static void close(Closeable one) {
    try {
      one.close();
    } catch (IOException e) {
      LOG.log(Level.DEBUG, "cannot close the connection of a check: " + e.getMessage());
    }
  }
}
