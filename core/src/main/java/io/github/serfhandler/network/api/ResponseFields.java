package io.github.serfhandler.network.api;

import io.github.serfhandler.catalog.InstanceMetadata.TaggedAddress;
import io.github.serfhandler.catalog.InstanceMetadata.Weights;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.network.api.Datacenter.CheckEntry;
import io.github.serfhandler.network.api.Datacenter.NodeEntry;
import io.github.serfhandler.network.api.Datacenter.ServiceEntry;
import io.github.serfhandler.network.api.ResponseWriter.ShownCheck;
import io.github.serfhandler.network.api.filter.FilterFields;
import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import org.jspecify.annotations.Nullable;

/**
 * The response fields that filter expressions can select, under their names in the responses.
 * Catalog fields read the catalog entries directly, because converting each entry to its response
 * form first would take 50% longer.
 */
final class ResponseFields {
  private static final FilterFields<TaggedAddress> TAGGED_ADDRESS =
      new FilterFields<TaggedAddress>()
          .text("Address", TaggedAddress::address)
          .number("Port", TaggedAddress::port);

  private static final FilterFields<Weights> WEIGHTS =
      new FilterFields<Weights>()
          .number("Passing", Weights::passing)
          .number("Warning", Weights::warning);

  /** The fields of {@code /v1/catalog/nodes}. */
  static final FilterFields<NodeEntry> NODE =
      new FilterFields<NodeEntry>()
          .text("ID", NodeEntry::id)
          .text("Node", NodeEntry::name)
          .text("Address", node -> address(node.addr()))
          .datacenter()
          .map("TaggedAddresses", NodeEntry::taggedAddresses)
          .map("Meta", NodeEntry::meta);

  /** The fields of a node's services. */
  static final FilterFields<ServiceEntry> SERVICE =
      new FilterFields<ServiceEntry>()
          .text("ID", ServiceEntry::id)
          .text("Service", ServiceEntry::service)
          .text("Kind", entry -> "") // There is no service mesh.
          .texts("Tags", entry -> entry.metadata().labels().tags())
          .map("Meta", entry -> entry.metadata().labels().meta())
          .text("Address", entry -> address(entry.instance().addr()))
          .number("Port", entry -> entry.instance().port())
          .objects("TaggedAddresses", ServiceEntry::taggedAddresses, TAGGED_ADDRESS)
          .flag("EnableTagOverride", ServiceEntry::hasTagOverride)
          .object("Weights", ServiceEntry::weights, WEIGHTS);

  /** The fields of checks. */
  static final FilterFields<ShownCheck> CHECK =
      check()
          .text("Type", one -> one.check().type())
          .text("ServiceID", ShownCheck::serviceId)
          .text("ServiceName", ShownCheck::serviceName)
          .texts("ServiceTags", ShownCheck::serviceTags);

  /**
   * The fields of instances, under both their catalog names and their names in {@code
   * /v1/health/service}, because Prometheus 3.7 to 3.11 sends the same filter to both endpoints.
   */
  static final FilterFields<ServiceEntry> INSTANCE =
      new FilterFields<ServiceEntry>()
          .object("Node", ServiceEntry::node, NODE, NodeEntry::name)
          .object("Service", entry -> entry, SERVICE, ServiceEntry::service)
          .anyOf("Checks", CheckEntry::allOf, CHECK)
          .text("ID", entry -> entry.node().id())
          .text("Address", entry -> address(entry.node().addr()))
          .datacenter()
          .map("TaggedAddresses", entry -> entry.node().taggedAddresses())
          .map("NodeMeta", entry -> entry.node().meta())
          .text("ServiceID", ServiceEntry::id)
          .text("ServiceName", ServiceEntry::service)
          .text("ServiceKind", entry -> "")
          .text("ServiceAddress", entry -> address(entry.instance().addr()))
          .number("ServicePort", entry -> entry.instance().port())
          .texts("ServiceTags", entry -> entry.metadata().labels().tags())
          .map("ServiceMeta", entry -> entry.metadata().labels().meta())
          .objects("ServiceTaggedAddresses", ServiceEntry::taggedAddresses, TAGGED_ADDRESS)
          .flag("ServiceEnableTagOverride", ServiceEntry::hasTagOverride)
          .object("ServiceWeights", ServiceEntry::weights, WEIGHTS);

  /** The fields of {@code /v1/agent/members}. */
  static final FilterFields<Member> MEMBER =
      new FilterFields<Member>()
          .text("Name", Member::name)
          .text("Addr", member -> address(member.addr()))
          .number("Port", Member::port)
          .number("Status", member -> ResponseWriter.status(member.status()))
          .map("Tags", Member::tags);

  /** The fields of {@code /v1/agent/services}. */
  static final FilterFields<LocalResponses.Own> LOCAL_SERVICE =
      new FilterFields<LocalResponses.Own>()
          .text("ID", own -> own.service().id())
          .text("Service", own -> own.service().name())
          .text("Kind", own -> "")
          .texts("Tags", own -> own.service().tags())
          .map("Meta", own -> own.service().meta())
          .text("Address", own -> own.service().address())
          .number("Port", own -> own.service().port())
          .text("Datacenter", LocalResponses.Own::datacenter)
          .flag("EnableTagOverride", own -> own.service().hasTagOverride())
          .objects("TaggedAddresses", own -> own.service().taggedAddresses(), TAGGED_ADDRESS)
          .object("Weights", own -> own.service().weights(), WEIGHTS);

  /** The fields of {@code /v1/agent/checks}. */
  static final FilterFields<ShownCheck> LOCAL_CHECK =
      check()
          .text("ServiceID", ShownCheck::serviceId)
          .text("ServiceName", ShownCheck::serviceName)
          .texts("ServiceTags", ShownCheck::serviceTags)
          .text("Type", one -> one.check().type());

  private ResponseFields() {}

  /** Returns the first fields of {@link #CHECK} and {@link #LOCAL_CHECK}. */
  private static FilterFields<ShownCheck> check() {
    return new FilterFields<ShownCheck>()
        .text("Node", ShownCheck::node)
        .text("CheckID", one -> one.check().id())
        .text("Name", one -> one.check().name())
        .text("Status", one -> one.check().status())
        .text("Notes", one -> one.check().notes())
        .text("Output", one -> one.check().output());
  }

  private static String address(@Nullable InetAddress address) {
    return address == null ? "" : Addresses.text(address);
  }
}
