package io.github.serfhandler.handler;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.SerfInterruptedException;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.handler.HandlerCall.Outcome;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class HandlerCallTest {
  private static final QueryEvent QUERY = new QueryEvent(0, 0, 1, "load", Payload.EMPTY);

  private final StubNode node = new StubNode("web");

  /** The body of a test handler. */
  private interface Body {
    @Nullable Payload handle() throws Throwable;
  }

  private record Lambda(String name, Body body) implements Handler {
    @Override
    public boolean wants(SerfEvent event) {
      return event.equals(QUERY);
    }

    @Override
    public @Nullable Payload handle(SerfEvent event, LocalNode where) throws Exception {
      try {
        return body.handle();
      } catch (Exception | Error e) {
        throw e;
      } catch (Throwable e) {
        throw new IllegalStateException(e);
      }
    }
  }

  @AfterEach
  void clearsTheInterruptFlag() {
    assertThat(Thread.interrupted()).isFalse();
  }

  private HandlerCall call(Body body) {
    return HandlerCall.run(new Lambda("handler", body), QUERY, node);
  }

  @Test
  void returnsTheResponse() {
    HandlerCall result = call(() -> Payload.ofText("0.42"));
    assertThat(result.outcome()).isEqualTo(Outcome.HANDLED);
    assertThat(result.answer()).isEqualTo(Payload.ofText("0.42"));
    assertThat(result.failure()).isEmpty();
    assertThat(result.handler()).isEqualTo("handler");
    assertThat(result.duration()).isPositive();
  }

  @Test
  void reportsUnhandledEvents() {
    UserEvent other = new UserEvent(1, "other", Payload.EMPTY, false);
    assertThat(HandlerCall.run(new Lambda("handler", () -> null), other, node).outcome())
        .isEqualTo(Outcome.NOT_HANDLED);
  }

  static List<Throwable> anything() {
    return List.of(
        new IllegalStateException("bug"),
        new Exception("checked"),
        new HandlerException("reason"),
        new NoClassDefFoundError("org/example/Missing"),
        new StackOverflowError(),
        new OutOfMemoryError("Requested array size exceeds VM limit"),
        new AssertionError("not so"),
        new Error("of its own kind"));
  }

  @ParameterizedTest
  @MethodSource("anything")
  void convertsAnyExceptionToAResult(Throwable thrown) {
    HandlerCall result =
        call(() -> {
          throw thrown;
        });
    assertThat(result.outcome()).isEqualTo(Outcome.FAILED);
    assertThat(result.failure()).contains(thrown);
    assertThat(result.answer()).isEqualTo(Payload.EMPTY);
  }

  @Test
  void distinguishesAnInterruptFromAFailure() {
    Thread.currentThread().interrupt();
    HandlerCall result =
        call(() -> {
          new CountDownLatch(1).await();
          return null;
        });
    assertThat(result.outcome()).isEqualTo(Outcome.TIMED_OUT);
  }

  @Test
  void detectsAWrappedInterrupt() {
    assertThat(
            call(
                    () -> {
                      throw new SerfInterruptedException("interrupted", true, null);
                    })
                .outcome())
        .isEqualTo(Outcome.TIMED_OUT);
    HandlerCall wrapped =
        call(() -> {
          Thread.currentThread().interrupt();
          throw new IllegalStateException("wrapped");
        });
    assertThat(wrapped.outcome()).isEqualTo(Outcome.TIMED_OUT);
  }

  @Test
  void countsWorkFinishedDespiteAnInterrupt() {
    Thread.currentThread().interrupt();
    assertThat(call(() -> null).outcome()).isEqualTo(Outcome.HANDLED);
  }
}
