package io.github.serfhandler.source.watch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Fixtures;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateValidator;
import io.github.serfhandler.config.publish.Broadcaster;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.source.DeletePolicy;
import io.github.serfhandler.source.InMemorySource;
import io.github.serfhandler.testing.RecordingLog;
import java.nio.file.Path;
import java.time.Clock;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SourcesTest {
  private static final Broadcaster NOBODY =
      new Broadcaster() {
        @Override
        public void requireSendable(Update update) {}

        @Override
        public void send(Key key) {}
      };

  /**
   * The nodes of a new product may join later, and a repository may contain directories for other
   * programs.
   */
  @Test
  @Tag("slow")
  void aProductThatNobodyHasIsAProblemOnlyIfItsNameIsNearlyKnown(@TempDir Path confDir) {
    InMemorySource store = new InMemorySource();
    store.put("shop/db", "{}");
    store.put("shpo/db", "{}");
    store.put("charts/values", "{}");
    RecordingLog log = new RecordingLog();
    Clock clock = Clock.systemUTC();
    FileStore files = new FileStore(clock, log.lines()::add);
    LocalStore config = new LocalStore(confDir, files, clock, 1, log.lines()::add);
    Sources.PublishSettings settings =
        new Sources.PublishSettings(DeletePolicy.OFF, Optional.empty(), Optional.empty());
    try (Sources sources =
        new Sources(
            Scheduler.SYSTEM,
            Map.of("memory", store),
            settings,
            new LocalReplica(config, Trust.EVERYONE, UpdateValidator.ACCEPT_ALL),
            NOBODY,
            files,
            confDir,
            log)) {
      Catalog shop =
          Catalog.of(List.of(Fixtures.member("n1", MemberStatus.ALIVE, "products=shop")));
      sources.passed(
          new PassResult(
              new Snapshot("n1", shop, View.EMPTY, Map.of()),
              List.of(),
              List.of(),
              List.of(),
              List.of(),
              Optional.empty()));
      // The products are stored one after the other, so they may be reported at different times.
      await()
          .untilAsserted(() ->
              assertThat(log.lines())
                  .anyMatch(
                      line -> line.contains("the product charts, so no node has its keys; check"))
                  .anyMatch(
                      line -> line.contains("the product shpo, so no node has its keys; did you")));
      await().until(() -> !sources.problems().isEmpty());
      assertThat(sources.problems())
          .extracting(Problem::code, Problem::text)
          .containsExactly(
              tuple(ProblemCode.PRODUCT_WITHOUT_NODES, "no node has the keys of shpo"));
    }
  }
}
