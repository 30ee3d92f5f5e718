package io.github.serfhandler.network.api;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.http.LongPolls;
import io.github.serfhandler.http.Sender;
import io.github.serfhandler.http.ServerRequest;
import io.github.serfhandler.network.api.IndexedData.IndexedPart;
import java.net.InetAddress;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class IndexedDataTest {
  private static final Duration LONG = Duration.ofMinutes(10);

  private final LongPolls waiting = new LongPolls(2);
  private final IndexedData<String> data = new IndexedData<>("", 1000, Runnable::run);

  private CompletableFuture<IndexedPart<String>> await(String part) {
    return await(part, data.read(part).index(), LONG);
  }

  private CompletableFuture<IndexedPart<String>> await(String part, long index, Duration max) {
    return data.await(part, new BlockingQuery(index, max, request()));
  }

  private ServerRequest request() {
    return new ServerRequest(
        "/",
        Map.of(),
        new byte[0],
        InetAddress.getLoopbackAddress(),
        Sender.UNKNOWN,
        waiting,
        name -> null);
  }

  @Test
  void increasesTheIndexOfChangedParts() {
    data.update("a", Map.of("web", 1, "db", 1));
    data.update("b", Map.of("web", 2, "db", 1));
    assertThat(data.read("db").index()).isEqualTo(1001);
    assertThat(data.read("web")).isEqualTo(new IndexedPart<>("b", 1002));
    data.update("c", Map.of("web", 2, "db", 1));
    assertThat(data.read("web")).isEqualTo(new IndexedPart<>("c", 1002));
  }

  @Test
  void increasesTheIndexWhenAPartDisappearsAndReturns() {
    long missing = data.read("web").index();
    data.update("a", Map.of("web", 1));
    long first = data.read("web").index();
    data.update("b", Map.of());
    long gone = data.read("web").index();
    data.update("c", Map.of("web", 1));
    assertThat(missing).isEqualTo(1000).isLessThan(first);
    assertThat(gone).isGreaterThan(first).isLessThan(data.read("web").index());
  }

  @Test
  void wakesOnlyRequestsThatWaitForTheChange() {
    data.update("a", Map.of("web", 1));
    CompletableFuture<IndexedPart<String>> web = await("web");
    CompletableFuture<IndexedPart<String>> other = await("other");
    data.update("b", Map.of("web", 1, "db", 1));
    assertThat(waiting.size()).isEqualTo(2);
    data.update("c", Map.of("web", 1, "db", 1, "other", 1));
    assertThat(other).isCompletedWithValue(new IndexedPart<>("c", 1003));
    data.update("d", Map.of());
    assertThat(web).isCompletedWithValue(new IndexedPart<>("d", 1004));
    assertThat(waiting.size()).isZero();
  }

  @Test
  void respondsAtOnceOrAfterTheTimeout() {
    data.update("a", Map.of("web", 1));
    assertThat(await("web", 0, LONG)).isCompletedWithValue(new IndexedPart<>("a", 1001));
    assertThat(await("web", 1000, LONG)).isCompletedWithValue(new IndexedPart<>("a", 1001));
    assertThat(await("web", 5000, LONG)).isNotDone();
    assertThat(await("web", 5000, Duration.ofMillis(1)).join().index()).isEqualTo(1001);
  }

  /** The clock was ahead when the previous process started, and has since been corrected. */
  @Test
  void respondsSoonWhenTheIndexIsFromAnotherProcess() {
    IndexedData<String> before = new IndexedData<>("old", 9_000_000, Runnable::run);
    before.update("old", Map.of("web", 1));
    data.update("new", Map.of("web", 2));
    long known = before.read("web").index();
    assertThat(data.known(known)).isZero();
    assertThat(await("web", known, LONG).orTimeout(1, TimeUnit.MINUTES).join())
        .isEqualTo(new IndexedPart<>("new", 1001));
    assertThat(data.known(1001)).isEqualTo(1001);
  }

  @Test
  void endsTheOldestWaitWhenTooManyWait() {
    CompletableFuture<IndexedPart<String>> first = await("a");
    CompletableFuture<IndexedPart<String>> second = await("b");
    CompletableFuture<IndexedPart<String>> third = await("c");
    assertThat(first).isCompletedWithValue(new IndexedPart<>("", 1000));
    assertThat(second).isNotDone();
    data.close();
    assertThat(second).isDone();
    assertThat(third).isDone();
  }
}
