package io.github.serfhandler.haproxy.traffic;

import static io.github.serfhandler.haproxy.traffic.RequestHistory.SECOND;

import io.github.serfhandler.catalog.Fixtures;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.haproxy.Balance;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.function.IntPredicate;
import java.util.function.IntToDoubleFunction;
import java.util.stream.IntStream;

/**
 * One backend of a load balancer with its clients, in virtual time. It takes samples at the
 * intervals of the real one.
 *
 * <p>Without {@link #capacities}, the requests of a sample are spread evenly and in bulk. With
 * them, each request is routed by {@link #balance}.
 */
public final class SimulatedBalancer {
  private static final long SERVER_TIMEOUT = 50 * SECOND;

  /** The time until the load balancer's own check notices a closed port. */
  private static final long CHECK_TIME = 2 * SECOND;

  /** How long a client keeps its cookie. */
  private static final int SESSION_SECONDS = Integer.getInteger("simulation.cookie", 60);

  /** An instance and its requests in flight. The queues hold the times at which requests end. */
  private static final class Server {
    final Instance instance;
    final Deque<Long> delayed = new ArrayDeque<>();
    final Deque<Long> hanging = new ArrayDeque<>();
    int running;

    // The requests of send() since the last sample.
    int started;
    int served;
    int lost;

    long acceptedAt = -CHECK_TIME;

    Server(Instance instance) {
      this.instance = instance;
    }

    int open() {
      return running + delayed.size() + hanging.size();
    }

    void clear() {
      running = 0;
      delayed.clear();
      hanging.clear();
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
  boolean hasCookies;

  /** Whether {@link #traffic} receives the samples. */
  boolean isSampled = true;

  /** The probability of an error, by the number of the instance. */
  public IntToDoubleFunction errors = instance -> 0;

  /** The probability that a response is delayed, by the number of the instance. */
  public IntToDoubleFunction delays = instance -> 0;

  /** The probability that a request hangs until the load balancer's timeout. */
  public IntToDoubleFunction hangs = instance -> 0;

  /** The probability that a response without an error has a 4xx status. */
  public IntToDoubleFunction rejections = instance -> 0;

  /** The mean of the exponentially distributed response time, in seconds. */
  public IntToDoubleFunction latency = instance -> 0;

  /** Whether the port of an instance is open. */
  public IntPredicate accepts = instance -> true;

  /** Whether requests arrive at random rather than steadily. */
  public boolean isPoisson;

  /** When there last was an instance to send requests to. */
  public long servedAt;

  public int delaySeconds = 30;
  public boolean isEjecting = true;
  public double rate;
  public long now;

  /** The instances that have ever been ejected. */
  public final Set<String> everEjected = new TreeSet<>();

  final Set<String> suspects = new TreeSet<>();
  public final Set<Integer> outOfRotation = new HashSet<>();
  public long sent;
  public long failed;

  private final String service;
  private final List<Server> servers = new ArrayList<>();
  private final SplittableRandom random;
  private List<Instance> routed = List.of();
  private Map<Instance, Integer> recent = new LinkedHashMap<>();
  private boolean hasLostCounters;
  private final Map<Long, Integer> cookies = new HashMap<>();
  private List<Integer> targets = List.of();
  private double due;
  private int turn;

  /**
   * Creates a backend with {@code rate} requests a second for {@code node0}, {@code node1} and so
   * on.
   */
  public SimulatedBalancer(int size, double rate) {
    this("shop/web", size, rate);
  }

  public SimulatedBalancer(String service, int size, double rate) {
    this(service, new SplittableRandom(1));
    this.rate = rate;
    route(
        IntStream.range(0, size)
            .mapToObj(i -> Fixtures.instance("node" + i, "10.0.0." + (i + 1), 80))
            .toList());
  }

  /** Creates a backend without instances or requests. */
  public SimulatedBalancer(String service, SplittableRandom random) {
    this.service = service;
    this.random = random;
    traffic = new ServiceTraffic(service, Affinity.NONE);
  }

  /** Sets the instances in rotation. New ones get the next numbers. */
  public void route(List<Instance> instances) {
    if (instances.equals(routed)) {
      return;
    }
    routed = instances;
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

  /** Returns the number of requests to each instance since the last call. */
  public Map<Instance, Integer> takeRequests() {
    Map<Instance, Integer> taken = recent;
    recent = new LinkedHashMap<>();
    return taken;
  }

  public void resetTotals() {
    sent = 0;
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
    runTo(now + seconds * SECOND);
  }

  /** Takes all samples that are due up to the given time. */
  public void runTo(long end) {
    for (long step = interval(); now + step <= end; step = interval()) {
      due += rate * step / SECOND;
      int requests = isPoisson ? poisson(rate * step / SECOND) : (int) due;
      due %= 1;
      if (!capacities.isEmpty()) {
        random.longs(requests, now, now + step).sorted().forEach(time -> send(time, turn));
        requests = 0;
      }
      now += step;
      sample(requests, (double) step / SECOND);
      targets = List.of();
    }
  }

  /** Sends one request before the next sample, and returns whether it is going to succeed. */
  boolean send(long time, int client) {
    if (targets.isEmpty()) {
      Set<Instance> ejected = traffic.ejected();
      targets =
          IntStream.range(0, servers.size())
              .filter(i -> !outOfRotation.contains(i) && !ejected.contains(instance(i)))
              .boxed()
              .toList();
    }
    // Each request draws equally often, so that an ejection does not change the luck of later ones.
    SplittableRandom luck = random.split();

    long session = 1000L * client + (time / SECOND + client) / SESSION_SECONDS;
    double chance = luck.nextDouble();
    int target =
        hasCookies
            ? cookies.compute(
                session,
                (key, old) ->
                    old != null && targets.contains(old) ? old : choose(time, client, luck))
            : choose(time, client, luck);

    Server server = servers.get(target);
    SimulatedCapacity capacity = capacities.get(target);
    sent++;
    server.started++;
    long wait =
        chance < errors.applyAsDouble(target)
            ? SimulatedCapacity.REJECTED
            : 1 - chance <= hangs.applyAsDouble(target) ? Long.MAX_VALUE : capacity.admit(time);
    if (wait == SimulatedCapacity.REJECTED) {
      server.lost++;
      return false;
    }
    boolean isServed = wait <= capacity.timeout;
    (isServed ? server.delayed : server.hanging).add(time + Math.min(wait, capacity.timeout));
    return isServed;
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
    return openAt(servers.get(second), time) < openAt(servers.get(first), time) ? second : first;
  }

  private static int openAt(Server server, long time) {
    server.served += expire(server.delayed, time);
    server.lost += expire(server.hanging, time);
    return server.open();
  }

  private Sample takeSent(Server server) {
    int open = openAt(server, now);
    Sample sample =
        new Sample(new RequestCounts(server.served, server.lost, 0, 0), server.started, open);
    failed += server.lost;
    server.started = 0;
    server.served = 0;
    server.lost = 0;
    return sample;
  }

  long interval() {
    return traffic.isTrialStarting(now) ? SECOND / 5 : SECOND;
  }

  private void sample(int requests, double seconds) {
    Set<Instance> ejected = traffic.ejected();
    ejected.forEach(one -> everEjected.add(one.node()));
    IntPredicate isChosen = i -> !outOfRotation.contains(i) && !ejected.contains(instance(i));
    int used = (int) IntStream.range(0, servers.size()).filter(isChosen.and(accepts)).count();
    Map<Instance, Sample> samples = new LinkedHashMap<>();
    int position = 0;
    for (int i = 0; i < servers.size(); i++) {
      Server server = servers.get(i);
      if (!accepts.test(i)) {
        if (!outOfRotation.contains(i) && now - server.acceptedAt <= CHECK_TIME) {
          samples.put(
              server.instance,
              refuse(server, isChosen.test(i) ? requests / (used + 1) : 0, used > 0));
        }
      } else if (isChosen.test(i)) {
        int extra = Math.floorMod(position++ - turn, used) < requests % used ? 1 : 0;
        samples.put(server.instance, serve(i, requests / used + extra, seconds));
      } else if (ejected.contains(server.instance)) {
        samples.put(server.instance, serve(i, 0, seconds));
      }
    }
    turn += requests;
    sent += requests;
    failed += used == 0 ? requests : 0;
    servedAt = used == 0 ? servedAt : now;
    if (hasLostCounters) {
      hasLostCounters = false;
      samples.replaceAll((instance, one) -> new Sample(RequestCounts.NONE, one.open(), one.open()));
    }
    if (isSampled && (turn > 0 || !isPoisson)) { // A backend that was never used is not sampled.
      traffic.record(samples, 0, isEjecting, now).forEach(one -> suspects.add(one.node()));
      onStep.accept(traffic, List.copyOf(samples.keySet()));
    }
  }

  private Sample refuse(Server server, int requests, boolean hasPeer) {
    int aborted = server.open();
    int moved = hasPeer ? requests : 0;
    server.clear();
    failed += aborted;
    return new Sample(new RequestCounts(0, aborted + requests - moved, moved, 0), requests, 0);
  }

  private Sample serve(int instance, int requests, double seconds) {
    Server server = servers.get(instance);
    server.acceptedAt = now;
    if (!capacities.isEmpty()) {
      return takeSent(server);
    }
    recent.merge(server.instance, requests, Integer::sum);
    int hung = some(requests, hangs.applyAsDouble(instance));
    server.hanging.addAll(Collections.nCopies(hung, now + SERVER_TIMEOUT));
    int slow = binomial(requests - hung, delays.applyAsDouble(instance));
    server.delayed.addAll(Collections.nCopies(slow, now + delaySeconds * SECOND));
    int ended =
        finish(server, requests - hung - slow, latency.applyAsDouble(instance) / seconds)
            + expire(server.delayed, now);
    int bad = binomial(ended, errors.applyAsDouble(instance));
    int rejected = some(ended - bad, rejections.applyAsDouble(instance));
    int timeouts = expire(server.hanging, now);
    failed += bad + timeouts;
    return new Sample(
        new RequestCounts(ended - bad, bad + timeouts, 0, 0, rejected, 0, 0),
        requests,
        server.open());
  }

  /** Returns how many ordinary requests end, given their mean duration in sample intervals. */
  private int finish(Server server, int arrivals, double duration) {
    int all = server.running + arrivals;
    double survival = Math.exp(-1 / duration);
    server.running = some(server.running, survival) + some(arrivals, duration * (1 - survival));
    return all - server.running;
  }

  private static int expire(Deque<Long> open, long time) {
    int ended = 0;
    for (; !open.isEmpty() && open.element() <= time; ended++) {
      open.remove();
    }
    return ended;
  }

  private int poisson(double mean) {
    if (mean > 50) {
      return (int) Math.max(0, Math.round(random.nextGaussian(mean, Math.sqrt(mean))));
    }
    int count = 0;
    for (double time = random.nextExponential(); time < mean; time += random.nextExponential()) {
      count++;
    }
    return count;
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
