package io.github.serfhandler.handler;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.client.MemberEvent;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.UnknownEvent;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.handler.HandlerCall.Outcome;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

class SerfHandlerTest {
  private final StubNode node = new StubNode("web");
  private final List<String> called = new ArrayList<>();

  private static UserEvent user(String name) {
    return new UserEvent(1, name, Payload.ofText("data"), false);
  }

  private static QueryEvent query(String name) {
    return new QueryEvent(0, 0, 1, name, Payload.ofText("data"));
  }

  private static MemberEvent members(MemberEvent.Type type) {
    return new MemberEvent(type, List.of());
  }

  /** Handles each kind of event. */
  private final class Everything extends SerfHandler {
    Everything() {
      onEvent("deploy", event -> called.add("deploy " + event.payload().text()));
      onQuery("load", query -> Payload.ofText("0.42 " + query.payload().text()));
      onQuery("nothing", query -> null);
      onEvent("broken", event -> fail());
    }

    private void fail() throws IOException {
      throw new IOException("disk");
    }

    @Override
    public void memberJoin(MemberEvent event) {
      called.add(event.type().word());
    }

    @Override
    public void memberLeave(MemberEvent event) {
      called.add(event.type().word());
    }

    @Override
    public void memberFailed(MemberEvent event) {
      called.add(event.type().word());
    }

    @Override
    public void memberUpdate(MemberEvent event) {
      called.add(event.type().word());
    }

    @Override
    public void memberReap(MemberEvent event) {
      called.add(event.type().word());
    }
  }

  /** Handles only joins. */
  static class Joins extends SerfHandler {
    @Override
    public void memberJoin(MemberEvent event) {
      log("joined");
    }

    /** Not an override, despite its name. */
    public void memberLeave(UserEvent event) {
      throw new IllegalStateException("called with " + event);
    }
  }

  /** Inherits all handler methods. */
  private static final class StillJoins extends Joins {}

  @ParameterizedTest
  @EnumSource(MemberEvent.Type.class)
  void callsTheMethodOfAMemberEvent(MemberEvent.Type type) throws Exception {
    assertThat(HandlerCall.run(new Everything(), members(type), node).outcome())
        .isEqualTo(Outcome.HANDLED);
    assertThat(called).containsExactly(type.word());
  }

  @ParameterizedTest
  @EnumSource(value = MemberEvent.Type.class, mode = EnumSource.Mode.EXCLUDE, names = "JOIN")
  void handlesOnlyTheMemberEventsThatAreOverridden(MemberEvent.Type type) throws Exception {
    assertThat(HandlerCall.run(new Joins(), members(type), node).outcome())
        .isEqualTo(Outcome.NOT_HANDLED);
    assertThat(HandlerCall.run(new StillJoins(), members(type), node).outcome())
        .isEqualTo(Outcome.NOT_HANDLED);
  }

  @Test
  void handlesWhatASuperclassOverrides() throws Exception {
    SerfEvent join = members(MemberEvent.Type.JOIN);
    assertThat(HandlerCall.run(new StillJoins(), join, node).outcome()).isEqualTo(Outcome.HANDLED);
    assertThat(node.logged).containsExactly("INFO StillJoins: joined");
  }

  @Test
  void callsTheMethodOfAUserEventWithItsPayload() throws Exception {
    assertThat(HandlerCall.run(new Everything(), user("deploy"), node).outcome())
        .isEqualTo(Outcome.HANDLED);
    assertThat(called).containsExactly("deploy data");
  }

  @Test
  void respondsToAQueryWithTheReturnValue() throws Exception {
    assertThat(new Everything().handle(query("load"), node)).isEqualTo(Payload.ofText("0.42 data"));
  }

  @Test
  void sendsNoResponseIfTheMethodReturnsNull() throws Exception {
    assertThat(HandlerCall.run(new Everything(), query("nothing"), node).outcome())
        .isEqualTo(Outcome.HANDLED);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"", "Deploy", "deploy ", "toString", "memberJoin", "fail", "handle", "log", "\0"})
  void callsNoMethodByANameFromTheNetwork(String name) throws Exception {
    assertThat(HandlerCall.run(new Everything(), user(name), node).outcome())
        .isEqualTo(Outcome.NOT_HANDLED);
    assertThat(HandlerCall.run(new Everything(), query(name), node).outcome())
        .isEqualTo(Outcome.NOT_HANDLED);
    assertThat(called).isEmpty();
  }

  @Test
  void separatesUserEventsAndQueriesWithTheSameName() throws Exception {
    assertThat(HandlerCall.run(new Everything(), user("load"), node).outcome())
        .isEqualTo(Outcome.NOT_HANDLED);
    assertThat(HandlerCall.run(new Everything(), query("deploy"), node).outcome())
        .isEqualTo(Outcome.NOT_HANDLED);
  }

  @Test
  void ignoresUnknownEvents() throws Exception {
    assertThat(HandlerCall.run(new Everything(), new UnknownEvent("member-dance"), node).outcome())
        .isEqualTo(Outcome.NOT_HANDLED);
  }

  @Test
  void passesOnAnExceptionOfTheMethod() {
    assertThatThrownBy(() -> new Everything().handle(user("broken"), node))
        .isInstanceOf(IOException.class)
        .hasMessage("disk");
  }

  @Test
  void rejectsASecondMethodForAName() {
    final class Twice extends SerfHandler {
      Twice(boolean events) {
        if (events) {
          onEvent("deploy", event -> {});
          onEvent("deploy", event -> {});
        } else {
          onQuery("load", query -> null);
          onQuery("load", query -> null);
        }
      }
    }
    assertThatThrownBy(() -> new Twice(true))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessage("Twice already handles the user event deploy");
    assertThatThrownBy(() -> new Twice(false))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessage("Twice already handles the query load");
  }

  @Test
  void hasNoNodeBeforeItsFirstEvent() {
    final class Hasty extends SerfHandler {
      Hasty() {
        log("hello");
      }
    }
    assertThatThrownBy(Hasty::new)
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContaining("Hasty calls node() before its first event");
  }

  @Test
  void anAnonymousClassHasANameToo() {
    SerfHandler nameless = new SerfHandler() {};
    assertThat(nameless.name()).isEqualTo(nameless.getClass().getName());
  }
}
