package io.github.serfhandler.app.etcd;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.WRITE;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryOutcome;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.cluster.ClusterQuery;
import io.github.serfhandler.files.Directories;
import java.io.IOException;
import java.net.URLEncoder;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;

/**
 * Sends the queries of concurrent {@code etcd} commands no faster than the nodes respond.
 * Immutable.
 *
 * <p>Serf runs one event handler at a time, so a hundred simultaneous queries would time out, and
 * repeating them as {@link ClusterQuery} does would lengthen the queue. Instead, a query waits for
 * one of a few file locks, has a long timeout, and is repeated only for nodes whose Serf agent has
 * not acknowledged it. A node that stays silent, such as one that only runs cron, is remembered, so
 * that it does not delay every change.
 *
 * @param folder holds the locks and the markers of silent nodes for one product
 * @param errors receives failures to use the folder, which do not prevent a query
 */
record PacedQueries(SerfClient client, Path folder, Consumer<IOException> errors) {
  private static final int MAX_CONCURRENT = 4;
  private static final long LOCK_TIMEOUT_MILLIS = 120_000;
  private static final long LOCK_POLL_MILLIS = 200;
  private static final int ATTEMPTS = 2;
  private static final Duration TIMEOUT = Duration.ofSeconds(15);
  private static final long MAX_EXTRA_SECONDS = 60;
  private static final Duration SILENCE_EXPIRY = Duration.ofHours(1);

  /** Returns the responses by node, without those of busy nodes. */
  Map<String, Payload> send(QueryRequest.Builder query, Collection<String> expected) {
    Map<String, Payload> responses = null;
    try (FileChannel locks = open(folder.resolve(".queries"))) {
      awaitLock(locks, MAX_CONCURRENT);
      // Other commands may have found silent nodes in the meantime.
      Collection<String> awaited = expected.stream().filter(this::mayRespond).toList();
      responses = query(query, awaited);
      for (String node : awaited) {
        if (!responses.containsKey(node)) {
          Files.deleteIfExists(marker(node));
          open(marker(node)).close();
        }
      }
    } catch (IOException e) {
      errors.accept(e);
      responses = responses == null ? query(query, expected) : responses;
    }
    responses.values().removeIf(ClusterQuery::isBusy);
    return responses;
  }

  /**
   * Locks one of the first bytes of a file. Returns without a lock after two minutes, so that a
   * stopped command cannot block the others. It polls slowly, because hundreds may be waiting.
   */
  static void awaitLock(FileChannel file, int bytes) throws IOException {
    for (long waited = 0; waited < LOCK_TIMEOUT_MILLIS; waited += LOCK_POLL_MILLIS) {
      for (int position = 0; position < bytes; position++) {
        if (file.tryLock(position, 1, /* shared= */ false) != null) {
          return;
        }
      }
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(LOCK_POLL_MILLIS));
    }
  }

  private Map<String, Payload> query(QueryRequest.Builder query, Collection<String> nodes) {
    Map<String, Payload> responses = new TreeMap<>();
    List<String> unreached = new ArrayList<>(nodes);
    for (int i = 0; i < ATTEMPTS && !unreached.isEmpty(); i++) {
      if (i > 0 && QueryRequest.hasRoom(query.build().payload(), unreached)) {
        query.filterNodes(unreached);
      }
      QueryOutcome result =
          client.query(query.expect(unreached).timeout(timeout()).requestAck(true).build());
      responses.putAll(result.answers());
      unreached.removeIf(node -> responses.containsKey(node) || result.acks().contains(node));
    }
    return responses;
  }

  /** Returns a timeout that grows while many starting commands slow a node on this machine down. */
  private static Duration timeout() {
    try {
      // See proc(5): three averages, then RUNNABLE/ALL threads.
      String runnable = Files.readString(Path.of("/proc/loadavg")).split("[ /]", -1)[3];
      return TIMEOUT.plusSeconds(Math.min(MAX_EXTRA_SECONDS, Long.parseLong(runnable)));
    } catch (IOException e) {
      return TIMEOUT;
    }
  }

  /** Returns false if a node has recently ignored a query. */
  boolean mayRespond(String node) {
    long age = System.currentTimeMillis() - marker(node).toFile().lastModified();
    return Math.abs(age) > SILENCE_EXPIRY.toMillis();
  }

  /** Forgets the silence of a node that has responded to some other query. */
  void responded(String node) {
    boolean unused = marker(node).toFile().delete();
  }

  private Path marker(String node) {
    return folder.resolve(".silent-" + URLEncoder.encode(node, UTF_8));
  }

  private static FileChannel open(Path file) throws IOException {
    return Directories.open(file, "rw-------", Set.of(WRITE));
  }
}
