package io.github.serfhandler.benchmarks;

import io.github.serfhandler.client.EventFilter;
import io.github.serfhandler.client.EventStream;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.testkit.SerfNode;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * One minimal stream client per agent. Measures when a bare event reaches each node, which is the
 * lower limit for everything built on events. Confined to one thread.
 */
final class Arrivals implements AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private final List<SerfClient> clients = new ArrayList<>();
  private final List<EventStream> streams = new ArrayList<>();
  private final List<Reader> readers = new ArrayList<>();

  /** Opens a stream with this filter at each agent, and waits until all are open. */
  Arrivals(List<SerfNode> nodes, EventFilter filter) {
    for (SerfNode node : nodes) {
      SerfClient client = SerfClient.open(SerfClientOptions.builder().address(node.rpc()).build());
      clients.add(client);
      streams.add(client.stream(filter));
    }
  }

  /** Starts a new round, in which each client waits for an event that contains this text. */
  void expect(String text) {
    readers.clear();
    for (EventStream stream : streams) {
      Reader reader = new Reader(stream, text);
      reader.start();
      readers.add(reader);
    }
  }

  /**
   * Waits for the expected event on all nodes. Returns the arrival times in milliseconds after
   * {@code begin}.
   */
  double[] millis(long begin) throws IOException, InterruptedException {
    double[] millis = new double[readers.size()];
    for (int i = 0; i < millis.length; i++) {
      readers.get(i).join(TIMEOUT.toMillis());
      long at = readers.get(i).at;
      if (at == 0) {
        throw new IOException("an event did not arrive within a minute");
      }
      millis[i] = (at - begin) / 1e6;
    }
    return millis;
  }

  @Override
  public void close() {
    streams.forEach(EventStream::close);
    clients.forEach(SerfClient::close);
  }

  /** Reads events until one contains the text. */
  private static final class Reader extends Thread {
    private final EventStream stream;
    private final String text;
    volatile long at;

    Reader(EventStream stream, String text) {
      super("arrival");
      this.stream = stream;
      this.text = text;
      setDaemon(true);
    }

    @Override
    public void run() {
      long begin = System.nanoTime();
      while (System.nanoTime() - begin < TIMEOUT.toNanos()) {
        Optional<SerfEvent> event = stream.poll(Duration.ofSeconds(1));
        if (event.isPresent() && content(event.get()).contains(text)) {
          at = System.nanoTime();
          return;
        }
      }
    }

    private static String content(SerfEvent event) {
      return event instanceof UserEvent user
          ? user.name() + " " + user.payload().text()
          : event.toString();
    }
  }
}
