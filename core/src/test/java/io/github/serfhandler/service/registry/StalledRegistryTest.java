package io.github.serfhandler.service.registry;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.check.Services;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.tags.ServiceTags;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Blocks the disk of a registry: a write begins with a look at the clock of its store. */
@Timeout(120)
class StalledRegistryTest {
  private static final Duration LONG = Duration.ofMinutes(5);

  private final CountDownLatch stalled = new CountDownLatch(1);
  private final CompletableFuture<Boolean> disk = new CompletableFuture<>();
  private final LocalServices services = new LocalServices(Scheduler.SYSTEM);
  private volatile boolean isStalling;
  @TempDir Path folder;

  private final class BlockingClock extends Clock {
    @Override
    public Instant instant() {
      if (isStalling) {
        stalled.countDown();
        assertThat(disk.join()).isTrue();
      }
      return Instant.now();
    }

    @Override
    public ZoneId getZone() {
      return ZoneOffset.UTC;
    }

    @Override
    public Clock withZone(ZoneId zone) {
      return this;
    }
  }

  @BeforeEach
  void stall() throws InterruptedException {
    services.open(new FileStore(new BlockingClock(), notice -> {}), folder);
    services.startMonitoring(() -> {}, () -> {});
    services.saveInBackground();
    isStalling = true;
    services
        .registrar()
        .register(Services.web(80, Services.ttl("ttl", LONG, Duration.ZERO)), Owner.TRUSTED);
    stalled.await();
  }

  @AfterEach
  void close() {
    disk.complete(true);
    services.close();
  }

  private List<ServiceState> saved() {
    LocalServices next = new LocalServices(Scheduler.SYSTEM);
    next.open(new FileStore(Clock.systemUTC(), notice -> {}), folder);
    return next.services();
  }

  @Test
  void appliesARegistrationAtOnceAndAcknowledgesItWhenItIsSaved() {
    CompletableFuture<String> saving =
        services.saving(() -> services.registrar().register(Services.web(81), Owner.TRUSTED), LONG);
    assertThat(services.services()).hasSize(2);
    assertThat(saving).isNotDone();
    disk.complete(true);
    assertThat(saving.join()).isEmpty();
    assertThat(saved()).hasSize(2);
  }

  @Test
  void appliesReportsAndDeregistrations() {
    Runnable report =
        () -> services.registrar().report("ttl", HealthStatus.PASSING, "", Owner.TRUSTED);
    assertThat(services.saving(report, Duration.ZERO).join()).isEqualTo(LocalServices.STALLED);
    assertThat(services.services().get(0).status()).isEqualTo(HealthStatus.PASSING);
    assertThat(services.registrar().deregister("web-80")).isTrue();
    assertThat(services.services()).isEmpty();
  }

  @Test
  @Tag("slow")
  void drainsAndUpdatesTheTagsAndSavesThatLater() {
    DrainRequest request =
        new DrainRequest(
            null, /* inUse= */ false, "", /* keepsReason= */ false, /* mustExist= */ false);
    assertThat(services.drainer().apply(request).unsaved()).isEqualTo(LocalServices.STALLED);
    assertThat(services.next(new ServiceTags(Map.of("products", "shop"))).all())
        .containsEntry("down", "shop/web:80");
    disk.complete(true);
    await().untilAsserted(() -> assertThat(saved()).singleElement().matches(ServiceState::drained));
  }
}
