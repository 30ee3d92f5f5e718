package io.github.serfhandler.handler.dispatch;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.publish.ConfigEvent;
import io.github.serfhandler.config.publish.ConfigMessage;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.handler.LocalNode;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Scheduler;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;

/**
 * Responds to the queries of a rolling update while the configuration handler is busy with another
 * key. For example, a rule's program may validate one key for minutes, during which a staged
 * version of another key must still roll back. Messages about the same key keep their order.
 * Thread-safe.
 */
final class RolloutBypass implements AutoCloseable {
  private final ExecutorService executor;
  private final LocalReplica replica;
  private final LocalNode node;

  RolloutBypass(Scheduler scheduler, LocalReplica replica, LocalNode node) {
    this.executor = scheduler.executor(Activity.ROLLOUT_BYPASS, /* maxTasks= */ 1);
    this.replica = replica;
    this.node = node;
  }

  /**
   * Starts to handle a query, and returns false if it must not or cannot pass the handlers.
   *
   * @param running the events that the handlers are processing
   */
  boolean offer(QueryEvent query, List<SerfEvent> running, Consumer<Payload> responder) {
    Optional<Key> key = keyOf(query);
    if (!query.name().equals(ConfigEvent.BATCH.wireName())
        || key.filter(this::isReceived).isEmpty()
        || running.stream().map(RolloutBypass::keyOf).anyMatch(key::equals)) {
      return false;
    }
    try {
      executor.execute(() -> respond(query, responder));
      return true;
    } catch (RejectedExecutionException e) {
      return false;
    }
  }

  private boolean isReceived(Key key) {
    return node.subscription().products().contains(key.product()) || replica.keeps(key.product());
  }

  private void respond(QueryEvent query, Consumer<Payload> responder) {
    try {
      byte[] response = replica.answerBatch(query.payload().bytes(), node.self().name());
      if (response.length > 0) {
        responder.accept(Payload.of(response));
      }
    } catch (RejectedException | StoreException e) {
      // The query is repeated, and the handler reports the error when it is free again.
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private static Optional<Key> keyOf(SerfEvent event) {
    Payload payload =
        event instanceof QueryEvent query
            ? query.payload()
            : event instanceof UserEvent user ? user.payload() : Payload.EMPTY;
    try {
      return Optional.of(ConfigMessage.parse(payload.bytes()).key());
    } catch (RejectedException e) {
      return Optional.empty(); // The event is about something else.
    }
  }

  @Override
  public void close() {
    var unused = executor.shutdownNow();
  }
}
