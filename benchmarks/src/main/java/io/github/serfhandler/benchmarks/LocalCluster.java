package io.github.serfhandler.benchmarks;

import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.MsgpackValues;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Members of a simulated cluster, each with two services, and a fake Serf agent that returns them.
 * A real cluster with 10,000 members does not fit on one machine. The response is encoded only
 * once, so that the fake agent uses little CPU time.
 */
public final class LocalCluster {
  private LocalCluster() {}

  public static FakeAgent agent(int size) {
    return agent(IntStream.range(0, size).mapToObj(LocalCluster::member).toList());
  }

  /** Returns a fake Serf agent with these members. The first one is the local node. */
  static FakeAgent agent(List<FakeMember> cluster) {
    List<Map<String, @Nullable Object>> members = new ArrayList<>();
    for (FakeMember member : cluster) {
      members.add(member.toMap());
    }
    byte[] body = MsgpackValues.encode(MsgpackValues.map("Members", members));
    FakeAgent agent = FakeAgent.start();
    agent.memberMaps(members);
    Map<String, @Nullable Object> stats = stats(cluster.size(), 1);
    agent.on("stats", x -> x.reply(stats));
    agent.on(
        "members",
        x ->
            x.raw(
                MsgpackValues.concat(x.encode(MsgpackValues.header(x.request().seq(), "")), body)));
    return agent;
  }

  public static FakeMember member(int i) {
    return FakeMember.named("node" + i)
        .withAddr("127." + (10 + (i >> 16)) + "." + ((i >> 8) & 255) + "." + (i & 255))
        .withTags(tags(i));
  }

  /**
   * Returns the tags of a member. There are ten products, and each node runs two services of one of
   * them.
   */
  static Map<String, String> tags(int i) {
    String product = "product" + i % 10;
    return Map.of(
        "role",
        "web",
        "products",
        product,
        product + ".service_type",
        "web",
        product + ".web.service_port",
        "8080",
        "svc",
        product + "/public:80");
  }

  /** Returns the stats of the agent with this Lamport time of joins and leaves. */
  static Map<String, @Nullable Object> stats(int size, int memberTime) {
    return MsgpackValues.map(
        "agent",
        MsgpackValues.map("name", "node0"),
        "runtime",
        MsgpackValues.map("os", "linux", "arch", "amd64"),
        "serf",
        MsgpackValues.map(
            "members", String.valueOf(size),
            "failed", "0",
            "left", "0",
            "health_score", "0",
            "member_time", String.valueOf(memberTime),
            "event_time", "1",
            "query_time", "1",
            "intent_queue", "0",
            "event_queue", "0",
            "query_queue", "0",
            "encrypted", "false"),
        "tags",
        MsgpackValues.map("role", "web"),
        "event_handlers",
        MsgpackValues.map());
  }
}
