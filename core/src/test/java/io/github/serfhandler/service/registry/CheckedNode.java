package io.github.serfhandler.service.registry;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.check.CheckResult;
import io.github.serfhandler.service.check.CheckResult.Cause;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.check.CheckTracker;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.RegistrationBody;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.testkit.ManualClock;
import java.net.InetAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** The node n1 with one instance of shop/web and an HTTP check every 10 s, in simulated time. */
final class CheckedNode {
  private static final int STEP_MILLIS = 100;

  /** A letter as for {@link #respond(String)}, and the duration of the run. */
  record Response(char kind, long millis) {}

  private long millis;
  final LocalServices services =
      new LocalServices(
          new Scheduler(ManualClock.create(), () -> Duration.ofMillis(millis).toNanos()));

  /** Whether a load balancer requests a run at every step. */
  boolean isSuspected;

  /** The number of runs after the first. */
  int runs;

  private final Instance instance;
  private ServiceTags tags = new ServiceTags(Map.of("products", "shop"));
  private Supplier<Response> application = () -> new Response('P', 0);
  private int position;
  private List<CheckTracker> running = List.of();
  private char response;
  private long responseAt;

  CheckedNode() {
    this(Map.of(), 0);
  }

  /** Starts a node whose check has just passed. A {@code fall} of 0 selects the default. */
  CheckedNode(Map<String, String> meta, int fall) {
    this(meta, fall, 10);
  }

  CheckedNode(Map<String, String> meta, int fall, int intervalSeconds) {
    String json =
        """
        {"HTTP": "http://127.0.0.1/", "Interval": "%ds", "FailuresBeforeCritical": %d}
        """
            .formatted(intervalSeconds, fall);
    CheckSpec check = new RegistrationBody(JsonValue.parse(json).asObject()).check("c", "");
    services.onChange(() -> {}, () -> {});
    services.configure(
        List.of(LocalService.configured("shop", "web", 80, null, List.of(), meta, List.of(check))));
    services.adopt(tags);
    Catalog catalog = healthyOn("n1");
    services.checkRequests().update(new Snapshot("n1", catalog, View.EMPTY, Map.of()));
    instance = catalog.healthy("shop", "web").get(0);
    step();
    runs = 0;
  }

  static Catalog healthyOn(String... nodes) {
    Map<String, String> tags = Map.of("svc", "shop/web:80");
    InetAddress address = InetAddress.getLoopbackAddress();
    return Catalog.of(
        Stream.of(nodes)
            .map(name -> new Member(name, address, 7946, tags, MemberStatus.ALIVE))
            .toList());
  }

  /** Sets the responses, which repeat: P passes, F fails, H hangs for 2 s, and R is a refusal. */
  void respond(String responses) {
    position = 0;
    respond(() -> {
      char kind = responses.charAt(position++ % responses.length());
      return new Response(kind, kind == 'H' ? 2000 : 0);
    });
  }

  void respond(Supplier<Response> responses) {
    application = responses;
  }

  Member member(String name) {
    return new Member(name, InetAddress.getLoopbackAddress(), 7946, tags.all(), MemberStatus.ALIVE);
  }

  void run(int seconds) {
    for (long end = millis + 1000L * seconds; millis < end; ) {
      tick();
    }
  }

  /** Returns the milliseconds until the instance enters or leaves rotation; at most a minute. */
  long untilChange() {
    long begin = millis;
    boolean before = isInRotation();
    while (isInRotation() == before && millis - begin < 60_000) {
      tick();
    }
    return millis - begin;
  }

  boolean isInRotation() {
    return !tags.inRotation().isEmpty();
  }

  void tick() {
    millis += STEP_MILLIS;
    step();
  }

  private void step() {
    if (isSuspected) {
      services.checkRequests().request(instance);
    }
    List<CheckTracker> due = services.checkLoop().start();
    if (!due.isEmpty()) {
      runs++;
      running = due;
      Response next = application.get();
      response = next.kind();
      responseAt = millis + next.millis();
    }
    if (responseAt == millis) {
      CheckResult result =
          response == 'P'
              ? CheckResult.of(HealthStatus.PASSING, "200")
              : new CheckResult(
                  HealthStatus.CRITICAL,
                  "500 dsn=secret",
                  "",
                  response == 'R' ? Cause.REFUSED : response == 'H' ? Cause.TIMEOUT : Cause.OTHER);
      running.forEach(check -> services.checkLoop().finish(check, result));
    }
    tags = services.next(tags);
    services.adopt(tags);
  }
}
