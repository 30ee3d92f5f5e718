package io.github.serfhandler.handlertest;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberEvent;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.handler.ConfigHandler;
import io.github.serfhandler.handler.ConsumerHandler;
import io.github.serfhandler.handler.Handler;
import io.github.serfhandler.handler.HandlerCall;
import io.github.serfhandler.handler.HandlerProvider;
import io.github.serfhandler.handler.Messages;
import io.github.serfhandler.handler.Self;
import io.github.serfhandler.handler.SerfHandlerProxy;
import io.github.serfhandler.handler.dispatch.ForkedEvent;
import io.github.serfhandler.handler.dispatch.OneShotRun;
import java.io.ByteArrayInputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A node for testing handlers without Serf. Confined to the test's thread, which also runs the
 * handlers, so that a debugger works as usual.
 *
 * <pre>{@code
 * TestNode node = TestNode.named("web1").role("web").confDir(temp).running(new MyHandlers());
 *
 * assertThat(node.userEvent("deploy", "1.4.2").handledBy()).containsExactly("WebHandler");
 * assertThat(node.query("version", "").answerText()).isEqualTo("1.4.2");
 * }</pre>
 *
 * <p>It handles an event as serf-handler does. The roles select the handlers, and {@code default}
 * comes last. The first response to a query is used, and a response that is too long becomes an
 * error. A failure is logged, and the next handler runs. There are no timeouts, no queues and no
 * mass-loss guard.
 */
public final class TestNode {
  private static final int SERFS_ANSWER_LIMIT = 1024;

  private final SerfHandlerProxy proxy = new SerfHandlerProxy();
  private final FakeNode node;
  private long ltime;

  private TestNode(String name) {
    this.node = new FakeNode(name);
  }

  /** Creates a node with this name, without tags, in its own cluster. */
  public static TestNode named(String name) {
    return new TestNode(name);
  }

  /**
   * Creates a member that is alive.
   *
   * @param addr an IP address
   * @param tags each as {@code NAME=VALUE}, for example {@code svc=shop/web:8080}
   */
  public static Member member(String name, String addr, String... tags) {
    return FakeNode.member(name, addr, MemberStatus.ALIVE, tags);
  }

  /** Sets the tag {@code role}: one or more roles, separated by {@code :}. */
  public TestNode role(String value) {
    return tag("role", value);
  }

  /** Sets a tag. */
  public TestNode tag(String key, String value) {
    node.tag(key, value);
    return this;
  }

  /** Sets the directory for files; required if a handler writes any. */
  public TestNode confDir(Path folder) {
    node.confDir(folder);
    return this;
  }

  /** Sets the observed products. */
  public TestNode observes(String... products) {
    node.observes(List.of(products));
    return this;
  }

  /** Adds members to the cluster without notifying the handlers. */
  public TestNode knows(Member... members) {
    for (Member member : members) {
      node.put(member);
    }
    return this;
  }

  /** Registers the handlers of these providers. */
  public TestNode running(HandlerProvider... providers) {
    for (HandlerProvider provider : providers) {
      provider.register(proxy);
    }
    return this;
  }

  /** Registers a handler for a role. */
  public TestNode running(String role, Handler handler) {
    proxy.register(role, handler);
    return this;
  }

  /** Delivers an event in which these members join or rejoin the cluster. */
  public EventResult joins(Member... members) {
    return deliver(MemberEvent.Type.JOIN, MemberStatus.ALIVE, members);
  }

  /** Delivers an event in which these members change their tags or addresses. */
  public EventResult updates(Member... members) {
    return deliver(MemberEvent.Type.UPDATE, MemberStatus.ALIVE, members);
  }

  /** Delivers an event in which these members leave the cluster. */
  public EventResult leaves(Member... members) {
    return deliver(MemberEvent.Type.LEAVE, MemberStatus.LEFT, members);
  }

  /** Delivers an event in which these members fail. */
  public EventResult fails(Member... members) {
    return deliver(MemberEvent.Type.FAILED, MemberStatus.FAILED, members);
  }

  /**
   * Delivers an event in which these members are reaped, which removes them from the member list.
   */
  public EventResult reaps(Member... members) {
    for (Member member : members) {
      node.remove(member.name());
    }
    return receives(new MemberEvent(MemberEvent.Type.REAP, List.of(members)));
  }

  /** Delivers a user event with a text payload. */
  public EventResult userEvent(String name, String payload) {
    return userEvent(name, Payload.ofText(payload));
  }

  /** Delivers a user event. */
  public EventResult userEvent(String name, Payload payload) {
    return receives(new UserEvent(++ltime, name, payload, false));
  }

  /** Delivers a query with a text payload. */
  public EventResult query(String name, String payload) {
    return query(name, Payload.ofText(payload));
  }

  /** Delivers a query. */
  public EventResult query(String name, Payload payload) {
    return receives(new QueryEvent(1, ++ltime, ltime, name, payload));
  }

  /**
   * Delivers an event in the form in which Serf passes it to a forked process. The environment
   * defines the node's name, roles and tags for this event.
   *
   * @param environment the variables, for example {@code SERF_EVENT}, {@code SERF_USER_EVENT},
   *     {@code SERF_TAG_ROLE}; variables of this process are not added
   * @param stdin the standard input: a payload, or lines of members
   * @throws IllegalArgumentException if the input is not a valid event
   */
  public EventResult forkedWith(Map<String, String> environment, String stdin) {
    return forkedWith(environment, stdin.getBytes(StandardCharsets.UTF_8));
  }

  /** Delivers an event like {@link #forkedWith(Map, String)}, but with binary input. */
  public EventResult forkedWith(Map<String, String> environment, byte[] stdin) {
    ForkedEvent forked = ForkedEvent.read(environment, new ByteArrayInputStream(stdin));
    int before = node.log().size();
    for (String note : forked.notes()) {
      node.log(System.Logger.Level.WARNING, note);
    }
    node.actsAs(forked.self());
    try {
      return receives(forked.event(), before);
    } finally {
      node.actsAs(null);
    }
  }

  /** Delivers any event. */
  public EventResult receives(SerfEvent event) {
    return receives(event, node.log().size());
  }

  private EventResult receives(SerfEvent event, int before) {
    node.beginEvent();
    Self self = node.self();
    List<Handler> handlers = proxy.handlersFor(self.roles());
    requireProduct(event, handlers);
    List<HandlerCall> calls = new ArrayList<>();
    for (Handler handler : handlers) {
      HandlerCall call = HandlerCall.run(handler, event, node);
      calls.add(call);
      if (call.failed()) {
        node.log(System.Logger.Level.WARNING, Messages.of(call));
      }
    }
    OneShotRun.Report report = OneShotRun.report(event, node, handlers, calls, SERFS_ANSWER_LIMIT);
    if (!report.handled() && !report.failed()) {
      node.log(
          System.Logger.Level.INFO,
          handlers.isEmpty() ? Messages.noHandler(self.roles()) : Messages.NOT_HANDLED);
    }
    report.warnings().forEach(warning -> node.log(System.Logger.Level.WARNING, warning));
    Payload answer = report.answer();
    List<String> log = node.log();
    return new EventResult(
        calls,
        answer.isEmpty() ? Optional.empty() : Optional.of(answer),
        log.subList(before, log.size()));
  }

  /** A node without a product ignores all services and keys, so that a test would prove nothing. */
  private void requireProduct(SerfEvent event, List<Handler> handlers) {
    boolean hasServices =
        event instanceof MemberEvent
            && handlers.stream().anyMatch(ConsumerHandler.class::isInstance)
            && Catalog.of(node.members()).nodes().stream()
                .anyMatch(member -> !member.services().isEmpty());
    boolean hasKey =
        Messages.isPublication(event)
            && handlers.stream().anyMatch(ConfigHandler.class::isInstance);
    if ((hasServices || hasKey)
        && node.subscription().equals(ProductSubscription.of(List.of(), List.of()))) {
      throw new IllegalStateException(
          "%s cannot see these %s, because it belongs to no product; add tag(\"products\", \"NAME\")"
              .formatted(node.self().name(), hasKey ? "keys" : "services"));
    }
  }

  private EventResult deliver(MemberEvent.Type type, MemberStatus status, Member... members) {
    List<Member> delivered = new ArrayList<>();
    for (Member member : members) {
      Member now = new Member(member.name(), member.addr(), member.port(), member.tags(), status);
      node.put(now);
      delivered.add(now);
    }
    return receives(new MemberEvent(type, delivered));
  }
}
