package io.github.serfhandler.handler.dispatch;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberEvent;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.handler.HandlerException;
import io.github.serfhandler.handler.SerfHandler;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/** A handler that records its calls and does what the events request. Thread-safe. */
final class RecordingHandler extends SerfHandler {
  private static final long TIMEOUT_SECONDS = 30;
  private static final String NOTHING = "nothing came to ";

  private final String name;
  private final BlockingQueue<String> notes = new LinkedBlockingQueue<>();
  private final AtomicInteger inside = new AtomicInteger();

  /** Releases calls that are blocked in the {@code hold} and {@code stuck} events. */
  final CountDownLatch release = new CountDownLatch(1);

  /** One permit for each call that has reached {@code hold} or {@code stuck}. */
  final Semaphore held = new Semaphore(0);

  volatile long nanosOfLast;

  /** The timeout of new calls; empty for the default. */
  volatile Optional<Duration> timeout = Optional.empty();

  RecordingHandler(String name) {
    this.name = name;
    onEvent("note", event -> note("note " + event.payload().text()));
    onEvent(
        "hold",
        event -> {
          held.release();
          release.await();
          note("held " + event.payload().text());
        });
    onEvent(
        "stuck",
        event -> {
          held.release();
          while (release.getCount() > 0) {
            try {
              release.await();
            } catch (InterruptedException e) {
              note("interrupted");
            }
          }
          note("free");
        });
    onEvent(
        "throw",
        event -> {
          throw new IllegalStateException("a bug");
        });
    onEvent(
        "fail",
        event -> {
          throw new HandlerException("no such host");
        });
    onEvent(
        "error",
        event -> {
          throw new OutOfMemoryError("as if");
        });
    onQuery("echo", query -> query.payload());
    onQuery(
        "hold",
        query -> {
          held.release();
          release.await();
          return query.payload();
        });
    onQuery("name", query -> Payload.ofText(name));
    onQuery("none", query -> null);
    onQuery("long", query -> Payload.ofText("x".repeat(64 * 1024)));
    onQuery(
        "throw",
        query -> {
          throw new IllegalStateException("a bug");
        });
  }

  private void note(String text) {
    if (inside.incrementAndGet() != 1) {
      notes.add("two at once");
    }
    nanosOfLast = System.nanoTime();
    notes.add(text);
    inside.decrementAndGet();
  }

  private void note(MemberEvent event) {
    List<String> names = event.members().stream().map(Member::name).toList();
    note(event.type().word().substring("member-".length()) + " " + String.join(",", names));
  }

  @Override
  public String name() {
    return name;
  }

  @Override
  public Optional<Duration> timeout() {
    return timeout;
  }

  @Override
  public void memberJoin(MemberEvent event) {
    note(event);
  }

  @Override
  public void memberLeave(MemberEvent event) {
    note(event);
  }

  @Override
  public void memberFailed(MemberEvent event) {
    note(event);
  }

  @Override
  public void memberUpdate(MemberEvent event) {
    note(event);
  }

  @Override
  public void memberReap(MemberEvent event) {
    note(event);
  }

  /** Waits for the next note and returns it. */
  String next() throws InterruptedException {
    String note = notes.poll(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    return note == null ? NOTHING + name : note;
  }

  /** Waits for the given note and discards the notes before it. */
  void await(String note) throws InterruptedException {
    String next = next();
    while (!next.equals(note)) {
      assertThat(next).doesNotStartWith(NOTHING);
      next = next();
    }
  }

  /** Returns the notes that were not read yet. */
  List<String> rest() {
    return List.copyOf(notes);
  }

  /** Waits until a call has reached {@code hold} or {@code stuck}. */
  void awaitHeld() throws InterruptedException {
    if (!held.tryAcquire(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
      throw new AssertionError(name + " is not held");
    }
  }
}
