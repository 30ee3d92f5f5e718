package io.github.serfhandler.cluster;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SerfClient;
import java.util.List;
import java.util.Map;
import java.util.function.BiPredicate;

/**
 * The requests with which a command reads the state of the cluster, either from the Serf agent or
 * through the daemon. Thread-safe. Each request may throw a {@link
 * io.github.serfhandler.client.SerfException}.
 */
public interface SerfReader extends AutoCloseable {
  /** Returns the name of the local node. */
  String agentName();

  /** Returns all members; see {@link SerfClient#members()}. */
  List<Member> members();

  /**
   * Sends a query and returns the responses that the filter keeps, by node; see {@link
   * SerfClient#query(QueryRequest, BiPredicate)}.
   */
  Map<String, Payload> query(QueryRequest request, BiPredicate<String, Payload> filter);

  @Override
  void close();

  /** Returns a reader that uses a client. Closing the reader closes the client. */
  static SerfReader of(SerfClient client) {
    return new SerfReader() {
      @Override
      public String agentName() {
        return client.stats().agentName();
      }

      @Override
      public List<Member> members() {
        return client.members();
      }

      @Override
      public Map<String, Payload> query(QueryRequest request, BiPredicate<String, Payload> filter) {
        return client.query(request, filter).answers();
      }

      @Override
      public void close() {
        client.close();
      }
    };
  }
}
