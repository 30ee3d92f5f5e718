package io.github.serfhandler.haproxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.render.ServiceName;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Polls 500 simulated backends with three servers and eight spares each, on a manual clock. */
class RequestSamplerTest {
  private static final int BACKENDS = 500;
  private static final int FAULTY = 300;
  private static final String HEADER =
      "# pxname,svname,iid,addr,status,uweight,scur,stot,hrsp_2xx,hrsp_5xx,mode\n";

  private final Set<Integer> read = ConcurrentHashMap.newKeySet();
  private ScriptedSocket socket;
  private RequestSampler sampler;
  private long now;

  // The counts of each server.
  private int requests;
  private int streams;

  // The part of those requests that one server has not served.
  private int errors;
  private int hanging;

  @BeforeEach
  void start(@TempDir Path dir) throws IOException {
    Path path = dir.resolve("s");
    socket = new ScriptedSocket(path, this::respond);
    sampler =
        new RequestSampler(
            HaproxySettings.builder().socket(path).build(),
            new RuntimeSocket(path, Duration.ofMinutes(1)),
            () -> now);
    Snapshot snapshot =
        HaproxySnapshots.of(
            HaproxySnapshots.alive("n1", "127.0.0.1", "svc=shop/web:1,shop/web:2,shop/web:3"));
    List<Instance> instances = snapshot.view().instances("shop", "web");
    List<Backend> unused =
        sampler.withWeights(
            IntStream.range(0, BACKENDS)
                .mapToObj(id -> Backend.of(name(id), instances, snapshot))
                .toList(),
            /* isMassLoss= */ false);
  }

  @AfterEach
  void stop() throws IOException {
    socket.close();
  }

  private static ServiceName name(int id) {
    return new ServiceName("shop", "s" + id);
  }

  private String respond(String line) {
    StringBuilder out = new StringBuilder(HEADER);
    for (String command : line.split(";", -1)) {
      if (command.equals("show stat -1 2 -1")) {
        IntStream.range(0, BACKENDS).forEach(id -> out.append(row(id, 0, 3)));
      } else if (command.startsWith("show stat")) {
        int id = Integer.parseInt(command.split(" ", -1)[2]);
        read.add(id);
        IntStream.rangeClosed(1, 11).forEach(port -> out.append(row(id, port, port <= 3 ? 1 : 0)));
      }
    }
    return out.toString();
  }

  private String row(int id, int port, int servers) {
    int faulty = id == FAULTY && port <= 1 ? 1 : 0;
    return "%s,%d,%d,127.0.0.1:%d,UP,1,%d,%d,%d,%d,http\n"
        .formatted(
            name(id).joined(),
            port,
            id,
            port,
            servers * streams + faulty * hanging,
            servers * requests,
            servers * requests - faulty * (errors + hanging),
            faulty * errors);
  }

  /** Returns the backends whose servers some polls read. */
  private Set<Integer> poll(int times, int newRequests) throws Exception {
    read.clear();
    for (int i = 0; i < times; i++) {
      requests += newRequests;
      now += sampler.poll(/* isEjecting= */ true).again().toNanos();
    }
    return new HashSet<>(read);
  }

  private List<Instance> ejected() {
    return sampler.traffic().stream().flatMap(one -> one.ejected().stream()).toList();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Tag("slow")
  void ejectsWithinFivePollsWhileAllBackendsAreBusy(boolean hangs) throws Exception {
    assertThat(poll(8, 10)).hasSize(BACKENDS);
    assertThat(ejected()).isEmpty();
    long begin = now;
    for (int i = 0; i < 5; i++) {
      errors += hangs ? 0 : 10;
      hanging += hangs ? 10 : 0;
      assertThat(poll(1, 10)).contains(FAULTY).hasSizeLessThan(BACKENDS / 3);
    }
    assertThat(ejected()).map(Instance::port).containsExactly(1);
    assertThat(Duration.ofNanos(now - begin).toSeconds()).as("simulated seconds").isEqualTo(5);
  }

  @Test
  void readsEveryBackendAfterABurstAndThenIgnoresIdleStreams() throws Exception {
    streams = 1;
    requests = 1;
    assertThat(poll(4, 0)).hasSize(BACKENDS);
    assertThat(poll(1, 0)).isEmpty();
  }

  @Test
  void keepsReadingABackendWhoseRequestWaits() throws Exception {
    hanging = 1;
    requests = 1;
    assertThat(poll(5, 0)).hasSize(BACKENDS);
    assertThat(poll(1, 0)).containsExactly(FAULTY);
  }
}
