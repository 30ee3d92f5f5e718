package io.github.serfhandler.app.commands.service;

import io.github.serfhandler.app.doctor.Findings.Result;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.TagProblem;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.service.DownReasons;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.util.Names;
import io.github.serfhandler.util.advice.NameSuggestions;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;

/**
 * Explains why no node, or a particular node, announces a service: the node cannot announce it yet,
 * a tag is invalid, or a name is misspelt. A node that does not respond may still have the service.
 * Immutable.
 *
 * @param known the nodes known to run serf-handler, from which a response is expected
 * @param ask queries other nodes for their reasons
 * @param ownReason returns why this node does not announce a service; empty if it does not have the
 *     service
 */
record WhyMissing(
    Snapshot snapshot,
    KnownNodes known,
    boolean isDaemonless,
    Function<Set<String>, DownReasons> ask,
    UnaryOperator<String> ownReason) {

  /**
   * Explains why the wanted service is missing.
   *
   * @param typed the node name that the user typed; empty for any node
   */
  WhyInstance explain(ServiceRegistration wanted, Optional<String> typed) {
    String service = wanted.toString();
    if (typed.isEmpty()) {
      Set<String> alive =
          snapshot.nodes().stream()
              .filter(node -> node.status() == MemberStatus.ALIVE)
              .map(Node::name)
              .collect(Collectors.toCollection(TreeSet::new));
      DownReasons answers = ask.apply(alive);
      for (String node : alive) {
        String reason = reason(answers, node, service);
        if (!reason.isEmpty()) {
          return on(node, service, reason);
        }
      }
      Set<String> names = new TreeSet<>();
      snapshot.nodes().forEach(node -> names.addAll(names(node)));
      List<TagProblem> problems =
          snapshot.catalog().problems().stream()
              .filter(problem -> problem.value().contains(wanted.service()))
              .toList();
      String truncated = truncated(answers, alive);
      alive.removeIf(node -> !isSilent(answers, node));
      return WhyInstance.unannounced(
          service,
          "no node announces it"
              + (alive.isEmpty() ? "" : ", but " + Names.of(alive) + " did not respond")
              + truncated
              + hint(service, names, problems),
          alive.isEmpty()
              ? "to list all services, run: serf-handler services"
              : "to find out why, run: serf-handler status");
    }
    Node node = snapshot.node(typed.get()).orElse(null);
    if (node == null) {
      List<String> names = snapshot.nodes().stream().map(Node::name).toList();
      return WhyInstance.unannounced(
          service + " on " + typed.get(),
          "the local Serf agent knows no such node" + NameSuggestions.hint(typed.get(), names),
          "to list all nodes, run: serf-handler nodes");
    }
    String name = node.name();
    boolean isSelf = name.equals(snapshot.self());
    DownReasons answers = isSelf ? DownReasons.NONE : ask.apply(Set.of(name));
    String reason = isSelf ? ownReason.apply(service) : reason(answers, name, service);
    String finding =
        name
            + " does not announce it"
            + (isSilent(answers, name) ? ", and serf-handler did not respond there" : "")
            + truncated(answers, Set.of(name))
            + hint(service, names(node), node.problems());
    return on(name, service, reason.isEmpty() ? finding : reason);
  }

  /**
   * Adds the problems of containers to an explanation. A rejected container has no service, so the
   * words of the name are compared: {@code admin-blog} matches the container {@code blog-admin-1}.
   */
  static WhyInstance withContainers(WhyInstance missing, String name, List<Problem> problems) {
    List<WhyInstance.Step> steps = new ArrayList<>(missing.steps());
    for (Problem one : problems) {
      if (concerns(one, name)) {
        steps.add(
            0,
            WhyInstance.condition(Result.FAIL, "container", one.fix("").toString(), one.remedy()));
      } else if ((isOfContainer(one) && !one.isNote()) || one.code() == ProblemCode.MORE_PROBLEMS) {
        String finding = "possibly related: " + one.because("").fix("");
        steps.add(WhyInstance.condition(Result.WARN, "container", finding, one.remedy()));
      }
    }
    return new WhyInstance(missing.name(), List.of(), steps);
  }

  /** Returns whether a problem concerns a container whose name has all words of this name. */
  static boolean concerns(Problem problem, String name) {
    return isOfContainer(problem) && words(problem.about()).containsAll(words(name));
  }

  private static boolean isOfContainer(Problem problem) {
    return problem.code().name().startsWith("CONTAINER_");
  }

  private static List<String> words(String name) {
    return List.of(name.toLowerCase(Locale.ROOT).split("[-_.]", -1));
  }

  /** Returns whether a node that may run serf-handler has not responded. */
  private boolean isSilent(DownReasons answers, String node) {
    boolean hasRecord =
        snapshot.node(node).filter(one -> one.tags().containsKey(Node.RECORD)).isPresent();
    // Without a daemon, this node keeps no list of nodes, so only a tag reveals other daemons.
    boolean isNew = !known.nodes().containsKey(node) && (hasRecord || !isDaemonless);
    return !node.equals(snapshot.self())
        && !answers.byNode().containsKey(node)
        && (known.hasHandler(node) || isNew);
  }

  private static String truncated(DownReasons answers, Set<String> nodes) {
    List<String> names = nodes.stream().filter(answers::isTruncated).toList();
    return names.isEmpty()
        ? ""
        : " (not all services fit in the response of " + Names.of(names) + ")";
  }

  private static WhyInstance on(String node, String service, String finding) {
    return WhyInstance.unannounced(
        service + " on " + node,
        finding,
        "to list that node's services, run on " + node + ": serf-handler checks");
  }

  /**
   * Returns the reason that a node reported for not announcing a service; empty if it reported
   * none.
   */
  private static String reason(DownReasons answers, String node, String service) {
    return answers.byNode().getOrDefault(node, Map.of()).entrySet().stream()
        .filter(one ->
            one.getKey().equals(service) || ServiceTags.withoutPort(one.getKey()).equals(service))
        .map(one -> one.getValue().text())
        .findFirst()
        .orElse("");
  }

  private static Set<String> names(Node node) {
    return node.services().stream().map(Object::toString).collect(Collectors.toSet());
  }

  /**
   * Returns a hint: the same service on another port, an invalid tag, a product, or a similar name.
   */
  private String hint(String service, Set<String> names, List<TagProblem> problems) {
    String name = ServiceTags.withoutPort(service);
    List<String> others =
        names.stream().filter(one -> ServiceTags.withoutPort(one).equals(name)).toList();
    if (!others.isEmpty()) {
      return " on this port, only " + String.join(", ", others);
    }
    String word = name.substring(name.indexOf('/') + 1);
    if (snapshot.catalog().products().contains(word)
        && problems.stream().noneMatch(one -> one.value().contains(name))) {
      return "; %1$s is a product, so specify one of its services as %1$s/SERVICE".formatted(word);
    } else if (!problems.isEmpty()) {
      return "; invalid tag: " + problems.get(0).message();
    }
    return NameSuggestions.hint(
        name, names.stream().map(ServiceTags::withoutPort).distinct().toList());
  }
}
