package io.github.serfhandler.network.ui;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.RetainedInstance;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.reachability.ConsumerReport;
import io.github.serfhandler.cluster.status.RotationCount;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.network.ui.Overview.Section;
import java.util.ArrayList;
import java.util.List;

/**
 * Builds the dashboard sections that, together with the nodes, show how traffic flows from
 * consumers to instances. Stateless.
 */
final class ServiceSections {
  private ServiceSections() {}

  /**
   * Returns the section that lists the consumers of each service and which instances they can
   * reach.
   */
  static Section uses(List<ConsumerReport> uses) {
    return Section.of(uses, ServiceSections::json);
  }

  private static JsonValue json(ConsumerReport use) {
    List<JsonArray> unreached = new ArrayList<>();
    use.unreached()
        .forEach((node, why) -> unreached.add(JsonArray.ofTexts(List.of(node, why.text()))));
    return JsonObject.builder()
        .put("node", use.node())
        .put("program", use.program())
        .put("service", use.service())
        .put("instances", use.instances())
        .put("reached", use.reached())
        .put("unreached", JsonArray.of(unreached))
        .build();
  }

  /**
   * Returns {@code [NODE, SERVICE]} for each instance that stays in rotation although it is down or
   * gone: the last instances of a service, which fail open, and those that the mass-loss guard
   * retains.
   */
  static Section kept(Snapshot snapshot) {
    Catalog catalog = snapshot.catalog();
    List<List<String>> kept = new ArrayList<>();
    for (Node node : catalog.nodes()) {
      for (ServiceRegistration one : node.services()) {
        if (one.down()
            && node.status() == MemberStatus.ALIVE
            && RotationCount.failsOpen(one, catalog)) {
          kept.add(List.of(node.name(), one.toString()));
        }
      }
    }
    for (RetainedInstance retained : snapshot.view().retained()) {
      Instance instance = retained.instance();
      kept.add(List.of(instance.node(), instance.source().toString()));
    }
    return Section.of(kept, JsonArray::ofTexts);
  }
}
