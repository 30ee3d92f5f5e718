package io.github.serfhandler.haproxy.traffic;

import static io.github.serfhandler.haproxy.traffic.RequestHistory.SECOND;

import io.github.serfhandler.catalog.Fixtures;
import io.github.serfhandler.haproxy.Balance;
import io.github.serfhandler.haproxy.traffic.SimulatedCapacity.Excess;
import io.github.serfhandler.haproxy.traffic.SimulatedClients.Peak;
import io.github.serfhandler.testing.VirtualTime;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/**
 * Ten minutes of requests to instances with limited capacities. All runs of a scenario get the same
 * requests. Immutable.
 *
 * @param capacities the requests a second that each instance can serve
 * @param timeout the seconds that the load balancers wait for a response
 * @param rate the requests a second outside the peaks
 * @param sharedErrors the share of requests that fail at any instance
 */
public record LoadScenario(
    long seed,
    List<Integer> capacities,
    Excess excess,
    int timeout,
    Balance balance,
    boolean hasCookies,
    int balancers,
    int rate,
    double sharedErrors,
    List<Peak> peaks,
    List<Fault> faults) {
  private static final int SECONDS = 600;

  /** A period in which an instance fails a share of its requests at any load. */
  public record Fault(int instance, int begin, int end, double share, boolean hangs) {}

  public static LoadScenario of(long seed) {
    SplittableRandom random = new SplittableRandom(seed);
    int size = pick(random, List.of(2, 2, 3, 3, 4, 5, 8, 12));
    int typical = pick(random, List.of(10, 30, 100));
    double spread = pick(random, List.of(0.05, 0.3, 0.7));
    List<Integer> capacities =
        random.doubles(size, 1 - spread, 1 + spread).mapToObj(it -> (int) (it * typical)).toList();
    Balance balance =
        random.nextInt(3) == 0 ? Balance.ROUNDROBIN : pick(random, List.of(Balance.values()));
    int total =
        balance == Balance.FIRST ? capacities.get(0) : capacities.stream().mapToInt(it -> it).sum();
    List<Peak> peaks = new ArrayList<>();
    for (int i = random.nextInt(4); i > 0; i--) {
      int begin = random.nextInt(20, 500);
      peaks.add(
          new Peak(
              begin,
              begin + random.nextInt(10, 300),
              pick(random, List.of(1, 30)),
              (int) (total * random.nextDouble(0.8, 1.8))));
    }
    List<Fault> faults = new ArrayList<>();
    for (int i = pick(random, List.of(0, 0, 1, 1, 2)); i > 0; i--) {
      int begin = random.nextInt(20, 400);
      faults.add(
          new Fault(
              random.nextInt(size),
              begin,
              begin + random.nextInt(20, 600),
              pick(random, List.of(0.3, 0.7, 1.0, 1.0)),
              random.nextInt(3) == 0));
    }
    return new LoadScenario(
        seed,
        capacities,
        pick(random, List.of(Excess.values())),
        pick(random, List.of(5, 15, 50)),
        balance,
        random.nextInt(5) == 0,
        pick(random, List.of(1, 1, 2, 4)),
        (int) Math.ceil(total * random.nextDouble(0.2, 0.9)),
        pick(random, List.of(0.0, 0.0, 0.01, 0.05)),
        List.copyOf(peaks),
        List.copyOf(faults));
  }

  /** Returns this scenario with only its first fault, and with capacity for any of its peaks. */
  LoadScenario withSpareCapacity() {
    return new LoadScenario(
        seed,
        capacities.stream().map(it -> 30 * it).toList(),
        excess,
        timeout,
        balance,
        hasCookies,
        balancers,
        rate,
        sharedErrors,
        peaks,
        faults.stream().limit(1).toList());
  }

  private static <T> T pick(SplittableRandom random, List<T> values) {
    return values.get(random.nextInt(values.size()));
  }

  /**
   * Returns the percentage of failed requests, as the clients count them.
   *
   * @param setup receives each load balancer first, for example to set {@link
   *     SimulatedBalancer#onStep}
   */
  public double run(Consumer<SimulatedBalancer> setup) {
    VirtualTime time = new VirtualTime();
    SplittableRandom random = new SplittableRandom(~seed);
    List<SimulatedCapacity> shared =
        capacities.stream().map(it -> new SimulatedCapacity(it, excess, timeout)).toList();
    List<SimulatedBalancer> all =
        IntStream.range(0, balancers)
            .mapToObj(i -> balancer(time, shared, random.split()))
            .toList();
    all.forEach(setup);
    SimulatedClients clients = new SimulatedClients(time, rate, peaks, all, random);
    time.runTo(SECONDS * SECOND);
    return 100.0 * (clients.sent - clients.served) / clients.sent;
  }

  private SimulatedBalancer balancer(
      VirtualTime time, List<SimulatedCapacity> shared, SplittableRandom random) {
    SimulatedBalancer balancer =
        new SimulatedBalancer(time, random.nextLong(SECOND), "shop/web", random);
    balancer.route(
        IntStream.range(0, shared.size())
            .mapToObj(i -> Fixtures.instance("node" + i, "10.0.0." + (i + 1), 80))
            .toList());
    balancer.capacities = shared;
    balancer.balance = balance;
    balancer.hasCookies = hasCookies;
    balancer.errors =
        i -> Math.max(sharedErrors, faultAt(i, balancer.now / SECOND, /* hangs= */ false));
    balancer.hangs = i -> faultAt(i, balancer.now / SECOND, /* hangs= */ true);
    balancer.forget();
    return balancer;
  }

  private double faultAt(int instance, long second, boolean hangs) {
    for (Fault fault : faults) {
      if (fault.instance == instance
          && fault.hangs == hangs
          && second >= fault.begin
          && second < fault.end) {
        return fault.share;
      }
    }
    return 0;
  }
}
