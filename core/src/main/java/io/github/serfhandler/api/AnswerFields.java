package io.github.serfhandler.api;

import io.github.serfhandler.api.Datacenter.CheckEntry;
import io.github.serfhandler.api.Datacenter.NodeEntry;
import io.github.serfhandler.api.Datacenter.ServiceEntry;
import io.github.serfhandler.catalog.InstanceMetadata.TaggedAddress;
import io.github.serfhandler.catalog.InstanceMetadata.Weights;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** The fields of the answers that filters can select, with the names that the answers have. */
final class AnswerFields {
  private static final FilterFields<TaggedAddress> TAGGED_ADDRESS =
      new FilterFields<TaggedAddress>()
          .text("Address", TaggedAddress::address)
          .number("Port", TaggedAddress::port);

  private static final FilterFields<Weights> WEIGHTS =
      new FilterFields<Weights>()
          .number("Passing", Weights::passing)
          .number("Warning", Weights::warning);

  /** Of {@code /v1/catalog/nodes}. */
  static final FilterFields<NodeEntry> NODE =
      new FilterFields<NodeEntry>()
          .text("ID", NodeEntry::id)
          .text("Node", NodeEntry::name)
          .text("Address", node -> address(node.addr()))
          .datacenter()
          .map("TaggedAddresses", NodeEntry::taggedAddresses)
          .map("Meta", NodeEntry::meta);

  /** Of the services of a node. */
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

  /** Of checks. */
  static final FilterFields<CheckEntry> CHECK =
      new FilterFields<CheckEntry>()
          .text("Node", check -> check.node().name())
          .text("CheckID", one -> one.check().id())
          .text("Name", one -> one.check().name())
          .text("Status", CheckEntry::status)
          .text("Notes", one -> one.check().notes())
          .text("Output", one -> one.check().output())
          .text("Type", one -> one.check().type())
          .text("ServiceID", CheckEntry::serviceId)
          .text("ServiceName", CheckEntry::serviceName)
          .texts("ServiceTags", CheckEntry::serviceTags);

  /**
   * Of instances: with the names of the catalog and those of {@code /v1/health/service}, because
   * Prometheus 3.7 to 3.11 sends the same filter to both.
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

  /** Of members. */
  static final FilterFields<Member> MEMBER =
      new FilterFields<Member>()
          .text("Name", Member::name)
          .text("Addr", member -> address(member.addr()))
          .number("Port", Member::port)
          .number("Status", member -> AnswerWriter.status(member.status()))
          .map("Tags", Member::tags);

  /** Of {@code /v1/agent/services}. */
  static final FilterFields<JsonObject> LOCAL_SERVICE =
      new FilterFields<JsonObject>()
          .text("ID", text("ID"))
          .text("Service", text("Service"))
          .text("Kind", text("Kind"))
          .texts("Tags", texts("Tags"))
          .map("Meta", map("Meta"))
          .text("Address", text("Address"))
          .number("Port", service -> service.required("Port").asLong())
          .text("Datacenter", text("Datacenter"))
          .flag("EnableTagOverride", service -> service.required("EnableTagOverride").asBoolean())
          .objects(
              "TaggedAddresses",
              service ->
                  service.member("TaggedAddresses").orElse(JsonObject.EMPTY).asObject().members(),
              new FilterFields<JsonValue>()
                  .text("Address", place -> place.required("Address").asText())
                  .number("Port", place -> place.required("Port").asLong()))
          .object(
              "Weights",
              service -> service.required("Weights"),
              new FilterFields<JsonValue>()
                  .number("Passing", weights -> weights.required("Passing").asLong())
                  .number("Warning", weights -> weights.required("Warning").asLong()));

  /** Of {@code /v1/agent/checks}. */
  static final FilterFields<JsonObject> LOCAL_CHECK =
      new FilterFields<JsonObject>()
          .text("Node", text("Node"))
          .text("CheckID", text("CheckID"))
          .text("Name", text("Name"))
          .text("Status", text("Status"))
          .text("Notes", text("Notes"))
          .text("Output", text("Output"))
          .text("ServiceID", text("ServiceID"))
          .text("ServiceName", text("ServiceName"))
          .texts("ServiceTags", texts("ServiceTags"))
          .text("Type", text("Type"));

  private AnswerFields() {}

  private static String address(@Nullable InetAddress address) {
    return address == null ? "" : Addresses.text(address);
  }

  private static Function<JsonObject, String> text(String name) {
    return object -> object.member(name).map(JsonValue::asText).orElse("");
  }

  private static Function<JsonObject, List<String>> texts(String name) {
    return object ->
        object
            .member(name)
            .map(JsonValue::asArray)
            .map(JsonArray::elements)
            .orElse(List.of())
            .stream()
            .map(JsonValue::asText)
            .toList();
  }

  private static Function<JsonObject, Map<String, String>> map(String name) {
    return object -> {
      Map<String, String> all = new TreeMap<>();
      object
          .member(name)
          .ifPresent(
              value ->
                  value.asObject().members().forEach((key, one) -> all.put(key, one.asText())));
      return all;
    };
  }
}
