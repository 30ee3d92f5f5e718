package io.github.serfhandler.cluster.rollout;

import io.github.serfhandler.cluster.rollout.RolloutParticipant.Effects;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.files.managed.ManagedFiles;
import io.github.serfhandler.files.managed.Progress;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.registry.HealthGate;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.service.registry.ServiceState;
import java.util.HashSet;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Whether a change of the configuration works on this node: files are rendered, checked and
 * replaced, reloads and commands have succeeded, and then each health check has passed. Needs no
 * Serf agent. Thread-safe.
 */
public final class NodeEffects {
  private final ManagedFiles files;
  private final Predicate<Key> hasRule;
  private final LocalServices services;

  /**
   * Creates it.
   *
   * @param hasRule whether a command runs after a change of a key
   */
  public NodeEffects(ManagedFiles files, Predicate<Key> hasRule, LocalServices services) {
    this.files = files;
    this.hasRule = hasRule;
    this.services = services;
  }

  /**
   * Returns whether this node can prove that a change of the key works: a file or a rule uses it,
   * and all services are in use and work.
   */
  boolean proves(Key key) {
    return (hasRule.test(key) || files.shows(key.toString())) && doubt().isEmpty();
  }

  /** Returns a service that somebody has taken out of use; else empty. */
  String drained() {
    return services.services().stream()
        .filter(ServiceState::drained)
        .map(service -> service.service() + " is drained")
        .findFirst()
        .orElse("");
  }

  /** Returns a service that does not work or is not in use, and so proves nothing; else empty. */
  private String doubt() {
    for (ServiceState service : services.services()) {
      if (service.drained()) {
        return service.service() + " is drained";
      } else if (service.status() == HealthStatus.CRITICAL) {
        return service.service() + " is critical, as before";
      }
    }
    return "";
  }

  /** Returns the effects of a change that follows now. */
  Change before(Key key) {
    HealthGate proof = services.proof();
    Set<String> broken = new HashSet<>(proof.brokenBefore());
    Progress progress = files.progress(key.toString());
    if (progress.hasFailed()) {
      broken.add(progress.reason());
    }
    broken.remove("");
    return new Change(key.toString(), broken, proof);
  }

  /**
   * Returns the effects of a change that an earlier process has made.
   *
   * @param brokenBefore see {@link Change#brokenBefore}
   */
  Change earlier(Key key, Set<String> brokenBefore) {
    return new Change(key.toString(), brokenBefore, services.proof(brokenBefore));
  }

  /**
   * What does not work. Immutable.
   *
   * @param reason one line without configuration; empty if all works. With {@link Effects#WORK},
   *     what did not work before
   */
  record Observation(Effects effects, String reason) {}

  /** The effects of one change. What did not work before does not count. Not thread-safe. */
  final class Change {
    private final String key;
    private final Set<String> brokenBefore;
    private final HealthGate proof;
    private boolean isDone;

    private Change(String key, Set<String> brokenBefore, HealthGate proof) {
      this.key = key;
      this.brokenBefore = brokenBefore;
      this.proof = proof;
      files.takesTurns(key, true);
    }

    /** Returns what does not count: checks, and the reason why files could not be made. */
    Set<String> brokenBefore() {
      return brokenBefore;
    }

    /**
     * The change is undone now. What it has broken counts until it works again, since it is out of
     * use until then.
     */
    void undone() {
      isDone = false;
    }

    /** Its effects are not of interest any more. */
    void end() {
      files.takesTurns(key, false);
    }

    /** Returns what a check says that has worked before: what a reload prints may hold secrets. */
    private String brokenSince() {
      return services.checks().stream()
          .filter(check -> proof.brokenBefore().isEmpty())
          .filter(check -> check.status() == HealthStatus.CRITICAL)
          .map(check -> "; a check fails: " + check.output())
          .findFirst()
          .orElse("");
    }

    Observation observe() throws InterruptedException {
      Progress progress = files.progress(key);
      if (progress.hasFailed() && !brokenBefore.contains(progress.reason())) {
        return new Observation(Effects.FAILED, progress.reason() + brokenSince());
      }
      // Later the same files may follow other changes of the cluster.
      if (!isDone && !progress.isDone() && !progress.hasFailed()) {
        return new Observation(Effects.PENDING, progress.reason());
      }
      if (!isDone) {
        isDone = true;
        proof.begin();
      }
      HealthGate.Result result = proof.result();
      if (result.reason().isEmpty()) {
        return new Observation(Effects.WORK, doubt());
      }
      return new Observation(
          result.isFailure() ? Effects.FAILED : Effects.PENDING, result.reason());
    }
  }
}
