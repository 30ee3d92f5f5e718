package io.github.serfhandler.discovery;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.GuardSettings;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests when the retention of web1 ends, with real Serf agents at the addresses of an invented
 * member list. Each pass resumes from the files, like a command. Nothing responds at the address of
 * web2.
 */
class ReassignedAddressesIT {
  @RegisterExtension static final SerfCluster SERF = SerfCluster.create();
  private static final Map<String, InetSocketAddress> AGENTS = new HashMap<>();

  @TempDir private Path dir;
  private final InetSocketAddress silent = unusedAddress();
  private final InetSocketAddress db = unusedAddress();
  private final Set<String> ephemeral = new HashSet<>();
  private Instant now = Instant.parse("2026-01-01T00:00:00Z");

  private static InetSocketAddress unusedAddress() {
    return new InetSocketAddress(InetAddress.getLoopbackAddress(), FreePort.find());
  }

  /** Returns an agent with one key for each letter, the primary key first; "-" has none. */
  private static InetSocketAddress agent(String role, String keys) {
    return AGENTS.computeIfAbsent(
        role + keys,
        name -> {
          SerfOptions options = SerfOptions.named(name);
          SerfNode node =
              SERF.start(keys.equals("-") ? options : options.withEncryptKey(key(keys, 0)));
          if (keys.length() > 1) {
            String unused = node.cli(List.of("keys", "-install=" + key(keys, 1)));
          }
          return Addresses.parseWithPort(node.gossipAddr());
        });
  }

  private static String key(String letters, int index) {
    return letters.substring(index, index + 1).repeat(43) + "=";
  }

  private Member member(String name, InetSocketAddress address, MemberStatus status) {
    Map<String, String> tags =
        new HashMap<>(
            name.startsWith("web")
                ? Map.of("svc", "shop/web:808" + name.charAt(3))
                : Map.of("products", "shop"));
    if (ephemeral.contains(name)) {
      tags.put("ephemeral", "true");
    }
    return new Member(name, address.getAddress(), address.getPort(), tags, status);
  }

  private List<String> pass(
      String keys, InetSocketAddress web1, MemberStatus status, Member... more) {
    List<Member> members = new ArrayList<>(List.of(more));
    members.add(member("web1", web1, status));
    members.add(member("web2", silent, status));
    members.add(member("db", db, MemberStatus.ALIVE));
    return pass(keys, members);
  }

  /** Returns the nodes that are in rotation a minute later, which is beyond the guard's window. */
  private List<String> pass(String keys, List<Member> others) {
    now = now.plusSeconds(60);
    List<Member> members = new ArrayList<>(others);
    members.add(member("lb", agent("local", keys), MemberStatus.ALIVE));
    Clock clock = Clock.fixed(now, ZoneOffset.UTC);
    FileStore store = new FileStore(clock, warning -> {});
    return new Discovery(
            dir,
            new ProductSelection(Optional.empty(), List.of()),
            List.of(),
            GuardSettings.DEFAULT,
            Discovery.Sources.NONE.with(new ReassignedAddresses(store, dir)),
            store,
            clock,
            () -> 0,
            warning -> {})
        .pass("lb", members).view().instances("shop", "web").stream().map(Instance::node).toList();
  }

  @ParameterizedTest(name = "{0}")
  @CsvSource({
    // case, local keys at the loss and later, keys at the address, ephemeral nodes, retained nodes
    "another cluster,                     A,  A,  E,  '',              web2",
    "another cluster after a scale-in,    A,  A,  E,  web1 web2,       web2",
    "a cluster of ephemeral nodes,        A,  A,  E,  lb db web1 web2, web2",
    "another cluster without encryption,  A,  A,  -,  lb db,           web2",
    "only the other cluster encrypts,     -,  -,  E,  '',              web2",
    "only gossip is broken,               A,  A,  A,  '',              web1 web2",
    "the same without encryption,         -,  -,  -,  '',              web1 web2",
    "this side has switched keys,         EA, EA, A,  '',              web1 web2",
    "the other side has switched keys,    A,  A,  EA, '',              web1 web2",
    "this side completes a rotation,      A,  E,  A,  web1 web2,       web1 web2",
    "the other side completes a rotation, A,  A,  E,  lb db,           web1 web2",
  })
  void decidesByTheKeys(
      String name,
      String before,
      String after,
      String remote,
      String replaceable,
      String retained) {
    ephemeral.addAll(List.of(replaceable.split(" ", -1)));
    InetSocketAddress web1 = agent("remote", remote);
    assertThat(pass(before, web1, MemberStatus.ALIVE)).hasSize(2);
    assertThat(pass(before, web1, MemberStatus.FAILED)).contains("web2");
    for (int i = 0; i < 2; i++) {
      assertThat(pass(after, web1, MemberStatus.FAILED))
          .as(name)
          .containsExactly(retained.split(" ", -1));
    }
  }

  @Test
  void concludesNothingFromAPortThatDoesNotRespond() throws IOException {
    try (ServerSocket hung = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
      InetSocketAddress web1 = (InetSocketAddress) hung.getLocalSocketAddress();
      assertThat(pass("A", web1, MemberStatus.ALIVE)).hasSize(2);
      assertThat(pass("A", web1, MemberStatus.FAILED)).hasSize(2);
    }
  }

  @Test
  void retainsAllIfTheLocalAgentRestartsWithAWrongKey() {
    assertThat(pass("A", agent("remote", "A"), MemberStatus.ALIVE)).hasSize(2);
    assertThat(pass("E", List.of())).hasSize(2);
  }

  @Test
  void endsOnlyThePresentRetentionIfAnotherMemberHasTheAddress() {
    InetSocketAddress web1 = unusedAddress();
    Member heir = member("cache", web1, MemberStatus.ALIVE);
    assertThat(pass("A", web1, MemberStatus.ALIVE)).hasSize(2);
    assertThat(pass("A", web1, MemberStatus.FAILED, heir)).containsExactly("web2");
    assertThat(pass("A", web1, MemberStatus.FAILED)).containsExactly("web2");
    assertThat(pass("A", web1, MemberStatus.ALIVE)).hasSize(2);
    assertThat(pass("A", web1, MemberStatus.FAILED)).hasSize(2);
  }

  @Test
  void remembersTheAddressesAfterARestartOfTheLocalAgent() {
    InetSocketAddress web1 = unusedAddress();
    assertThat(pass("A", web1, MemberStatus.ALIVE)).hasSize(2);
    assertThat(pass("A", web1, MemberStatus.FAILED)).hasSize(2);
    assertThat(pass("A", List.of())).hasSize(2);
    assertThat(pass("A", List.of(member("cache", web1, MemberStatus.ALIVE))))
        .containsExactly("web2");
  }
}
