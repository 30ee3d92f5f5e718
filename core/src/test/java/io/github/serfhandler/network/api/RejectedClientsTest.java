package io.github.serfhandler.network.api;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.http.AccessPolicy.Rejection;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.RecordingLog;
import java.io.IOException;
import java.net.InetAddress;
import java.time.Clock;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class RejectedClientsTest {
  private final RecordingLog log = new RecordingLog();
  private final AtomicLong now = new AtomicLong();
  private final RejectedClients clients =
      new RejectedClients(new Scheduler(Clock.systemUTC(), now::get), log);

  private void reject(String client, String path, boolean isLostChange) throws IOException {
    clients.report(new Rejection(InetAddress.getByName(client), path, isLostChange, "no token"));
  }

  @Test
  void ignoresLoopbackAndTheLoginOfTheDashboard() throws IOException {
    reject("127.0.0.1", "/v1/catalog/nodes", false);
    reject("10.0.0.1", "/ui/data/state", false);
    assertThat(log.lines()).isEmpty();
  }

  @Test
  void reportsAClientAgainAfterFiveMinutes() throws IOException {
    reject("10.0.0.1", "/metrics", false);
    now.set(Duration.ofMinutes(5).toNanos() - 1);
    reject("10.0.0.1", "/metrics", false);
    assertThat(log.take()).hasSize(1);
    now.incrementAndGet();
    reject("10.0.0.1", "/metrics", false);
    assertThat(log.take()).hasSize(1);
  }

  @Test
  void scannersNeitherFloodTheLogNorHideALostHeartbeat() throws IOException {
    for (int i = 0; i < 100; i++) {
      reject("10.0.0." + i / 2, "/metrics", false);
    }
    assertThat(log.take()).hasSize(3).doesNotHaveDuplicates();
    reject("10.0.1.1", "/v1/agent/check/pass/a", true);
    assertThat(log.lines()).singleElement().asString().contains("10.0.1.1", "pass/a", "no token");
  }
}
