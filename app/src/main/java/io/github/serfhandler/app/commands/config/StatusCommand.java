package io.github.serfhandler.app.commands.config;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.Rows;
import io.github.serfhandler.app.publish.LocalCopy;
import io.github.serfhandler.app.publish.ProductNodes;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.app.text.NodeReasons;
import io.github.serfhandler.catalog.NaturalOrder;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.ConfigStatus.KeyStatus;
import io.github.serfhandler.config.ConfigStatus.ProductStatus;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.files.managed.Progress;
import io.github.serfhandler.problem.Reason.Code;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** {@code config status}: compares the configuration of all nodes. Not thread-safe. */
final class StatusCommand {
  private static final Setting<Duration> TIMEOUT =
      Setting.option(
          "--timeout",
          ValueTypes.duration("100ms", "1h"),
          null,
          "timeout for responses (default: Serf's query timeout, a few seconds)");

  private static final String SILENT = "silent";

  /** State of a node that runs only the Serf agent and therefore has no configuration. */
  private static final String ABSENT = "absent";

  /** State of a node whose handler must finish other work before it can respond. */
  private static final String BUSY = "busy";

  private static final String UNREADABLE = "unreadable";

  /**
   * State of a node that has the newest version but rejects a newer one, or has not updated all of
   * its files.
   */
  private static final String NOT_APPLIED = "not applied";

  /**
   * State of a node that has the newest version and is waiting for its slot to run a staggered
   * command. It needs no intervention.
   */
  private static final String WAITING = "waiting";

  private static final String REJECTED = "rejected ";

  private static final int SHORT_HASH = 16;

  private final Invocation invocation;
  private final ProductNodes cluster;

  /** The worst state of each node, for the summary line; empty for a node that is in sync. */
  private final SortedMap<String, String> states = new TreeMap<>(NaturalOrder.INSTANCE);

  private StatusCommand(Invocation invocation, ProductNodes cluster) {
    this.invocation = invocation;
    this.cluster = cluster;
  }

  static Command command() {
    return new Command(
            "config status", "compares the configuration of all nodes", StatusCommand::run)
        .arguments("[PRODUCT [KEY]]")
        .options(TIMEOUT, Rows.FORMAT)
        .settings("rpc conf_dir");
  }

  private static int run(Invocation invocation) {
    Optional<String> product =
        invocation.argument(0).map(name -> ConfigCommands.legal("product", name));
    boolean hasKey = invocation.argument(1).isPresent();
    Optional<Key> key = hasKey ? Optional.of(PairNames.key(invocation)) : Optional.empty();
    String problem;
    try (SerfClient client = Factories.client(invocation.settings())) {
      StatusCommand status = new StatusCommand(invocation, new ProductNodes(client, invocation));
      problem = key.isPresent() ? status.showKey(key.get()) : status.showProducts(product);
    }
    if (problem.isEmpty()) {
      return ExitStatus.DONE;
    }
    invocation.out().flush();
    invocation.note(problem);
    return ExitStatus.FAILED;
  }

  private ProductNodes.Answers ask(String subject, SortedSet<String> expected) {
    Set<String> unused = cluster.recheckSerfOnly(expected);
    // Without a node to wait for, the query would end before one that keeps a copy can respond.
    return cluster.ask(
        subject,
        expected.isEmpty() ? cluster.alive() : expected,
        invocation.given(TIMEOUT).orElse(Duration.ZERO));
  }

  private void count(String node, String state, boolean isRight) {
    boolean isMild = isRight || state.equals(WAITING);
    if (!isMild || states.getOrDefault(node, "").isEmpty()) {
      states.put(node, isRight ? states.getOrDefault(node, "") : state);
    }
  }

  /**
   * Classifies a node that has the newest version by the reason why that version has not taken
   * effect.
   */
  private static String unapplied(String reason) {
    return Progress.decode(reason).code() == Code.WAITING ? WAITING : NOT_APPLIED;
  }

  private static @Nullable String text(String reason) {
    return reason.isEmpty() ? null : Progress.decode(reason).text();
  }

  private SortedSet<String> nodes(String state) {
    SortedSet<String> nodes = ProductNodes.names(states.keySet());
    nodes.removeIf(node -> !state.equals(states.get(node)));
    return nodes;
  }

  /** Returns the summary line; empty if all nodes are in sync. */
  private String summary(String subject, String hint) {
    if (states.isEmpty()) {
      return "no alive node belongs to "
          + subject
          + " according to its tags; see: serf-handler nodes";
    }
    int silent = nodes(SILENT).size();
    int different = states.size() - nodes("").size() - silent;
    SortedSet<String> unreadable = nodes(UNREADABLE);
    if (different == 0) {
      return silent == 0
          ? ""
          : "nodes that do not respond: %d of %d; %s"
              .formatted(
                  silent, states.size(), NodeReasons.text(cluster.explainSilence(nodes(SILENT))));
    } else if (different == nodes(NOT_APPLIED).size() + nodes(WAITING).size()) {
      return "nodes that have not applied all changes: %d of %d%s; %s"
          .formatted(
              different,
              states.size(),
              silent == 0 ? "" : ", not responding: " + silent,
              nodes(NOT_APPLIED).isEmpty()
                  ? "wait for them, no action is needed"
                  : "fix the reported errors");
    }
    return "nodes that differ: %d of %d%s%s"
        .formatted(
            different,
            states.size(),
            silent == 0 ? "" : ", not responding: " + silent,
            unreadable.isEmpty()
                ? hint
                : "; serf-handler has no permission to read its files on %s: as root on each, with DIR as the configuration directory, run: chown -R --reference=DIR DIR"
                    .formatted(String.join(", ", unreadable)));
  }

  private String showKey(Key key) {
    SortedSet<String> members = cluster.of(key.product());
    ProductNodes.Answers answers = ask(key.toString(), members);
    Version newest = null;
    long trying = -1;
    for (Map.Entry<String, ConfigStatus> answer : answers.statuses().entrySet()) {
      if (answer.getValue().key().isPresent()) {
        trying = Math.max(trying, answer.getValue().key().get().trying());
        members.add(answer.getKey()); // Include the node even if its tag does not list the product.
        Version version = answer.getValue().key().get().version().orElse(null);
        newest = version != null && isNewer(version, newest) ? version : newest;
      }
    }
    Rows rows = new Rows("node", "version", "hash", "state", "reason").optional("reason");
    for (String node : members) {
      ConfigStatus answer = answers.statuses().get(node);
      KeyStatus status = answer == null ? null : answer.key().orElse(null);
      Version version = status == null ? null : status.version().orElse(null);
      String state =
          answer == null
              ? withoutAnswer(node, answers)
              : status == null ? "missing" : state(status, newest);
      boolean isNewest = List.of("newest", "deleted", ABSENT).contains(state);
      String reason = status == null ? "" : status.reason();
      count(node, isNewest ? unapplied(reason) : state, isNewest && reason.isEmpty());
      String hash = version == null ? "" : version.sha256();
      rows.add(
          node,
          version == null ? null : version.number(),
          hash.isEmpty() ? null : hash.substring(0, SHORT_HASH),
          state,
          state.equals(ABSENT) ? ProductNodes.NEVER_RAN : text(reason));
    }
    rows.print(invocation);
    if (trying >= 0) {
      boolean isLed =
          cluster
              .rollouts(key, answers.statuses().keySet())
              .map(all -> all.stream().anyMatch(rollout -> rollout.key().equals(key)))
              .orElse(true);
      return "rolling update to version %d of %s is in progress%s, or abort it: %s"
          .formatted(
              trying,
              key,
              isLed
                  ? "; wait for it"
                  : ", but has no coordinator; publish it again with --rolling to resume it",
              LocalCopy.command("rollback", key));
    }
    SortedSet<String> silent = nodes(SILENT);
    return newest == null && nodes(UNREADABLE).isEmpty() && silent.size() < states.size()
        ? silent.isEmpty()
            ? "no node has " + key
            : "no responding node has %s; not responding: %s"
                .formatted(key, NodeReasons.names(silent))
        : summary(key.product(), hint(key));
  }

  /** Returns the remedy for nodes that do not have the newest version of a key. */
  private String hint(Key key) {
    String hint =
        states.values().stream().anyMatch(state -> state.startsWith(REJECTED))
            ? "; if a node rejects the value, correct the value or that node's settings, and publish it again"
            : "";
    if (!nodes("edited").isEmpty() || !nodes("broken").isEmpty()) {
      hint +=
          "; on nodes where the file was edited, run: %s --file, and to revert the edit: %s"
              .formatted(LocalCopy.command("diff", key), LocalCopy.command("restore", key));
    }
    return hint.isEmpty() ? "; publish it again, or see the node's log" : hint;
  }

  /** Returns the state of a node that did not report its status. */
  private String withoutAnswer(String node, ProductNodes.Answers answers) {
    String error = answers.errors().get(node);
    return error != null
        ? error
        : answers.busy().containsKey(node)
            ? BUSY
            : !answers.statuses().isEmpty() && cluster.isSerfOnly(node) ? ABSENT : SILENT;
  }

  private static boolean isNewer(Version version, @Nullable Version other) {
    return other == null || version.isNewerThan(other);
  }

  private static String state(KeyStatus key, @Nullable Version newest) {
    if (key.rejected().isPresent()) {
      return REJECTED + key.rejected().get();
    }
    if (!key.drift().isEmpty() || key.version().isEmpty()) {
      return key.drift();
    }
    if (newest != null && newest.isNewerThan(key.version().get())) {
      return "behind";
    }
    return key.version().get().deleted() ? "deleted" : "newest";
  }

  private String showProducts(Optional<String> selected) {
    Set<String> products = new TreeSet<>(selected.map(List::of).orElse(List.of()));
    SortedSet<String> asked = ProductNodes.names();
    cluster
        .byProduct()
        .forEach((product, members) -> {
          if (selected.isEmpty() || selected.get().equals(product)) {
            products.add(product);
            asked.addAll(members);
          }
        });
    ProductNodes.Answers answers = ask(selected.orElse(""), asked);
    if (selected.isEmpty()) {
      for (ConfigStatus status : answers.statuses().values()) {
        status.products().forEach(row -> products.add(row.product()));
      }
      if (answers.statuses().values().stream().anyMatch(ConfigStatus::more)) {
        invocation.note(
            "not all products fit in the responses, so one that is in no node's tags may be missing; to see it, run: serf-handler config status PRODUCT");
      }
    }
    Rows rows =
        new Rows("node", "product", "keys", "digest", "drift", "state", "reason")
            .optional("reason");
    String firstDifferent = "";
    for (String product : products) {
      boolean isEqual = showProduct(product, complete(product, answers), rows);
      firstDifferent = isEqual || !firstDifferent.isEmpty() ? firstDifferent : product;
    }
    rows.print(invocation);
    String hint = "; see: serf-handler config status " + firstDifferent;
    return summary(
        selected.orElse("any product"),
        firstDifferent.isEmpty() ? "" : hint + (selected.isPresent() ? " KEY" : ""));
  }

  /**
   * Returns responses that cover this product, querying again if it did not fit into one of them.
   */
  private ProductNodes.Answers complete(String product, ProductNodes.Answers answers) {
    for (ConfigStatus status : answers.statuses().values()) {
      if (status.more() && find(product, status).isEmpty()) {
        SortedSet<String> nodes = cluster.of(product);
        // Do not wait again for nodes that have already timed out.
        nodes.removeAll(answers.silent());
        return ask(product, nodes);
      }
    }
    return answers;
  }

  private static Optional<ProductStatus> find(String product, ConfigStatus status) {
    return status.products().stream().filter(row -> row.product().equals(product)).findFirst();
  }

  /**
   * Adds a row for each node of a product, including nodes without the tag, and returns whether all
   * are in sync.
   */
  private boolean showProduct(String product, ProductNodes.Answers answers, Rows rows) {
    SortedSet<String> members = cluster.of(product);
    Map<String, ProductStatus> statuses = new HashMap<>();
    for (Map.Entry<String, ConfigStatus> answer : answers.statuses().entrySet()) {
      Optional<ProductStatus> status = find(product, answer.getValue());
      if (status.isPresent() || members.contains(answer.getKey())) {
        members.add(answer.getKey());
        statuses.put(answer.getKey(), status.orElse(new ProductStatus(product, 0, "", 0, 0, 0)));
      }
    }
    String right = newestDigest(statuses);
    boolean isEqual = true;
    for (String node : members) {
      ProductStatus status = statuses.get(node);
      if (status == null) {
        String state = withoutAnswer(node, answers);
        boolean isAbsent = state.equals(ABSENT);
        count(node, state, isAbsent);
        rows.add(node, product, null, null, null, state, isAbsent ? ProductNodes.NEVER_RAN : null);
        continue;
      }
      boolean isRight = status.digest().equals(right) && status.drifted() == 0;
      boolean isApplied = status.reason().isEmpty();
      String state =
          status.unreadable() > 0
              ? UNREADABLE
              : !isRight ? "differs" : isApplied ? "in sync" : NOT_APPLIED;
      isEqual &= isRight;
      count(
          node,
          state.equals(NOT_APPLIED) ? unapplied(status.reason()) : state,
          isRight && isApplied);
      rows.add(
          node,
          product,
          status.keys(),
          status.digest(),
          status.drifted(),
          state,
          text(status.reason()));
    }
    return isEqual;
  }

  /**
   * Returns the reference digest: that of the nodes with the newest versions. If those differ, the
   * most common digest wins, and a tie goes to this node. Legacy nodes do not report how new their
   * versions are, and are treated as having the newest.
   */
  private String newestDigest(Map<String, ProductStatus> statuses) {
    long newest = statuses.values().stream().mapToLong(ProductStatus::versions).max().orElse(0);
    Map<String, Integer> nodes = new TreeMap<>();
    for (ProductStatus status : statuses.values()) {
      if (status.versions() == newest || status.versions() < 0) {
        nodes.merge(status.digest(), 1, Integer::sum);
      }
    }
    ProductStatus own = statuses.get(cluster.self());
    String common = own == null ? "" : own.digest();
    for (Map.Entry<String, Integer> digest : nodes.entrySet()) {
      common = digest.getValue() > nodes.getOrDefault(common, 0) ? digest.getKey() : common;
    }
    return common;
  }
}
