package io.github.serfhandler.haproxy;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.render.ServiceName;
import java.util.List;
import java.util.Set;

/** Shows tests in other packages what HAProxy is told to do. */
public final class HaproxyOutput {
  private HaproxyOutput() {}

  /** Returns the nodes that get requests for shop/web from the HAProxy that has ejected some. */
  public static List<String> balanced(Snapshot snapshot, Set<Instance> ejected) {
    return Backend.of(
            new ServiceName("shop", "web"),
            snapshot.view().withDown().instances("shop", "web"),
            snapshot)
        .withoutWeight(ejected)
        .servers()
        .stream()
        .filter(one -> one.weight() > 0)
        .map(one -> one.instance().node())
        .toList();
  }
}
