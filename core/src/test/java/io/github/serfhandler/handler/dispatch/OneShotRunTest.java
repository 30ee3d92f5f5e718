package io.github.serfhandler.handler.dispatch;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.client.MemberEvent;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.handler.Handler;
import io.github.serfhandler.handler.HandlerCall;
import io.github.serfhandler.handler.HandlerCall.Outcome;
import io.github.serfhandler.handler.LocalNode;
import io.github.serfhandler.handler.ScriptHandler;
import io.github.serfhandler.handler.ScriptSpec;
import io.github.serfhandler.handler.SerfHandlerProxy;
import io.github.serfhandler.handler.StubNode;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(600)
class OneShotRunTest {
  private static final Duration LONG = Duration.ofMinutes(1);
  private static final Duration SHORT = Duration.ofMillis(20);
  private static final QueryEvent QUERY = new QueryEvent(0, 0, 1, "load", Payload.EMPTY);
  private static final UserEvent USER = new UserEvent(1, "deploy", Payload.EMPTY, false);
  private static final MemberEvent JOIN = new MemberEvent(MemberEvent.Type.JOIN, List.of());

  private final StubNode node = new StubNode("web");
  private final SerfHandlerProxy proxy = new SerfHandlerProxy();
  private final AtomicBoolean released = new AtomicBoolean();
  private int limit = 1024;

  /** The body of a test handler. */
  private interface Body {
    @Nullable Payload handle() throws Exception;
  }

  /** Marks a handler that does not want the event. */
  private static final Body OTHER = () -> null;

  private record Lambda(String name, Body body, Optional<Duration> timeout) implements Handler {
    Lambda(String name, Body body) {
      this(name, body, Optional.empty());
    }

    @Override
    public boolean wants(SerfEvent event) {
      return body != OTHER;
    }

    @Override
    public @Nullable Payload handle(SerfEvent event, LocalNode where) throws Exception {
      return body.handle();
    }
  }

  @AfterEach
  void release() {
    released.set(true);
  }

  private void register(String name, Body body) {
    proxy.register("web", new Lambda(name, body));
  }

  private static Payload fail() {
    throw new IllegalStateException("bug");
  }

  private static @Nullable Payload hang() throws InterruptedException {
    new CountDownLatch(1).await();
    return null;
  }

  /** Blocks until {@code released} is set, ignoring interrupts. */
  private @Nullable Payload hold() {
    while (!released.get()) {
      LockSupport.parkNanos(1_000_000);
    }
    return null;
  }

  private static Body answers(String text) {
    return () -> Payload.ofText(text);
  }

  private OneShotRun.Report run(SerfEvent event, Duration timeout, Duration grace)
      throws InterruptedException {
    return OneShotRun.run(proxy, event, node, timeout, grace, limit);
  }

  private OneShotRun.Report run(SerfEvent event) throws InterruptedException {
    return run(event, LONG, LONG);
  }

  private static List<Outcome> outcomes(OneShotRun.Report report) {
    return report.calls().stream().map(HandlerCall::outcome).toList();
  }

  @Test
  void runsEachHandlerEvenIfOthersFail() throws Exception {
    register("broken", OneShotRunTest::fail);
    register("other", OTHER);
    register("good", () -> null);
    OneShotRun.Report report = run(USER);
    assertThat(outcomes(report))
        .containsExactly(Outcome.FAILED, Outcome.NOT_HANDLED, Outcome.HANDLED);
    assertThat(report.shouldExitWithFailure()).isTrue();
    assertThat(report.level()).isEqualTo(Level.WARNING);
    assertThat(report.summary())
        .matches(
            "user event deploy: broken failed after \\d+ ms: IllegalStateException: bug; good"
                + " handled in \\d+ ms");
  }

  @Test
  void interruptsAHandlerAfterItsTimeout() throws Exception {
    register("slow", OneShotRunTest::hang);
    register("good", () -> null);
    OneShotRun.Report report = run(USER, SHORT, LONG);
    assertThat(outcomes(report)).containsExactly(Outcome.TIMED_OUT, Outcome.HANDLED);
    assertThat(report.shouldExitWithFailure()).isTrue();
    assertThat(report.summary()).contains("slow timed out after ");
  }

  @Test
  void doesNotWaitForAHandlerThatIgnoresTheInterrupt() throws Exception {
    // The short timeout applies only to this handler, because on a slow machine the other one could
    // time out too.
    proxy.register("web", new Lambda("stubborn", this::hold, Optional.of(SHORT)));
    register("good", () -> null);
    OneShotRun.Report report = run(USER, LONG, SHORT);
    assertThat(outcomes(report)).containsExactly(Outcome.TIMED_OUT, Outcome.HANDLED);
    assertThat(report.summary()).contains("stubborn timed out after ", "is still running");
  }

  @Test
  void returnsTheFirstResponseAndRunsAllHandlers() throws Exception {
    register("silent", () -> null);
    register("empty", answers(""));
    register("first", answers("1"));
    register("second", answers("2"));
    OneShotRun.Report report = run(QUERY);
    assertThat(report.answer()).isEqualTo(Payload.ofText("1"));
    assertThat(report.calls()).hasSize(4);
    assertThat(report.summary()).startsWith("query load: silent handled").endsWith("1 bytes");
  }

  @Test
  void respondsEvenIfAnotherHandlerFails() throws Exception {
    register("broken", OneShotRunTest::fail);
    register("good", answers("1"));
    OneShotRun.Report report = run(QUERY);
    assertThat(report.answer()).isEqualTo(Payload.ofText("1"));
    assertThat(report.failed()).isTrue();
    assertThat(report.shouldExitWithFailure()).as("Serf would drop the answer").isFalse();
  }

  @Test
  void respondsToAQueryWithTheFailure() throws Exception {
    register("broken", OneShotRunTest::fail);
    OneShotRun.Report report = run(QUERY);
    assertThat(report.answer().text())
        .isEqualTo("error: load failed on node1; see the log on that node");
    assertThat(report.shouldExitWithFailure()).isFalse();
  }

  @Test
  void respondsToAQueryWithTheTimeout() throws Exception {
    register("slow", OneShotRunTest::hang);
    assertThat(run(QUERY, SHORT, LONG).answer().text()).startsWith("error: load failed on node1");
  }

  @Test
  void sendsNoResponseForAFailedScriptLikeSerf() throws Exception {
    proxy.register("web", new ScriptHandler(ScriptSpec.parse("exit 1")));
    OneShotRun.Report report = run(QUERY);
    assertThat(report.answer()).isEqualTo(Payload.EMPTY);
    assertThat(report.shouldExitWithFailure()).isTrue();
  }

  @Test
  void sendsNoResponseToAnUnknownQuery() throws Exception {
    register("other", OTHER);
    OneShotRun.Report report = run(QUERY);
    assertThat(report.answer()).isEqualTo(Payload.EMPTY);
    assertThat(report.shouldExitWithFailure()).isFalse();
    assertThat(report.level()).isEqualTo(Level.INFO);
    assertThat(report.summary()).isEqualTo("query load: event not handled by other");
  }

  @Test
  void reportsThatNoHandlerIsRegistered() throws Exception {
    OneShotRun.Report report = run(USER);
    assertThat(report.calls()).isEmpty();
    assertThat(report.failed()).isFalse();
    assertThat(report.summary()).startsWith("user event deploy: ").endsWith("role web");
  }

  @Test
  void logsAnUnhandledMemberEventAtALowerLevel() throws Exception {
    register("other", OTHER);
    assertThat(run(JOIN).level()).isEqualTo(Level.DEBUG);
    assertThat(run(USER).level()).isEqualTo(Level.INFO);
  }

  @Test
  void respondsOnlyToQueries() throws Exception {
    register("chatty", answers("1"));
    assertThat(run(USER).answer()).isEqualTo(Payload.EMPTY);
  }

  @Test
  void replacesATooLongResponseWithAnError() throws Exception {
    register("wordy", answers("x".repeat(971)));
    OneShotRun.Report report = run(QUERY);
    assertThat(report.answer().text())
        .isEqualTo("error: the response of 971 bytes exceeds Serf's limit of 970");
    assertThat(report.warnings()).hasSize(1);
  }

  @Test
  void limitsResponsesToSerfsOutputBuffer() throws Exception {
    limit = 65_536;
    register("wordy", answers("x".repeat(8193)));
    assertThat(run(QUERY).answer().text()).startsWith("error: the response of 8193 bytes");
  }

  @Test
  void setsTheClassLoaderOfTheHandler() throws Exception {
    Handler[] self = new Handler[1];
    self[0] =
        new Lambda(
            "loader",
            () ->
                Thread.currentThread().getContextClassLoader()
                        == self[0].getClass().getClassLoader()
                    ? null
                    : fail());
    proxy.register("web", self[0]);
    assertThat(outcomes(run(USER))).containsExactly(Outcome.HANDLED);
  }

  @Test
  void limitsTheLongestTimeoutToAYear() throws InterruptedException {
    Optional<Duration> forever = Optional.of(Duration.ofSeconds(Long.MAX_VALUE));
    proxy.register("web", new Lambda("patient", answers("yes"), forever));
    assertThat(run(QUERY).answer().text()).isEqualTo("yes");
  }
}
