package io.github.serfhandler.handlertest;

import io.github.serfhandler.catalog.GuardSettings;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.discovery.Discovery;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.discovery.ProductSelection;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.handler.LocalNode;
import io.github.serfhandler.handler.Self;
import io.github.serfhandler.render.HostsRenderer;
import io.github.serfhandler.render.JsonRenderer;
import io.github.serfhandler.render.YamlRenderer;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Path;
import java.time.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The node that handlers see in a {@link TestNode}. Confined to the test's thread. */
final class FakeNode implements LocalNode {
  private static final int SLOTS = 4;

  private final String name;
  private final Map<String, String> tags = new TreeMap<>();
  private final Map<String, Member> others = new TreeMap<>();
  private final List<String> log = new ArrayList<>();
  private List<String> observed = List.of();
  private @Nullable Self acting;
  private @Nullable Path confDir;
  private @Nullable Discovery discovery;
  private @Nullable PassResult pass;
  private @Nullable Replica replica;

  FakeNode(String name) {
    this.name = name;
  }

  static Member member(String name, String addr, MemberStatus status, String... pairs) {
    Map<String, String> tags = new TreeMap<>();
    for (String pair : pairs) {
      int equals = pair.indexOf('=');
      if (equals < 1) {
        throw new IllegalArgumentException("invalid tag, expected NAME=VALUE: '" + pair + "'");
      }
      tags.put(pair.substring(0, equals), pair.substring(equals + 1));
    }
    return new Member(name, address(addr), 7946, tags, status);
  }

  /** Accepts only literal addresses, so that no test uses DNS. */
  private static InetAddress address(String text) {
    if (!text.matches("[0-9.]+|[0-9A-Fa-f:.]*:[0-9A-Fa-f:.]*")) {
      throw new IllegalArgumentException(
          "invalid address, expected one such as 10.0.0.7: '" + text + "'");
    }
    try {
      return InetAddress.getByName(text);
    } catch (UnknownHostException e) {
      throw new IllegalArgumentException("invalid address: '" + text + "'", e);
    }
  }

  void tag(String key, String value) {
    tags.put(key, value);
  }

  void observes(List<String> products) {
    observed = List.copyOf(products);
  }

  void confDir(Path folder) {
    confDir = folder;
    replica = null;
  }

  void put(Member member) {
    others.put(member.name(), member);
  }

  void remove(String member) {
    others.remove(member);
  }

  /** Returns all log lines so far, each as {@code LEVEL text}. */
  List<String> log() {
    return List.copyOf(log);
  }

  /** Starts an event, for which the files are updated at most once. */
  void beginEvent() {
    pass = null;
  }

  /** Overrides the identity that the node reports; null restores its own. */
  void actsAs(@Nullable Self other) {
    acting = other;
  }

  @Override
  public Self self() {
    Self other = acting;
    return other == null ? Self.of(name, tags) : other;
  }

  @Override
  public List<Member> members() {
    List<Member> members = new ArrayList<>(others.values());
    if (!others.containsKey(name)) {
      members.add(new Member(name, address("127.0.0.1"), 7946, tags, MemberStatus.ALIVE));
    }
    return members;
  }

  @Override
  public PassResult refreshFiles() {
    PassResult result = pass;
    if (result == null) {
      result = discovery().pass(name, members());
      pass = result;
    }
    return result;
  }

  private Discovery discovery() {
    Discovery known = discovery;
    if (known == null) {
      known =
          new Discovery(
              confDir(),
              new ProductSelection(Optional.empty(), observed),
              FileSpec.plain(
                  confDir(), new JsonRenderer(), new YamlRenderer(), new HostsRenderer(SLOTS)),
              GuardSettings.OFF,
              Discovery.Sources.NONE,
              new FileStore(Clock.systemUTC(), text -> log(System.Logger.Level.WARNING, text)),
              Clock.systemUTC(),
              System::nanoTime,
              text -> log(System.Logger.Level.WARNING, text));
      discovery = known;
    }
    return known;
  }

  @Override
  public Path confDir() {
    Path folder = confDir;
    if (folder == null) {
      throw new IllegalStateException(
          "the handler writes files; set a directory with confDir(...)");
    }
    return folder;
  }

  @Override
  public Replica replica() {
    if (replica == null) {
      replica = LocalNode.super.replica();
    }
    return replica;
  }

  @Override
  public ProductSubscription subscription() {
    List<String> products = self().products().stream().filter(NameRules::isLegal).toList();
    return ProductSubscription.of(products, observed);
  }

  @Override
  public void log(System.Logger.Level level, String text) {
    log.add(level.getName() + " " + text);
  }
}
