package io.github.serfhandler.app.commands.service;

import io.github.serfhandler.app.doctor.Findings.Result;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.RetainedInstance;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.Verdict;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.status.InstanceState;
import io.github.serfhandler.cluster.status.NamedInstance;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.Reason.Code;
import io.github.serfhandler.service.DownReasons;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.Names;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Traces an instance from its node's tags to this node's files, servers and load balancers, and
 * shows where it drops out. Immutable.
 *
 * <p>The first steps are the conditions for putting the instance in rotation: it is announced, Serf
 * can reach its node, it is not down, and this node subscribes to its product. The remaining steps
 * show whether each output reflects that decision. For example, a file whose check command rejects
 * it may lack a new instance, or still contain a drained one.
 *
 * @param name the service and its node: {@code shop/web:8080 on web3}
 * @param names the containers or service IDs at the address
 */
public record WhyInstance(String name, List<String> names, List<Step> steps) {
  private static final String HAPROXY = "HAProxy";
  private static final String START_REMEDY = "start the daemon: systemctl start serf-handler";
  private static final Set<Result> USED = Set.of(Result.OK, Result.WARN);

  /**
   * A step on the way. Immutable.
   *
   * @param isOutput whether the step is about an output, such as a file, and not a condition
   * @param finding what was found: a sentence, without its subject if this is an output
   * @param remedy what mends it, with a command at its end; may be empty
   * @param namesSubject whether the finding already begins with the subject
   */
  record Step(
      Result result,
      boolean isOutput,
      String subject,
      String finding,
      String remedy,
      boolean namesSubject) {
    /** Returns the finding as a complete sentence. */
    String text() {
      return isOutput && !namesSubject ? subject + " " + finding : finding;
    }
  }

  /**
   * The facts that this node has gathered for a trace.
   *
   * @param reasons why instances are down
   * @param silent the nodes on which serf-handler has run before but does not respond
   * @param files the generated files that list services
   * @param servers the enabled discovery interfaces, {@code DNS} and {@code HTTP API}
   * @param connectionErrors the connection errors of the instances that this node probed
   * @param daemonProblem why no daemon keeps these outputs up to date; empty if one does, or none
   *     is expected
   * @param isDaemonless whether {@code event} or {@code members} updates the files instead
   */
  record Knowledge(
      Snapshot snapshot,
      WhyIndex index,
      DownReasons reasons,
      Set<String> silent,
      List<WhyFile> files,
      List<String> servers,
      Map<Instance, String> connectionErrors,
      String daemonProblem,
      boolean isDaemonless) {}

  public WhyInstance {
    steps = List.copyOf(steps);
  }

  /** Returns the trace of an instance that its node does not announce. */
  static WhyInstance unannounced(String name, String finding, String remedy) {
    return new WhyInstance(
        name, List.of(), List.of(condition(Result.FAIL, "tag", finding, remedy)));
  }

  /** Traces an instance that a node announces, with those of its IDs that are of interest. */
  static WhyInstance of(
      Node node, ServiceRegistration service, List<NamedInstance> ids, Knowledge known) {
    String name = service + " on " + node.name();
    List<String> names = ids.stream().map(NamedInstance::name).distinct().toList();
    Instance instance = node.instance(service);
    List<Step> steps = new ArrayList<>();
    steps.add(condition(Result.OK, "tag", node.name() + " announces " + service, ""));
    steps.add(ofNode(node, instance, known));
    if (node.status() == MemberStatus.ALIVE) {
      steps.add(ofService(node, service, instance, known));
      List<NamedInstance> down = ids.stream().filter(NamedInstance::isDown).toList();
      boolean isOut = !service.down() && !ids.isEmpty() && down.equals(ids);
      for (NamedInstance one : down) {
        String remedy = remedy(node, service, one.reason(), known);
        steps.add(condition(isOut ? Result.FAIL : Result.WARN, "instance", one.describe(), remedy));
      }
      if (isOut) {
        return new WhyInstance(name, names, steps); // The outputs list the address for other IDs.
      }
    }
    boolean isSeen = known.snapshot.subscription().sees(service.product(), service.service());
    steps.add(ofProduct(service, isSeen, known.snapshot));
    if (isSeen) {
      WhySelection.step(instance, known.snapshot).ifPresent(steps::add);
      addOutputSteps(steps, service, instance, known);
    }
    return new WhyInstance(name, names, steps);
  }

  /** Returns the name for people: {@code shop/web:8080 on web3 (blog-web-1)}. */
  String title() {
    return names.isEmpty() ? name : name + " (" + Names.of(names) + ")";
  }

  static Step condition(Result result, String subject, String finding, String remedy) {
    return new Step(result, false, subject, finding, remedy, /* namesSubject= */ false);
  }

  private static Step output(Result result, String subject, String finding, String remedy) {
    return new Step(result, true, subject, finding, remedy, /* namesSubject= */ false);
  }

  private static Step ofNode(Node node, Instance instance, Knowledge known) {
    if (node.status() == MemberStatus.ALIVE) {
      return condition(Result.OK, "node", node.name() + " is alive", "");
    }
    Snapshot snapshot = known.snapshot;
    String status =
        node.name()
            + (node.status() == MemberStatus.FAILED
                ? " has failed: the local Serf agent cannot reach it"
                : node.status() == MemberStatus.LEAVING ? " is leaving" : " has left the cluster");
    boolean seesOthers =
        snapshot.nodes().stream()
            .anyMatch(
                one -> one.status() == MemberStatus.ALIVE && !one.name().equals(snapshot.self()));
    String remedy =
        seesOthers
            ? "check that " + node.name() + " is running, and its Serf agent: systemctl status serf"
            : "this node cannot reach any other node; " + PassResult.CUT_OFF_REMEDY;
    RetainedInstance retained =
        snapshot.rotation().service(instance.source().path()).retained().get(instance);
    if (retained == null || !snapshot.verdict(instance).isPassing()) {
      return condition(Result.FAIL, "node", status, remedy);
    }
    String until = retained.until().truncatedTo(ChronoUnit.SECONDS).toString();
    return condition(
        Result.WARN,
        "node",
        "%s; the instance is retained by the mass-loss guard until %s, because %s"
            .formatted(status, until, retained.cause().reason()),
        remedy);
  }

  private static Step ofService(
      Node node, ServiceRegistration service, Instance instance, Knowledge known) {
    Verdict verdict = known.snapshot.verdict(instance);
    boolean isHealthy = !service.down() && verdict.rule() != Verdict.Rule.EXCLUDED;
    if (isHealthy && known.silent.contains(node.name())) {
      return condition(
          Result.WARN,
          "service",
          "its health is unknown: serf-handler does not respond on " + node.name(),
          "check the daemon on " + node.name() + ": systemctl status serf-handler");
    } else if (isHealthy) {
      String warning =
          service.metadata().isWarning()
              ? ", but a check warns: " + service.decodedReason().text()
              : "";
      return condition(
          Result.OK, "service", service + " is " + InstanceState.HEALTHY.word() + warning, "");
    }
    Optional<Reason> reported = known.reasons.of(service.product(), service.service(), instance);
    Reason why =
        reported.orElse(
            Reason.other("its node lists it in the Serf tag down and has not reported the reason"));
    String reason =
        InstanceState.of(node.status(), service, reported.orElse(Reason.NONE)).describe(why);
    Catalog catalog = known.snapshot.catalog();
    boolean hasHealthy = !catalog.healthy(service.product(), service.service()).isEmpty();
    boolean hasRoles = ServiceMetadata.isActiveStandby(service.metadata().labels().meta());
    if (service.isStandby() && hasHealthy) {
      return condition(Result.FAIL, "service", reason + "; another instance is active", "");
    } else if (service.isStandby() && hasRoles) {
      reason += "; no instance is active, and an active/standby service does not fail open";
    } else if (service.starting() && !hasHealthy && known.index.count(service) > 1) {
      reason +=
          "; it is excluded from fail-open because it has never been healthy, or"
              + " failed while others were healthy";
    } else if (verdict.rule() == Verdict.Rule.DOWN
        && catalog.isAllDown(service.product(), service.service())) {
      reason += "; no instance is healthy, and fail_open is off on this node";
    }
    return condition(
        verdict.isPassing() ? Result.WARN : Result.FAIL,
        "service",
        reason + (verdict.rule() == Verdict.Rule.FAIL_OPEN ? "; " + verdict.reason() : ""),
        remedy(node, service, why, known));
  }

  private static String remedy(
      Node node, ServiceRegistration service, Reason reason, Knowledge known) {
    String there = " on " + node.name() + ": ";
    if (reason.code() == Code.DRAINED) {
      return "to put it back into rotation, run"
          + there
          + known.index.undrainCommand(node, service);
    } else if (reason.code() == Code.SHUTDOWN) {
      return "it returns to rotation when its checks pass after the next boot";
    } else if (reason.code() == Code.SET_BY_HAND) {
      return "remove it from the Serf agent's configuration, then run"
          + there
          + "systemctl restart serf";
    }
    return reason.isPlanned()
        ? "wait a few seconds"
        : "for the check results, run" + there + "serf-handler checks";
  }

  private static Step ofProduct(ServiceRegistration service, boolean isSeen, Snapshot snapshot) {
    String product = service.product();
    if (isSeen) {
      return condition(Result.OK, "product", "this node subscribes to " + product, "");
    }
    String remedy =
        "add %s to this node's Serf tag products, or to the setting products".formatted(product);
    return condition(
        Result.FAIL,
        "product",
        snapshot.subscription().observed().contains(product)
            ? "this node only observes %s, so it sees only the service named public"
                .formatted(product)
            : "this node does not subscribe to the product " + product,
        remedy);
  }

  private static void addOutputSteps(
      List<Step> steps, ServiceRegistration service, Instance instance, Knowledge known) {
    Verdict verdict = known.snapshot.verdict(instance);
    boolean isWanted = verdict.isInRotation();
    // HAProxy's own state is more recent than the saved verdict, but not every user may query it.
    if (verdict.rule() == Verdict.Rule.EJECTED
        && known.files.stream().allMatch(file -> file.unused().isEmpty())) {
      String remedy = "see the application's log on " + instance.node();
      steps.add(new Step(Result.FAIL, true, HAPROXY, verdict.reason(), remedy, true));
    }
    for (WhyFile file : known.files) {
      Step step = ofFile(file, instance, isWanted, known);
      if (step != null) {
        steps.add(step);
      }
    }
    if (!isWanted) {
      return;
    }
    String refusal = known.connectionErrors.get(instance);
    if (refusal != null) {
      steps.add(
          output(
              Result.WARN,
              "this node",
              "cannot connect to %s:%d: %s"
                  .formatted(Addresses.text(instance.addr()), instance.port(), refusal),
              "make the service listen on all addresses and open its port; check on "
                  + node(instance)));
    }
    if (service.weight() == 0) {
      String tag = service.product() + "." + service.service() + ".weight";
      boolean isTag =
          known
              .snapshot
              .node(instance.node())
              .filter(one -> one.tags().containsKey(tag))
              .isPresent();
      steps.add(
          output(
              Result.FAIL,
              "load balancers",
              "send it no requests: its weight is 0",
              isTag
                  ? "set a positive weight in the tag " + tag
                  : "set a positive weight in the service's definition or registration"));
    } else if (service.port() == 0 && known.files.stream().anyMatch(file -> !file.hasService())) {
      steps.add(
          output(
              Result.WARN,
              "load balancers",
              "omit it because it has no port",
              "announce it as " + service + ":PORT"));
    }
    for (String server : known.servers) {
      steps.add(
          known.daemonProblem.isEmpty()
              ? output(Result.OK, server, "returns it", "")
              : output(Result.FAIL, server, "does not respond", START_REMEDY));
    }
    if (!known.daemonProblem.isEmpty()) {
      steps.add(condition(Result.WARN, "agent", known.daemonProblem, START_REMEDY));
    }
  }

  private static String node(Instance instance) {
    return instance.node() + ": ss -ltn 'sport = :%d'".formatted(instance.port());
  }

  /** Returns the step for one file; null if the file correctly omits the instance. */
  private static @Nullable Step ofFile(
      WhyFile file, Instance instance, boolean isWanted, Knowledge known) {
    if (!file.hasService()) {
      return file.isNamed() && isWanted
          ? output(Result.SKIP, file.name(), "does not include this service", "")
          : null;
    }
    String cause =
        "the daemon has not updated the file yet; if that lasts, run: serf-handler status";
    String remedy = "to see the expected content, run: serf-handler render --dry-run";
    if (known.isDaemonless) {
      cause = "no event or cron job has updated the file yet";
      remedy = "update the files: serf-handler members";
    } else if (!known.daemonProblem.isEmpty()) {
      cause = "no daemon is updating the file";
      remedy = START_REMEDY;
    } else if (file.isCurrent()) {
      remedy = "correct the error above; serf-handler retries automatically";
    }
    String reason = file.problem().isEmpty() && !file.isCurrent() ? cause : file.problem();
    String because = reason.isEmpty() ? "" : ": " + reason;
    if (file.unused().isPresent()) {
      Problem unused = file.unused().get().get(instance);
      if (isWanted) {
        return unused == null
            ? output(Result.OK, HAPROXY, "has it in rotation", "")
            : new Step(
                Result.FAIL,
                /* isOutput= */ true,
                HAPROXY,
                unused.text() + because,
                unused.remedy().isEmpty() ? remedy : unused.remedy(),
                /* namesSubject= */ true);
      }
      return unused == null
          ? output(Result.FAIL, HAPROXY, "still has it in rotation" + because, remedy)
          : null;
    }
    boolean isShown = file.shown().contains(instance);
    if (file.isCurrent() && reason.isEmpty()) {
      return isWanted ? output(Result.OK, file.name(), "lists it", "") : null;
    } else if (file.isCurrent()) {
      String verb = isWanted ? "may not have it in rotation yet" : "may still have it in rotation";
      return output(Result.FAIL, "the program that reads " + file.name(), verb + because, remedy);
    } else if (!isWanted) {
      return isShown ? output(Result.FAIL, file.name(), "still lists it" + because, remedy) : null;
    } else if (isShown) {
      return output(Result.WARN, file.name(), "is out of date" + because, remedy);
    }
    String verb = file.isCertain() ? "does not list it" : "may not list it";
    return output(Result.FAIL, file.name(), verb + because, remedy);
  }

  /** Returns whether the instance is in rotation in every output of this node. */
  boolean isUsed() {
    return worst() != Result.FAIL;
  }

  /** Returns whether any output has the instance in rotation. */
  private boolean isPartlyUsed() {
    return steps.stream().anyMatch(step -> step.isOutput && USED.contains(step.result));
  }

  /** Returns whether this node has put the instance in rotation, whatever the outputs do. */
  boolean isInRotation() {
    return first(Result.FAIL, false).isEmpty();
  }

  /** Returns whether nothing but the zone preference keeps the instance out of rotation. */
  boolean isUsable() {
    return steps.stream()
        .noneMatch(step -> step.result == Result.FAIL && !step.subject.equals(WhySelection.ZONE));
  }

  Result worst() {
    return steps.stream().map(Step::result).max(Result::compareTo).orElse(Result.OK);
  }

  private Optional<Step> first(Result result, boolean isOutput) {
    return steps.stream()
        .filter(step -> step.result == result && step.isOutput == isOutput)
        .findFirst();
  }

  /** Returns the step that determines the verdict; empty if there is no problem. */
  private Optional<Step> decisive() {
    return first(Result.FAIL, true)
        .or(() -> first(Result.FAIL, false))
        .or(() -> first(Result.WARN, false))
        .or(() -> first(Result.WARN, true));
  }

  /** Returns the steps with a warning or failure. Several instances may share them. */
  List<Step> faults() {
    return steps.stream().filter(step -> step.result.compareTo(Result.WARN) >= 0).toList();
  }

  /** Returns the verdict as one sentence without a full stop. */
  String answer() {
    return answer(title() + " is");
  }

  /**
   * Returns the verdict for several instances with the same faults, starting with a subject and
   * verb such as {@code A, B are}.
   */
  String answer(String they) {
    Optional<Step> end = first(Result.FAIL, false);
    Optional<Step> output = first(Result.FAIL, true);
    if (end.isPresent() && output.isPresent()) {
      return "%s out of rotation (%s), but %s"
          .formatted(they, end.get().finding, output.get().text());
    } else if (end.isPresent()) {
      return "%s out of rotation: %s".formatted(they, end.get().finding);
    } else if (output.isPresent()) {
      return "%s %sout of rotation: %s"
          .formatted(they, isPartlyUsed() ? "partly " : "", output.get().text());
    }
    return they + " in rotation" + decisive().map(step -> ", but " + step.text()).orElse("");
  }

  /** Returns the remedy for the deciding step; may be empty. */
  String remedy() {
    return decisive().map(Step::remedy).orElse("");
  }
}
