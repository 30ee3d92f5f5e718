package io.github.serfhandler.haproxy.traffic;

import static io.github.serfhandler.haproxy.traffic.RequestHistory.SECOND;

import io.github.serfhandler.catalog.Fixtures;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.haproxy.Balance;
import io.github.serfhandler.haproxy.traffic.SimulatedApplication.Outcome;
import io.github.serfhandler.haproxy.traffic.SimulatedApplication.Response;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.testing.VirtualTime;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.function.IntFunction;
import java.util.function.IntPredicate;
import java.util.function.IntToDoubleFunction;
import java.util.stream.IntStream;

/**
 * One backend of a load balancer with its clients. Its samples are events in {@link VirtualTime},
 * at the intervals of the real one.
 *
 * <p>With {@link SimulatedClients} or {@link #capacities}, each request is routed by {@link
 * #balance}. Otherwise the requests of a sample are spread evenly, for tests that need exact
 * counts.
 */
public final class SimulatedBalancer {
  private static final long SERVER_TIMEOUT = 50 * SECOND;

  /** The time until the load balancer's own check notices a closed port. */
  private static final long CHECK_TIME = 2 * SECOND;

  /** An instance and its requests. */
  private static final class Server {
    final Instance instance;
    final Queue<Response> open = new PriorityQueue<>(Comparator.comparingLong(Response::end));
    boolean isListening;
    long acceptedAt = -2 * CHECK_TIME;

    // The requests since the last sample.
    int started;
    int succeeded;
    int errors;
    int redispatched;
    int clientErrors;
    int redirects;

    Server(Instance instance) {
      this.instance = instance;
    }

    /** Counts the requests that have ended by this time, and returns the number of the others. */
    int openAt(long time) {
      while (!open.isEmpty() && open.element().end() <= time) {
        Outcome outcome = open.remove().outcome();
        switch (outcome) {
          case FAILED -> errors++;
          case REDIRECT, REDIRECT_LOOP -> redirects++;
          case NOT_FOUND, UNAUTHORIZED -> clientErrors++;
          case OK -> {}
        }
        succeeded += outcome == Outcome.FAILED ? 0 : 1;
      }
      return open.size();
    }

    Sample takeSample(long time) {
      int waiting = openAt(time);
      RequestCounts counts =
          new RequestCounts(succeeded, errors, redispatched, 0, clientErrors, redirects, 0);
      Sample sample = new Sample(counts, started, waiting);
      started = 0;
      succeeded = 0;
      errors = 0;
      redispatched = 0;
      clientErrors = 0;
      redirects = 0;
      return sample;
    }

    void clear() {
      open.clear();
    }
  }

  public ServiceTraffic traffic;

  /** Called after each sample, with the instances in rotation, including the ejected ones. */
  public BiConsumer<ServiceTraffic, List<Instance>> onStep = (judged, instances) -> {};

  /** The capacity of each instance, which load balancers can share; empty for no limits. */
  public List<SimulatedCapacity> capacities = List.of();

  /** Call {@link #forget} after a change to or from {@code SOURCE}. */
  public Balance balance = Balance.ROUNDROBIN;

  /** Whether a client stays with its instance for as long as that instance gets requests. */
  public boolean hasCookies;

  /** How long a client keeps its cookie, until a new visitor takes its place. */
  public int sessionSeconds = Integer.getInteger("simulation.cookie", 60);

  /** Whether {@link #traffic} receives the samples. */
  boolean isSampled = true;

  /** The probability of an error, by the number of the instance. */
  public IntToDoubleFunction errors = instance -> 0;

  /** The probability that a response is delayed, by the number of the instance. */
  public IntToDoubleFunction delays = instance -> 0;

  /** The probability that a request hangs until the load balancer's timeout. */
  public IntToDoubleFunction hangs = instance -> 0;

  /** The applications by number. By default, they follow the capacities, errors and hangs. */
  public IntFunction<SimulatedApplication> applications =
      instance -> (time, chance, luck) -> respond(instance, time, chance);

  /** The part of its evenly spread requests that an instance gets, as in a slow start. */
  public IntToDoubleFunction shares = instance -> 1;

  /** Whether the port of an instance is open. */
  public IntPredicate accepts = instance -> true;

  /** Whether {@link SimulatedClients} send the requests. */
  boolean hasClients;

  /** When there last was an instance to send requests to. */
  public long servedAt;

  public int delaySeconds = 30;
  public boolean isEjecting = true;
  public double rate;

  /** The time of the last sample. */
  public long now;

  /** The instances that have ever been ejected. */
  public final Set<String> everEjected = new TreeSet<>();

  final Set<String> suspects = new TreeSet<>();
  public final Set<Integer> outOfRotation = new HashSet<>();
  public long sent;
  public long ended;
  public long failed;

  private final VirtualTime events;
  private final String service;
  private final List<Server> servers = new ArrayList<>();
  private final SplittableRandom random;
  private List<Instance> routed = List.of();
  private int unserved;
  private boolean hasLostCounters;
  private final Map<Long, Integer> cookies = new HashMap<>();

  /** The instances that get requests. The port of one may have closed since its last check. */
  private List<Integer> targets = List.of();

  private List<Integer> listening = List.of();
  private boolean knowsTargets;
  private double due;
  private int turn;

  /**
   * Creates a backend with {@code rate} requests a second for {@code node0}, {@code node1} and so
   * on.
   */
  public SimulatedBalancer(int size, double rate) {
    this(new VirtualTime(), "shop/web", size, rate);
  }

  public SimulatedBalancer(VirtualTime events, String service, int size, double rate) {
    this(events, events.now, service, new SplittableRandom(1));
    this.rate = rate;
    route(
        IntStream.range(0, size)
            .mapToObj(i -> Fixtures.instance("node" + i, "10.0.0." + (i + 1), 80))
            .toList());
  }

  /**
   * Creates a backend without instances or requests, whose first sample begins at {@code start}.
   */
  public SimulatedBalancer(
      VirtualTime events, long start, String service, SplittableRandom random) {
    this.events = events;
    this.service = service;
    this.random = random;
    traffic = new ServiceTraffic(service, Affinity.NONE);
    now = start;
    scheduleSample();
  }

  /** Sets the instances in rotation. New ones get the next numbers. */
  public void route(List<Instance> instances) {
    if (instances.equals(routed)) {
      return;
    }
    routed = instances;
    knowsTargets = false;
    Set<Instance> added = new LinkedHashSet<>(instances);
    outOfRotation.clear();
    for (int i = 0; i < servers.size(); i++) {
      if (!added.remove(instance(i))) {
        outOfRotation.add(i);
        servers.get(i).clear();
      }
    }
    added.forEach(one -> servers.add(new Server(one)));
  }

  public Instance instance(int number) {
    return servers.get(number).instance;
  }

  /** Returns the instances that a zone preference must not rely on. */
  public List<Instance> impaired() {
    List<Instance> impaired = new ArrayList<>(traffic.impaired(now));
    IntStream.range(0, servers.size())
        .filter(accepts.negate())
        .forEach(i -> impaired.add(instance(i)));
    return impaired;
  }

  public void resetTotals() {
    sent = 0;
    ended = 0;
    failed = 0;
  }

  /** Starts a new process of the load balancer. The open requests stay with the old one. */
  public void reload() {
    servers.forEach(Server::clear);
    hasLostCounters = true;
  }

  /** Discards all counts and verdicts, as a restart of the daemon does. */
  public void forget() {
    traffic = new ServiceTraffic(service, balance.affinity(hasCookies));
    hasLostCounters = true;
  }

  public void run(long seconds) {
    events.runTo(now + seconds * SECOND);
  }

  /** Notices that a port has opened or closed. */
  public void checkPorts() {
    knowsTargets = false;
  }

  private void scheduleSample() {
    long step = traffic.isTrialStarting(now) ? SECOND / 5 : SECOND;
    events.at(now + step, () -> advance(step));
  }

  private void advance(long step) {
    due += rate * step / SECOND;
    int requests = (int) due;
    due %= 1;
    if (!capacities.isEmpty()) {
      random.longs(requests, now, now + step).sorted().forEach(one -> send(one, turn));
    }
    now += step;
    if (capacities.isEmpty() && !hasClients) {
      spread(requests);
    }
    sample();
    knowsTargets = false;
    scheduleSample();
  }

  private void findTargets() {
    if (knowsTargets) {
      return;
    }
    knowsTargets = true;
    Set<Instance> ejected = traffic.ejected();
    targets = new ArrayList<>();
    for (int i = 0; i < servers.size(); i++) {
      Server server = servers.get(i);
      server.isListening = accepts.test(i);
      server.acceptedAt = server.isListening ? now : server.acceptedAt;
      if (!outOfRotation.contains(i) && !ejected.contains(server.instance) && looksUp(server)) {
        targets.add(i);
      }
    }
    listening = targets.stream().filter(i -> servers.get(i).isListening).toList();
  }

  private boolean looksUp(Server server) {
    return now - server.acceptedAt <= CHECK_TIME;
  }

  /** Sends one request before the next sample, and returns whether it is going to be served. */
  boolean send(long time, int client) {
    findTargets();
    sent++;
    // Each request draws equally often, so that an ejection does not change the luck of later ones.
    SplittableRandom luck = random.split();
    if (targets.isEmpty()) {
      unserved++;
      return false;
    }
    long session = 1000L * client + (time / SECOND + client) / sessionSeconds;
    double chance = luck.nextDouble();
    Integer cookie = hasCookies ? cookies.get(session) : null;
    int target = cookie != null && targets.contains(cookie) ? cookie : choose(time, client, luck);
    Server server = servers.get(target);
    if (!server.isListening) {
      server.started++;
      if (listening.isEmpty()) {
        server.errors++;
        return false;
      }
      server.redispatched++;
      target = listening.get(luck.nextInt(listening.size()));
      server = servers.get(target);
    }
    if (hasCookies) {
      cookies.put(session, target);
    }
    Response response = applications.apply(target).respond(time, chance, luck);
    server.started++;
    server.open.add(response);
    return response.outcome().isServed();
  }

  private Response respond(int instance, long time, double chance) {
    SimulatedCapacity capacity = capacities.get(instance);
    if (chance < errors.applyAsDouble(instance)) {
      return new Response(Outcome.FAILED, time);
    }
    return 1 - chance <= hangs.applyAsDouble(instance)
        ? capacity.hang(time)
        : capacity.respond(time, Outcome.OK, 0);
  }

  private int choose(long time, int client, SplittableRandom luck) {
    int size = targets.size();
    turn++;
    return switch (balance) {
      case ROUNDROBIN -> targets.get(turn % size);
      case FIRST -> targets.get(0);
      case RANDOM ->
          lessBusy(targets.get(luck.nextInt(size)), targets.get(luck.nextInt(size)), time);
      case LEASTCONN -> {
        int best = targets.get(turn % size);
        for (int i = 1; i < size; i++) {
          best = lessBusy(best, targets.get((turn + i) % size), time);
        }
        yield best;
      }
      case SOURCE -> {
        SplittableRandom hash = new SplittableRandom(client);
        int target = hash.nextInt(servers.size());
        while (!targets.contains(target)) {
          target = hash.nextInt(servers.size());
        }
        yield target;
      }
    };
  }

  private int lessBusy(int first, int second, long time) {
    return servers.get(second).openAt(time) < servers.get(first).openAt(time) ? second : first;
  }

  private void sample() {
    findTargets();
    Set<Instance> ejected = traffic.ejected();
    ejected.forEach(one -> everEjected.add(one.node()));
    Map<Instance, Sample> samples = new LinkedHashMap<>();
    Set<Instance> warming = new HashSet<>();
    for (int i = 0; i < servers.size(); i++) {
      Server server = servers.get(i);
      if (!server.isListening) {
        server.errors += server.open.size();
        server.clear();
      }
      if (shares.applyAsDouble(i) < 1) {
        warming.add(server.instance);
      }
      Sample sample = server.takeSample(now);
      ended += sample.ended().succeeded() + sample.ended().errors();
      failed += sample.ended().errors();
      if (looksUp(server) && (!outOfRotation.contains(i) || ejected.contains(server.instance))) {
        samples.put(server.instance, sample);
      }
    }
    traffic.setWarming(warming);
    ended += unserved;
    failed += unserved;
    servedAt = listening.isEmpty() ? servedAt : now;
    if (hasLostCounters) {
      hasLostCounters = false;
      samples.replaceAll((instance, one) -> new Sample(RequestCounts.NONE, one.open(), one.open()));
    }
    if (isSampled && (sent > 0 || !hasClients)) { // A backend that was never used is not sampled.
      traffic.record(samples, unserved, isEjecting, now).forEach(one -> suspects.add(one.node()));
      onStep.accept(traffic, List.copyOf(samples.keySet()));
    }
    unserved = 0;
  }

  /** Gives each instance the same share of the requests. */
  private void spread(int requests) {
    findTargets();
    Set<Instance> ejected = traffic.ejected();
    int used = listening.size();
    int position = 0;
    for (int i = 0; i < servers.size(); i++) {
      if (position < used && listening.get(position) == i) {
        int extra = Math.floorMod(position++ - turn, used) < requests % used ? 1 : 0;
        int even = requests / used + extra;
        serve(i, even - some(even, 1 - shares.applyAsDouble(i)));
      } else if (ejected.contains(instance(i))) {
        serve(i, 0);
      }
    }
    turn += requests;
    sent += requests;
    unserved += used == 0 ? requests : 0;
  }

  private void serve(int instance, int requests) {
    Server server = servers.get(instance);
    int hung = some(requests, hangs.applyAsDouble(instance));
    int slow = binomial(requests - hung, delays.applyAsDouble(instance));
    server.open.addAll(
        Collections.nCopies(hung, new Response(Outcome.FAILED, now + SERVER_TIMEOUT)));
    server.open.addAll(
        Collections.nCopies(slow, new Response(Outcome.OK, now + delaySeconds * SECOND)));
    int unused = server.openAt(now);
    int responses = server.succeeded + requests - hung - slow;
    int bad = binomial(responses, errors.applyAsDouble(instance));
    server.started += requests;
    server.succeeded = responses - bad;
    server.errors += bad;
  }

  /** Like {@link #binomial}, but an impossible event draws no random number. */
  private int some(int tries, double probability) {
    return probability == 0 ? 0 : binomial(tries, probability);
  }

  private int binomial(int tries, double probability) {
    double variance = tries * probability * (1 - probability);
    if (variance == 0 || variance > 25) {
      long count = Math.round(tries * probability + random.nextGaussian() * Math.sqrt(variance));
      return (int) Math.max(0, Math.min(tries, count));
    }
    int count = 0;
    for (int i = 0; i < tries; i++) {
      count += random.nextDouble() < probability ? 1 : 0;
    }
    return count;
  }

  List<String> ejected() {
    return traffic.ejected().stream().map(Instance::node).sorted().toList();
  }

  public List<ProblemCode> problems() {
    return traffic.problems().stream().map(Problem::code).toList();
  }
}
