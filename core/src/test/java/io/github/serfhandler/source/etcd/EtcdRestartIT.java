package io.github.serfhandler.source.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.source.SourceException;
import io.github.serfhandler.testkit.EtcdNode;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests an etcd that stops, hangs and restarts. */
@Timeout(600)
class EtcdRestartIT {
  @TempDir Path folder;

  @Test
  void missesNoChangeWhenEtcdRestartsOrHangs() {
    try (EtcdNode etcd = EtcdNode.start(folder);
        EtcdWatchFixture run =
            new EtcdWatchFixture(EtcdWatchFixture.settings(etcd.endpoint())).awaitListings(1)) {
      etcd.put("/app/main", "{\"n\":1}");
      etcd.put("/app/other", "{\"n\":1}");
      EtcdWatchFixture.await(() -> run.values().size() == 2);

      etcd.kill();
      EtcdWatchFixture.await(() -> !run.failures.isEmpty());
      etcd.restart();
      etcd.put("/app/main", "{\"n\":2}");
      etcd.delete("/app/other");
      run.awaitValue("{\"n\":2}");
      EtcdWatchFixture.await(() -> run.values().size() == 1);
      assertThat(run.failures)
          .noneMatch(line -> line.contains("chunked"))
          .noneMatch(line ->
              line.contains("watching") && line.contains("check that this is etcd's client port"));

      // Make the server hang.
      int failures = run.failures.size();
      etcd.pause();
      EtcdWatchFixture.await(() -> run.failures.size() > failures);
      assertThat(run.failures.get(failures)).contains("timed out; check that etcd is reachable");
      etcd.resume();
      etcd.put("/app/main", "{\"n\":3}");
      run.awaitValue("{\"n\":3}");

      etcd.rebuild();
      etcd.put("/app/new", "{\"n\":4}");
      run.awaitValue("{\"n\":4}");
      assertThat(run.values()).hasSize(1);
    }
  }

  @Test
  @SuppressWarnings("try")
  void needsANewListingAfterACompaction() throws Exception {
    try (EtcdNode etcd = EtcdNode.start(folder);
        EtcdSource source = EtcdWatchFixture.source(EtcdWatchFixture.settings(etcd.endpoint()))) {
      var listing = source.list(entries -> {});
      etcd.put("/app/main", "{\"n\":1}");
      etcd.put("/app/main", "{\"n\":2}");
      etcd.compact();
      // The return of this call means that a new listing is needed.
      source.watch(listing, entries -> assertThat(entries).isEmpty());
      source.close();
      assertThatThrownBy(() -> source.read(new Key("app", "main")))
          .isInstanceOf(SourceException.class);
    }
  }
}
