package io.github.serfhandler.app.doctor;

import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfAuthException;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.service.tags.ServiceTags;
import java.util.List;
import java.util.Optional;

/** Checks the Serf agent, the cluster, and the tags of the nodes. Stateless. */
final class AgentChecks {
  private AgentChecks() {}

  /** The Serf agent's statistics and member list. Immutable. */
  record Report(AgentStats stats, List<Member> members) {
    Optional<Member> self() {
      return members.stream().filter(one -> one.name().equals(stats.agentName())).findAny();
    }
  }

  /** Checks the Serf agent; returns empty if it does not respond. */
  static Optional<Report> run(Settings settings, Findings found) {
    try (SerfClient client = SerfClient.connect(Factories.options(settings))) {
      Report report = new Report(client.stats(), client.members());
      found.ok("agent", "responds at " + settings.text(SettingsTable.RPC_ADDR));
      boolean hasKey = settings.get(SettingsTable.RPC_AUTH).isPresent();
      found.ok(
          "rpc key",
          hasKey
              ? "the Serf agent accepts the key"
              : "not set, so anyone who can connect to the Serf agent's RPC port can change tags and send events; to prevent this, set rpc_auth in Serf and rpc.auth_file in serf-handler");
      state(report, found);
      RestartChecks.run(client, settings.value(SettingsTable.RPC_ADDR).getPort(), report, found);
      return Optional.of(report);
    } catch (SerfAuthException e) {
      found.fail(
          "agent",
          String.valueOf(e.getMessage()),
          settings.get(SettingsTable.RPC_AUTH).isPresent()
              ? "the current key comes from " + settings.origin(SettingsTable.RPC_AUTH)
              : "put the key in a file and use --rpc-auth-file");
    } catch (SerfException e) {
      // The message already includes the address, reason and remedy.
      String error = String.valueOf(e.getMessage());
      SerfStartCheck.run(settings, error)
          .ifPresentOrElse(
              cause ->
                  found.add(
                      new Findings.Check(
                          Findings.Result.FAIL,
                          "agent",
                          cause.text() + ": " + cause.reason(),
                          cause.remedy(),
                          cause.code().word())),
              () -> found.fail("agent", error, ""));
    }
    return Optional.empty();
  }

  private static void state(Report report, Findings found) {
    if (report.stats.healthScore() > 0) {
      found.warn(
          "agent health",
          "the Serf agent is slow (health score %d; 0 is healthy)"
              .formatted(report.stats.healthScore()),
          "check the load of this machine and the network");
    }
    if (report.stats.encrypted()) {
      found.ok("gossip", "encrypted");
    } else if (report.members.stream()
        .allMatch(member -> member.addr() != null && member.addr().isLoopbackAddress())) {
      found.ok("gossip", "not encrypted; all members are on this machine");
    } else {
      found.warn(
          "gossip",
          "not encrypted: anyone who can reach the gossip port of a node can join the cluster, send events and announce services",
          "create a key with: serf keygen, and set it as encrypt_key on all Serf agents");
    }
  }

  /** Reports the member counts, unless a node problem has already been reported. */
  static void cluster(Report report, Findings found) {
    if (!found.hasSubject(Problem.Kind.NODE.word())) {
      long alive =
          report.members.stream().filter(member -> member.status() == MemberStatus.ALIVE).count();
      found.ok("cluster", "members: %d, alive: %d".formatted(report.members.size(), alive));
    }
  }

  /** Checks the tags of this node, and whether there is room for more. */
  static void tags(AgentStats stats, Catalog catalog, Findings found) {
    int size = Node.encodedSize(stats.tags());
    String room = size + " of " + Node.MAX_TAG_BYTES + " bytes";
    if (size <= Node.MAX_TAG_BYTES * 9 / 10) {
      found.ok("own tags", room);
    } else {
      found.warn(
          "own tags", room + ": little space is left", new ServiceTags(stats.tags()).spaceRemedy());
    }
    Optional<Node> self = catalog.node(stats.agentName());
    if (self.isPresent() && self.get().problems().isEmpty()) {
      String products = String.join(":", self.get().products());
      found.ok(
          "own tags",
          "products: %s; services: %d"
              .formatted(products.isEmpty() ? "none" : products, self.get().services().size()));
    }
    if (catalog.problems().isEmpty()) {
      found.ok("tags of others", "all are valid");
    }
  }
}
