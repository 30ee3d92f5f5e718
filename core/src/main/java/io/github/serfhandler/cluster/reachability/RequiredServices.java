package io.github.serfhandler.cluster.reachability;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.cluster.status.ClusterProblems;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.render.ServiceName;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.util.advice.NameSuggestions;
import java.util.Collection;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * Reports the services that the settings of this node depend on and that have no instance.
 * Thread-safe.
 *
 * <p>A service is required if a load balancer entry or the setting {@code uses} names it. A load
 * balancer that only covers a whole product requires nothing, because services such as preview
 * environments come and go. Instances that are unhealthy, drained or on a failed node are left to
 * {@link ClusterProblems}.
 */
public final class RequiredServices implements SnapshotListener {
  private final SortedSet<ServiceName> required;
  private final Tracked<List<Problem>> problems = new Tracked<>(List.of());

  /** Creates a tracker that reports nothing before the first discovery pass. */
  public RequiredServices(Collection<ServiceName> required) {
    this.required = new TreeSet<>(required);
  }

  @Override
  public void read(Snapshot snapshot) {
    List<ServiceName> empty =
        required.stream().filter(name -> hasNoInstance(snapshot.view(), name)).toList();
    if (empty.isEmpty()) {
      problems.set(List.of());
      return;
    }
    View all = snapshot.withFailed();
    problems.set(
        empty.stream()
            .filter(name -> hasNoInstance(all, name))
            .map(name -> problem(name, snapshot))
            .toList());
  }

  /** Returns one critical problem for each required service without an instance. */
  public List<Problem> problems() {
    return problems.get();
  }

  public Input problemChanges() {
    return problems;
  }

  private static boolean hasNoInstance(View view, ServiceName name) {
    return view.instances(name.product(), name.service()).isEmpty();
  }

  private static Problem problem(ServiceName name, Snapshot snapshot) {
    Problem problem =
        Problem.critical(
                ProblemCode.REQUIRED_SERVICE_MISSING,
                name + " is required by this node but has no instance")
            .naming(name.toString());
    if (snapshot.catalog().products().contains(name.product())
        && !snapshot.subscription().sees(name.product(), name.service())) {
      return problem
          .because("this node does not subscribe to the product " + name.product())
          .fix("add the product to the Serf tag products or to the setting products");
    }
    List<String> others = List.copyOf(snapshot.catalog().services(name.product()));
    return problem
        .because("no node has registered it" + NameSuggestions.hint(name.service(), others))
        .fix("start an instance, or correct or remove the name in the settings of that node");
  }
}
