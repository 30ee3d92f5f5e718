package io.github.serfhandler.app.faults;

import static io.github.serfhandler.app.faults.ClusterHistoryNode.ABSENT;
import static io.github.serfhandler.app.faults.HistoryClients.pick;

import io.github.serfhandler.app.faults.ClusterHistory.Violation;
import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;

/**
 * A git repository whose clones the nodes watch. One thread at a time commits and pulls, while
 * another checks that each node's values follow the order of the commits.
 */
final class ClusterHistorySource {
  private static final String SECRET = "password";
  private static final List<String> SETTINGS = List.of("git0", "git1", "git2");
  private static final int SET_SIZE = 30;
  private static final String GIT =
      "GIT_CONFIG_GLOBAL=/dev/null git -c user.name=test -c user.email=test@example.org ";

  private final ClusterHistoryNodes nodes;
  private final Path repository;
  private final Random random;

  /** The values of all keys in each commit. */
  private final List<Map<String, String>> commits = new CopyOnWriteArrayList<>();

  /** For each node and key, the earliest commit that explains the reads since the node's start. */
  private final Map<ClusterHistoryNode, Map<String, Integer>> positions = new HashMap<>();

  ClusterHistorySource(ClusterHistoryNodes nodes, Path temp, Random random) throws IOException {
    this.nodes = nodes;
    this.repository = temp.resolve("repository");
    this.random = random;
    Files.createDirectories(repository.resolve("p"));
    git(repository, "init -q -b main");
    commit(newValues(Stream.concat(SETTINGS.stream(), Stream.of(SECRET)).toList()));
    nodes
        .watchers()
        .forEach(node -> git(temp, "clone -q repository '%s'".formatted(node.checkout())));
  }

  /**
   * Replaces and purges the password, and then changes a setting. Only one clone gets each commit.
   */
  void replacePassword(ClusterHistoryPurges purges) throws IOException {
    ClusterHistoryNode node = pick(nodes.running(), random);
    JsonValue leaked =
        JsonValue.parse(Files.readString(node.conf().resolve("p/" + SECRET + ".json")));
    String setting = pick(SETTINGS, random);
    publish(List.of(SECRET, setting));
    publish(List.of(setting));
    purges.purge(
        node,
        SECRET,
        List.of(leaked.required("v").asText()),
        "--version=" + leaked.required("_version").asLong());
  }

  private void publish(List<String> keys) throws IOException {
    commit(newValues(keys));
    pull(pick(nodes.watchers(), random), "origin/main");
    judge(Violation.COMMIT_LOST);
    nodes.history.countJudged("COMMIT");
  }

  /** Advances some outdated clones to the last commit but one, as a lagging mirror would. */
  void pullOutdatedCommit() {
    for (ClusterHistoryNode node : nodes.watchers()) {
      if (random.nextBoolean()) {
        pull(node, "origin/main~1");
      }
    }
  }

  /** Reverts the last commit, and updates all clones. */
  void revert() throws IOException {
    commit(commits.get(commits.size() - 2));
    nodes.watchers().forEach(node -> pull(node, "origin/main"));
    judge(Violation.REVERT_LOST);
    nodes.history.countJudged("REVERT");
  }

  /** Checks that the nodes end up with the last commit. */
  void judge(Violation otherwise) {
    head()
        .forEach((key, value) ->
            nodes.expect(key, Set.of(value), ClusterHistoryNodes.TIMEOUT, otherwise));
    if (usesSets()) {
      nodes.running().forEach(node -> judgeSet(node, otherwise));
    }
  }

  private void judgeSet(ClusterHistoryNode node, Violation otherwise) {
    int last = commits.size() - 1;
    if (!ClusterHistoryNodes.eventually(() -> node.witness.hasLoaded(last, SET_SIZE))) {
      nodes.history.report(otherwise, "%s has not loaded commit %d".formatted(node, last));
    }
    for (String load : node.witness.partialLoads()) {
      nodes.history.report(Violation.PART_OF_COMMIT_LOADED, node + ": " + load);
    }
  }

  /** Without the peer port, nodes get the keys of a commit one by one. */
  private boolean usesSets() {
    return nodes.peerPort != ClusterHistoryNodes.PeerPort.DISABLED;
  }

  /** Reads all keys on all nodes, and reports each return to an earlier commit. */
  synchronized void observe() {
    for (ClusterHistoryNode node : nodes.running()) {
      for (String key : head().keySet()) {
        node.read(key).ifPresent(value -> checkOrder(node, key, value));
      }
    }
  }

  /** Forgets the reads of a stopped node, whose disk may be replaced. */
  synchronized void forget(ClusterHistoryNode node) {
    positions.remove(node);
  }

  private void checkOrder(ClusterHistoryNode node, String key, String value) {
    Map<String, Integer> seen = positions.computeIfAbsent(node, unused -> new HashMap<>());
    List<String> values = commits.stream().map(commit -> commit.getOrDefault(key, ABSENT)).toList();
    int position = seen.getOrDefault(key, 0);
    int distance = values.subList(position, values.size()).indexOf(value);
    if (distance >= 0) {
      seen.put(key, position + distance);
    } else if (value.equals(ABSENT)) {
      nodes.history.report(
          Violation.EXISTING_KEY_REPORTED_ABSENT, "%s: status 404 on %s".formatted(key, node));
    } else {
      nodes.history.report(
          Violation.OLDER_SOURCE_VALUE_RETURNED,
          "%s: %s has %s after %s".formatted(key, node, value, values.get(position)));
      seen.remove(key);
    }
  }

  private Map<String, String> head() {
    return commits.isEmpty() ? Map.of() : commits.get(commits.size() - 1);
  }

  private Map<String, String> newValues(List<String> keys) {
    Map<String, String> values = new TreeMap<>(head());
    keys.forEach(key -> values.put(key, key + "-" + commits.size() + "-value"));
    return values;
  }

  private void commit(Map<String, String> values) throws IOException {
    for (Map.Entry<String, String> entry : values.entrySet()) {
      Files.writeString(
          repository.resolve("p/" + entry.getKey() + ".json"),
          "{\"v\": \"%s\"}".formatted(entry.getValue()));
    }
    if (usesSets()) {
      Path product = Files.createDirectories(repository.resolve(SetWitness.PRODUCT));
      for (Map.Entry<String, String> key :
          SetWitness.contents(commits.size(), SET_SIZE).entrySet()) {
        Files.writeString(product.resolve(key.getKey() + ".json"), key.getValue());
      }
    }
    git(repository, "add .");
    git(repository, "commit -q -m change");
    nodes.history.log(
        "git: commit %d for %s: %s".formatted(commits.size(), nodes.watchers(), values.values()));
    commits.add(values);
  }

  /** Advances a clone to a commit, unless the clone already contains that commit. */
  private void pull(ClusterHistoryNode node, String commit) {
    nodes.history.log("git: %s pulls %s".formatted(node, commit));
    git(node.checkout(), "fetch -q");
    git(node.checkout(), "merge -q --ff-only " + commit);
  }

  private void git(Path folder, String arguments) {
    nodes.running().get(0).shell(GIT + "-C '%s' %s".formatted(folder, arguments));
  }
}
