package io.github.serfhandler.haproxy.traffic;

import static io.github.serfhandler.haproxy.traffic.RequestHistory.SECOND;

import io.github.serfhandler.testing.VirtualTime;
import java.util.List;
import java.util.SplittableRandom;

/**
 * The clients of one service, each of which keeps to one load balancer. Their requests arrive at
 * random, and do not depend on earlier responses. Not thread-safe.
 */
public final class SimulatedClients {
  /** A period with more requests, which rise and fall over {@code ramp} seconds. */
  public record Peak(int begin, int end, int ramp, int rate) {}

  /** The number of clients at any time. */
  public int size = 200;

  public long sent;

  /** The requests that have got the right response, or are going to. */
  public long served;

  private final VirtualTime events;
  private final double rate;
  private final List<Peak> peaks;
  private final List<SimulatedBalancer> balancers;
  private final SplittableRandom random;
  private double second = 1;

  /** Creates clients that together send {@code rate} requests a second outside the peaks. */
  public SimulatedClients(
      VirtualTime events,
      double rate,
      List<Peak> peaks,
      List<SimulatedBalancer> balancers,
      SplittableRandom random) {
    this.events = events;
    this.rate = rate;
    this.peaks = peaks;
    this.balancers = balancers;
    this.random = random;
    balancers.forEach(one -> one.hasClients = true);
    if (rate > 0) {
      events.at(SECOND, this::send);
    }
  }

  private void send() {
    int client = random.nextInt(size);
    sent++;
    served += balancers.get(client % balancers.size()).send(events.now, client) ? 1 : 0;
    second += random.nextExponential() / currentRate();
    events.at((long) (second * SECOND), this::send);
  }

  private double currentRate() {
    double highest = rate;
    for (Peak peak : peaks) {
      double height = Math.min(second - peak.begin, peak.end - second) / peak.ramp;
      if (height > 0) {
        highest = Math.max(highest, rate + Math.min(1, height) * (peak.rate - rate));
      }
    }
    return highest;
  }
}
