package io.github.serfhandler.handler;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.github.serfhandler.catalog.Fixtures;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.MemberEvent;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.SerfConnectionException;
import io.github.serfhandler.client.SerfInterruptedException;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.handler.HandlerCall.Outcome;
import io.github.serfhandler.testkit.ManualClock;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class ConsumerHandlerTest {
  private static final MemberEvent JOIN = new MemberEvent(MemberEvent.Type.JOIN, List.of());
  private static final View ONE = StubNode.view(Fixtures.instance("a", "10.0.0.1", 80));
  private static final View TWO =
      StubNode.view(Fixtures.instance("a", "10.0.0.1", 80), Fixtures.instance("b", "10.0.0.2", 80));
  private static final List<String> WRITTEN = List.of("services.json");

  @TempDir Path temp;

  private final List<View> changes = new ArrayList<>();
  private boolean reloadFails;
  private StubNode node = new StubNode("web");
  private ConsumerHandler handler = start();

  /** Creates the handler as a new process does. */
  private ConsumerHandler start() {
    return new ConsumerHandler() {
      @Override
      protected void servicesChanged(View view) throws IOException {
        changes.add(view);
        if (reloadFails) {
          throw new IOException("reload");
        }
      }
    };
  }

  @BeforeEach
  void useAFolder() {
    node = new StubNode("web", temp);
  }

  private void event() throws Exception {
    assertThat(handler.handle(JOIN, node)).isNull();
  }

  private void pass(View view, List<String> updated) {
    node.passes(StubNode.pass(view, updated, List.of()));
  }

  @ParameterizedTest
  @EnumSource(MemberEvent.Type.class)
  void updatesTheFilesForEachMemberEvent(MemberEvent.Type type) throws Exception {
    MemberEvent event = new MemberEvent(type, List.of());
    assertThat(HandlerCall.run(new ConsumerHandler(), event, node).outcome())
        .isEqualTo(Outcome.HANDLED);
    assertThat(node.passes).isOne();
  }

  @Test
  void ignoresUserEvents() throws Exception {
    assertThat(new ConsumerHandler().wants(new UserEvent(1, "x", Payload.EMPTY, false))).isFalse();
    assertThat(node.passes).isZero();
  }

  @Test
  void getsTheCurrentServicesAtEachStartOfTheDaemon() throws Exception {
    pass(ONE, List.of());
    event();
    handler = start();
    event();
    assertThat(changes).containsExactly(ONE, ONE);
  }

  @Test
  void aProcessForOneEventGetsOnlyUnseenServicesWhoeverHasWrittenTheFiles() throws Exception {
    node.isOneShot = true;
    for (View view : List.of(ONE, ONE, TWO, TWO, ONE)) {
      pass(view, List.of());
      handler = start();
      event();
    }
    assertThat(changes).containsExactly(ONE, TWO, ONE);
  }

  @Test
  void reloadsOnceForAChange() throws Exception {
    pass(ONE, WRITTEN);
    event();
    pass(ONE, List.of());
    event();
    event();
    assertThat(changes).containsExactly(ONE);
  }

  @Test
  void reloadsOnceForSeveralEventsAfterOnePass() throws Exception {
    pass(ONE, WRITTEN);
    event();
    event();
    assertThat(changes).containsExactly(ONE);
  }

  @Test
  void reloadsForAChangeWrittenByAnEarlierPass() throws Exception {
    pass(ONE, List.of());
    event();
    pass(TWO, List.of());
    event();
    assertThat(changes).containsExactly(ONE, TWO);
  }

  @Test
  void retriesAFailedReloadAtTheNextEvent() throws Exception {
    reloadFails = true;
    pass(ONE, WRITTEN);
    assertThatThrownBy(this::event).hasMessage("reload");
    pass(ONE, List.of());
    assertThatThrownBy(this::event).hasMessage("reload");
    reloadFails = false;
    pass(TWO, List.of());
    event();
    pass(TWO, List.of());
    event();
    assertThat(changes).containsExactly(ONE, ONE, TWO);
  }

  @Test
  void theNextProcessRetriesAFailedReload() throws Exception {
    node.isOneShot = true;
    reloadFails = true;
    pass(ONE, WRITTEN);
    Thread.currentThread().interrupt(); // A call that times out can leave the interrupt flag set.
    assertThatThrownBy(this::event).hasMessage("reload");
    assertThat(Thread.interrupted()).isTrue();
    pass(ONE, List.of());
    reloadFails = false;
    for (int i = 0; i < 2; i++) {
      handler = start();
      event();
      assertThat(changes).containsExactly(ONE, ONE);
    }
  }

  @Test
  void failsOnceWithTheReasonForEachUnwritableFile() throws Exception {
    StoreException first = failureAt("a");
    StoreException second = failureAt("b");
    node.passes(StubNode.pass(ONE, WRITTEN, List.of(first, second)));
    assertThatThrownBy(this::event)
        .isInstanceOf(HandlerException.class)
        .hasMessage(first.getMessage() + "; " + second.getMessage());
    assertThat(changes).containsExactly(ONE);
    node.passes(StubNode.pass(TWO, WRITTEN, List.of(second)));
    event();
    node.passes(StubNode.pass(TWO, List.of(), List.of(first)));
    assertThatThrownBy(this::event).hasMessage(first.getMessage());
  }

  /** Returns the exception that the store throws when a directory is in place of the file. */
  private StoreException failureAt(String name) {
    Path directory = temp.resolve(name);
    assertThat(directory.toFile().mkdir()).isTrue();
    FileStore store = new FileStore(ManualClock.create(), notice -> {});
    return catchThrowableOfType(StoreException.class, () -> store.write(directory, new byte[] {1}));
  }

  @Test
  void failsWithOneLineIfTheAgentIsDown() {
    SerfConnectionException away = new SerfConnectionException("cannot reach", true, null);
    node.fails(away);
    assertThatThrownBy(this::event)
        .isInstanceOf(HandlerException.class)
        .hasMessage("cannot reach")
        .hasCause(away);
  }

  @Test
  void passesOnAnInterrupt() {
    node.fails(new SerfInterruptedException("interrupted", true, null));
    assertThat(HandlerCall.run(handler, JOIN, node).outcome()).isEqualTo(Outcome.TIMED_OUT);
  }

  @Test
  void aSubclassCanHandleEventsAndStillUpdateFiles() throws Exception {
    List<String> joined = new ArrayList<>();
    SerfHandler subclass =
        new ConsumerHandler() {
          @Override
          public void memberJoin(MemberEvent event) throws Exception {
            super.memberJoin(event);
            joined.add("joined");
          }
        };
    assertThat(subclass.handle(JOIN, node)).isNull();
    assertThat(joined).hasSize(1);
    assertThat(node.passes).isOne();
  }
}
