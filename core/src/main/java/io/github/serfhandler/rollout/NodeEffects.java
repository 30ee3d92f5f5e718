package io.github.serfhandler.rollout;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.StagedVersion;
import io.github.serfhandler.config.StagedVersion.Baseline;
import io.github.serfhandler.files.managed.ManagedFiles;
import io.github.serfhandler.files.managed.Progress;
import io.github.serfhandler.rollout.RolloutParticipant.Effects;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.registry.HealthGate;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.service.registry.ServiceState;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Observes whether a configuration change succeeds on this node: files are rendered, validated and
 * replaced, reloads and commands succeed, and then the {@link HealthGate} passes. Needs no Serf
 * agent. Thread-safe.
 */
public final class NodeEffects {
  private final ManagedFiles files;
  private final Predicate<Key> hasRule;
  private final LocalServices services;

  /**
   * Creates an observer for the local files and services.
   *
   * @param hasRule tests whether a command runs after a key changes
   */
  public NodeEffects(ManagedFiles files, Predicate<Key> hasRule, LocalServices services) {
    this.files = files;
    this.hasRule = hasRule;
    this.services = services;
  }

  /**
   * Returns whether this node can verify a change of some keys: a file, a rule or a watcher uses
   * one of them, and all local services are healthy and in rotation.
   */
  boolean canVerify(Set<Key> keys, Predicate<Key> isWatched) {
    return (keys.stream().anyMatch(this::uses) || keys.stream().anyMatch(isWatched))
        && unverifiableService(service -> true).isEmpty();
  }

  private static List<String> names(Collection<Key> keys) {
    return keys.stream().map(Key::toString).toList();
  }

  private boolean uses(Key key) {
    return hasRule.test(key) || files.dependsOn(key.toString());
  }

  /** Returns a message that names a drained service; empty if there is none. */
  String drained() {
    return services.services().stream()
        .filter(ServiceState::drained)
        .map(service -> service.service() + " is drained")
        .findFirst()
        .orElse("");
  }

  /**
   * Returns a message that names an unhealthy or drained service, which cannot verify a change;
   * empty if there is none.
   */
  private String unverifiableService(Predicate<String> isRelevant) {
    for (ServiceState service : services.services()) {
      if (!isRelevant.test(service.service().product() + "/" + service.service().name())) {
        continue;
      }
      if (service.drained()) {
        return service.service() + " is drained";
      } else if (service.status() == HealthStatus.CRITICAL) {
        return service.service() + " was already unhealthy";
      }
    }
    return "";
  }

  /**
   * Starts observing a change that is about to be applied.
   *
   * @param stopped the services that the change is meant to stop or reduce
   */
  Change before(List<Key> keys, Set<String> stopped) {
    HealthGate gate = HealthGate.ofCurrentState(services);
    Set<String> broken = new HashSet<>(gate.brokenBefore());
    Progress progress = files.progress(names(keys));
    if (progress.hasFailed()) {
      broken.add(progress.reason());
    }
    broken.remove("");
    return new Change(keys, new Baseline(broken, gate.baseline(), stopped), gate);
  }

  /** Resumes observing a change that an earlier process applied or rolled back. */
  Change resume(List<Key> keys, StagedVersion staged) {
    Baseline baseline = staged.baseline();
    Change change =
        new Change(
            keys, baseline, new HealthGate(services, baseline.broken(), baseline.instances()));
    if (staged.isReturned()) {
      change.undone();
    }
    return change;
  }

  /**
   * The observed outcome of a change. Immutable.
   *
   * @param reason a one-line description of what is unhealthy, without configuration values; empty
   *     if all is healthy. With {@link Effects#WORK}, it describes what was already unhealthy
   *     before the change
   * @param service the missing or unhealthy service; empty if the reason is not about a service
   * @param graceNanos see {@link HealthGate.Result}
   */
  record Observation(Effects effects, String reason, String service, long graceNanos) {
    Observation(Effects effects, String reason) {
      this(effects, reason, "", 0);
    }
  }

  /**
   * Tracks the effects of one change of one or more keys. Failures that existed before the change
   * are ignored. Not thread-safe.
   */
  final class Change {
    private final List<Key> keys;
    private final List<String> names;
    private final Baseline baseline;
    private final HealthGate gate;
    private boolean isDone;
    private boolean isUndone;
    private final Set<Key> unused;
    private boolean wasRead;

    private Change(List<Key> keys, Baseline baseline, HealthGate gate) {
      this.keys = keys;
      this.names = names(keys);
      this.unused = new HashSet<>(keys);
      this.baseline = baseline;
      this.gate = gate;
      gate.acceptStopped(baseline.stopped());
      files.setRolling(names, true);
    }

    /** Returns what another process needs to resume the observation. */
    Baseline baseline() {
      return baseline;
    }

    /**
     * Records that the change was rolled back. Whatever it broke still counts as a failure until it
     * recovers, because it is out of rotation until then.
     */
    void undone() {
      isUndone = true;
      isDone = false;
      gate.rolledBack();
    }

    /** Stops observing some keys of the change. */
    void end(List<Key> ended) {
      files.setRolling(names(ended), false);
    }

    /**
     * Returns the output of a check that started failing with the change. It is reported instead of
     * a reload's output, which may contain secrets.
     */
    private String brokenSince() {
      return services.checks().stream()
          .filter(check -> gate.brokenBefore().isEmpty())
          .filter(check -> check.status() == HealthStatus.CRITICAL)
          .map(check -> "; a check fails: " + check.output())
          .findFirst()
          .orElse("");
    }

    /**
     * Returns what the health of the node is based on.
     *
     * @param isDelivered whether a handler or a client of the HTTP API has received the value
     */
    BatchResponse.Evidence evidence(Key key, boolean isDelivered) {
      boolean isUsed = !unused.contains(key);
      return new BatchResponse.Evidence(
          isUsed || isDelivered, gate.isChecked(), isDelivered && !isUsed);
    }

    /** Returns what files, commands and programs still have to do; empty if they have finished. */
    Optional<String> pendingWork() {
      // File progress only matters until the change is done. Later, the same files may be updated
      // for other changes in the cluster.
      Progress progress = isDone ? Progress.DONE : files.progress(names);
      // After the rollback of a first version, files wait for a key that does not exist.
      return progress.isDone() || (isUndone ? progress.isStuck() : progress.hasFailed())
          ? Optional.empty()
          : Optional.of(progress.reason());
    }

    /**
     * Returns the outcome so far.
     *
     * @param pendingWork the {@link #pendingWork} of any key that changes together with this one,
     *     including this key
     * @param isRead whether a handler or a client of the HTTP API reads one of the keys
     */
    Observation observe(Optional<String> pendingWork, boolean isRead) {
      wasRead |= isRead;
      Progress progress = files.progress(names);
      // A reload cannot succeed with an old version with which the application was already down.
      boolean wasBroken =
          isUndone ? !baseline.broken().isEmpty() : baseline.broken().contains(progress.reason());
      if (progress.hasFailed() && !wasBroken) {
        return new Observation(Effects.FAILED, progress.reason() + brokenSince());
      }
      if (!isDone && pendingWork.isPresent()) {
        return new Observation(Effects.PENDING, pendingWork.get());
      }
      unused.removeIf(key -> progress.isDone() && uses(key));
      if (!isDone) {
        isDone = true;
        gate.begin();
      }
      HealthGate.Result result = gate.result(unused.size() < keys.size() || wasRead);
      if (result.reason().isEmpty()) {
        String doubt = unverifiableService(name -> !baseline.instances().containsKey(name));
        return new Observation(Effects.WORK, progress.hasFailed() ? progress.reason() : doubt);
      }
      return new Observation(
          result.isFailure() ? Effects.FAILED : Effects.PENDING,
          result.reason(),
          result.service(),
          result.graceNanos());
    }
  }
}
