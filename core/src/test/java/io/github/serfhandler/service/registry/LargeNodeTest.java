package io.github.serfhandler.service.registry;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.check.CheckKind;
import io.github.serfhandler.service.check.CheckResult;
import io.github.serfhandler.service.check.CheckTracker;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.check.ServiceChecks;
import io.github.serfhandler.service.check.Services;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.tags.ServiceTags;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks the means by which a request avoids visiting all services. */
class LargeNodeTest {
  private static final long MILLI = Duration.ofMillis(1).toNanos();

  private final AtomicLong now = new AtomicLong();

  private static LocalService web(String id, int port, boolean configured) {
    return new LocalService(
        id, "shop", "web", port, null, List.of(id), Map.of(), List.of(), configured);
  }

  private int passesWithoutDelay(int services) {
    PassLimiter limiter = new PassLimiter(now::get);
    int passes = 0;
    for (; passes < 100 && limiter.remaining() == 0; passes++) {
      limiter.begin();
      now.addAndGet(10 * MILLI);
      limiter.end(services);
    }
    return passes;
  }

  @Test
  void limitsOnlyASeriesOfPassesOnALargeNode() {
    assertThat(passesWithoutDelay(1000)).isEqualTo(6);
    assertThat(passesWithoutDelay(PassLimiter.MIN_SERVICES - 1)).isEqualTo(100);
  }

  @Test
  void wakesTheMonitorOnceForABatchOfRequests() {
    // Each reading of the time advances it, so that a pass has a duration.
    LocalServices services =
        new LocalServices(new Scheduler(Clock.systemUTC(), () -> now.addAndGet(MILLI / 50)));
    AtomicInteger wakeups = new AtomicInteger();
    services.onChange(wakeups::incrementAndGet, () -> {});
    long wait = 0;
    int port = 0;
    while (port < PassLimiter.MIN_SERVICES + 50) {
      port++;
      services.registrar().register(web("web-" + port, port, false), Owner.TRUSTED);
      assertThat(services.checkLoop().start()).isEmpty();
      wait = services.checkLoop().remaining();
      if (wait < Duration.ofHours(1).toNanos()) {
        break;
      }
    }
    assertThat(port).isBetween(PassLimiter.MIN_SERVICES, PassLimiter.MIN_SERVICES + 49);

    wakeups.set(0);
    assertThat(services.registrar().deregister("web-1")).isTrue();
    assertThat(services.registrar().deregister("web-2")).isTrue();
    assertThat(wakeups).hasValue(0);
    now.addAndGet(wait);
    assertThat(services.checkLoop().start()).isEmpty();
    assertThat(wakeups).hasValue(1);
  }

  @Test
  @Tag("slow")
  void recordsAFailedCheckWhileOtherChangesArePostponed(@TempDir Path folder) {
    LocalServices services =
        new LocalServices(new Scheduler(Clock.systemUTC(), () -> now.addAndGet(MILLI)));
    services
        .registrar()
        .register(Services.web(9999, Services.check("c", CheckKind.TCP, "a:1")), Owner.TRUSTED);
    CheckTracker check = services.checkLoop().start().get(0);
    services.checkLoop().finish(check, CheckResult.of(HealthStatus.PASSING, ""));
    try (ServiceRecordFixture record = new ServiceRecordFixture(services, folder)) {
      assertThat(services.next(new ServiceTags(Map.of("products", "shop"))).all()).isNotEmpty();
      for (int port = 1; port < 300 && record.all().size() == services.size(); port++) {
        services.registrar().register(Services.web(port), Owner.TRUSTED);
        boolean unused = services.hasRecordChanged();
      }
      assertThat(record.all()).hasSizeLessThan(services.size());

      for (int i = 0; i < check.spec.fall(); i++) {
        services.checkLoop().finish(check, CheckResult.of(HealthStatus.CRITICAL, "refused"));
      }
      assertThat(services.hasRecordChanged()).isTrue();
      assertThat(record.all()).hasSize(services.size()).anyMatch(ServiceRegistration::down);
    }
  }

  @Test
  @Tag("slow")
  void combinesFailuresThatFollowEachOtherClosely(@TempDir Path folder) {
    LocalServices services =
        new LocalServices(new Scheduler(Clock.systemUTC(), () -> now.addAndGet(MILLI / 1000)));
    for (int port = 1; port <= PassLimiter.MIN_SERVICES; port++) {
      services
          .registrar()
          .register(
              Services.web(port, Services.check("c" + port, CheckKind.TCP, "a:1")), Owner.TRUSTED);
    }
    now.addAndGet(Duration.ofMinutes(1).toNanos());
    List<CheckTracker> checks = services.checkLoop().start();
    checks.forEach(
        check -> services.checkLoop().finish(check, CheckResult.of(HealthStatus.PASSING, "")));
    try (ServiceRecordFixture record = new ServiceRecordFixture(services, folder)) {
      assertThat(services.next(new ServiceTags(Map.of("products", "shop"))).all()).isNotEmpty();
      fail(services, checks.get(0));
      assertThat(services.record()).isZero();
      fail(services, checks.get(1));
      long pause = services.record();
      assertThat(record.all()).filteredOn(ServiceRegistration::down).hasSize(1);

      now.addAndGet(pause);

      assertThat(services.record()).isZero();
      assertThat(record.all()).filteredOn(ServiceRegistration::down).hasSize(2);
    }
  }

  private static void fail(LocalServices services, CheckTracker check) {
    for (int i = 0; i < check.spec.fall(); i++) {
      services.checkLoop().finish(check, CheckResult.of(HealthStatus.CRITICAL, "refused"));
    }
  }

  @Test
  @Tag("slow")
  void theIndexAgreesWithAFullScanAfterEachChange() {
    RegistrationIndex index = new RegistrationIndex();
    Random random = new Random(1);
    for (int i = 0; i < 300; i++) {
      String id = "web-" + random.nextInt(12);
      if (random.nextInt(3) == 0) {
        index.remove(id);
      } else {
        LocalService service = web(id, 1 + random.nextInt(4), random.nextInt(5) == 0);
        Owner owner = random.nextBoolean() ? Owner.TRUSTED : Owner.ANYBODY;
        index.put(
            new Registration(
                new RegistrationFile.Entry(service, owner),
                service,
                new ServiceChecks(Instant.EPOCH, null, /* isDamped= */ false)));
      }
      List<Registration> all = index.all();
      assertThat(index.recordBytes()).isEqualTo(RecordUsage.of(all, List.of()).bytes());
      assertThat(index.length()).isEqualTo(RegistrationIndex.length(all));
      assertThat(index.named("shop/web")).isEqualTo(all);
      assertThat(index.at("shop/web:1"))
          .isEqualTo(all.stream().filter(one -> one.service.port() == 1).toList());
    }
  }
}
