package io.github.serfhandler.source.etcd;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Flow;
import org.junit.jupiter.api.Test;

class LineStreamTest {
  private final LineStream lines = new LineStream(LineStream.MAX_WAITING);
  private long requests;
  private boolean isCancelled;

  private void subscribe() {
    lines.onSubscribe(
        new Flow.Subscription() {
          @Override
          public void request(long count) {
            requests += count;
          }

          @Override
          public void cancel() {
            isCancelled = true;
          }
        });
  }

  private void receive(String text) {
    lines.onNext(List.of(ByteBuffer.wrap(text.getBytes(UTF_8))));
  }

  private String next() throws IOException, InterruptedException {
    return lines.next(Duration.ZERO).map(line -> new String(line, UTF_8)).orElse("");
  }

  @Test
  void returnsAllLinesBeforeTheEnd() throws Exception {
    subscribe();
    receive("on");
    assertThat(next()).isEmpty();
    receive("e\n\ntwo");
    lines.onComplete();
    assertThat(next()).isEqualTo("one");
    assertThat(lines.isReady()).isTrue();
    assertThat(next()).isEqualTo("two");
    assertThat(lines.isReady()).isFalse();
    assertThatThrownBy(this::next).isInstanceOf(EOFException.class);
    assertThatThrownBy(this::next).isInstanceOf(EOFException.class);
  }

  @Test
  void requestsNoDataWhileTheBufferIsFull() throws Exception {
    subscribe();
    receive("x".repeat(LineStream.MAX_WAITING) + "\nlast\n");
    assertThat(requests).isEqualTo(1);
    assertThat(next()).hasSize(LineStream.MAX_WAITING);
    assertThat(next()).isEqualTo("last");
    assertThat(requests).isEqualTo(2);
  }

  @Test
  void cancelsASubscriptionThatArrivesAfterClosing() {
    lines.close();
    subscribe();
    assertThat(isCancelled).isTrue();
    assertThat(requests).isZero();
  }
}
