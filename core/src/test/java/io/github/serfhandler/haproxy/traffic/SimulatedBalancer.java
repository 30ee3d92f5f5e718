package io.github.serfhandler.haproxy.traffic;

import static io.github.serfhandler.haproxy.traffic.RequestHistory.SECOND;

import io.github.serfhandler.catalog.Fixtures;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.function.IntToDoubleFunction;

/**
 * A round-robin load balancer with steady clients, in virtual time. It takes samples at the
 * intervals of the real one. The instances run on {@code node0}, {@code node1} and so on.
 */
public final class SimulatedBalancer {
  public final ServiceTraffic traffic;

  /** The probability of an error, by the number of the instance. */
  public IntToDoubleFunction errors = instance -> 0;

  /** The probability that a response is delayed, by the number of the instance. */
  public IntToDoubleFunction delays = instance -> 0;

  public int delaySeconds = 30;
  public boolean isEjecting = true;
  public double rate;
  public long now;

  /** The instances that have ever been ejected. */
  public final Set<String> everEjected = new TreeSet<>();

  final Set<String> suspects = new TreeSet<>();
  public final Set<Integer> outOfRotation = new HashSet<>();
  long sent;
  long failed;

  private final List<Instance> instances = new ArrayList<>();
  private final List<Deque<Long>> delayed = new ArrayList<>();
  private final SplittableRandom random = new SplittableRandom(1);
  private double due;
  private int turn;

  /** Creates a load balancer that receives {@code rate} requests a second. */
  public SimulatedBalancer(int size, double rate) {
    this("shop/web", size, rate);
  }

  public SimulatedBalancer(String service, int size, double rate) {
    this.rate = rate;
    traffic = new ServiceTraffic(service, /* isSticky= */ false);
    for (int i = 0; i < size; i++) {
      instances.add(Fixtures.instance("node" + i, "10.0.0." + (i + 1), 80));
      delayed.add(new ArrayDeque<>());
    }
  }

  public void run(long seconds) {
    runTo(now + seconds * SECOND);
  }

  /** Takes all samples that are due up to the given time. */
  public void runTo(long end) {
    for (long step = interval(); now + step <= end; step = interval()) {
      now += step;
      due += rate * step / SECOND;
      sample((int) due);
      due %= 1;
    }
  }

  private long interval() {
    return traffic.isTrialStarting(now) ? SECOND / 5 : SECOND;
  }

  private void sample(int requests) {
    Set<Instance> ejected = traffic.ejected();
    ejected.forEach(one -> everEjected.add(one.node()));
    int used = instances.size() - outOfRotation.size() - ejected.size();
    Map<Instance, Sample> samples = new LinkedHashMap<>();
    int position = 0;
    for (int i = 0; i < instances.size(); i++) {
      if (ejected.contains(instances.get(i))) {
        samples.put(instances.get(i), serve(i, 0));
      } else if (!outOfRotation.contains(i)) {
        int extra = Math.floorMod(position++ - turn, used) < requests % used ? 1 : 0;
        samples.put(instances.get(i), serve(i, requests / used + extra));
      }
    }
    turn += requests;
    traffic.record(samples, isEjecting, now).forEach(one -> suspects.add(one.node()));
  }

  private Sample serve(int instance, int requests) {
    Deque<Long> open = delayed.get(instance);
    int slow = binomial(requests, delays.applyAsDouble(instance));
    open.addAll(Collections.nCopies(slow, now + delaySeconds * SECOND));
    int ended = requests - slow;
    for (; !open.isEmpty() && open.element() <= now; ended++) {
      open.remove();
    }
    int bad = binomial(ended, errors.applyAsDouble(instance));
    sent += requests;
    failed += bad;
    return new Sample(new RequestCounts(ended - bad, bad, 0, 0), requests, open.size());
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
