package io.github.serfhandler.api;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.api.Datacenter.CheckEntry;
import io.github.serfhandler.api.Datacenter.NodeEntry;
import io.github.serfhandler.api.Datacenter.ServiceEntry;
import io.github.serfhandler.catalog.InstanceMetadata.TaggedAddress;
import io.github.serfhandler.catalog.InstanceMetadata.Weights;
import io.github.serfhandler.catalog.Listing.Check;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.util.Utf8Buffer;
import java.net.InetAddress;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Writes nodes, services and checks as the JSON of Consul's API. Stateless. */
final class AnswerWriter {
  /** The end of a node, service or check. Clients with strict types need these members. */
  private static final String INDEXES = ",\"CreateIndex\":0,\"ModifyIndex\":0}";

  private static final String NO_PROXY = "{\"MeshGateway\":{},\"Expose\":{}}";

  private AnswerWriter() {}

  /** Returns the text that a writer appends, in UTF-8. */
  static byte[] bytes(Consumer<Utf8Buffer> writer) {
    Utf8Buffer out = new Utf8Buffer();
    writer.accept(out);
    return out.toByteArray();
  }

  /** Writes a list. */
  static <T> void list(Utf8Buffer out, Collection<T> elements, Consumer<T> writer) {
    char before = '[';
    for (T element : elements) {
      out.ascii(before);
      writer.accept(element);
      before = ',';
    }
    out.ascii(before == '[' ? "[]" : "]");
  }

  /** Writes a list of texts. */
  static void texts(Utf8Buffer out, Collection<String> texts) {
    list(out, texts, out::quoted);
  }

  /** Writes an object. */
  static <T> void object(Utf8Buffer out, Map<String, T> members, Consumer<T> writer) {
    char before = '{';
    for (Map.Entry<String, T> member : members.entrySet()) {
      out.ascii(before).quoted(member.getKey()).ascii(':');
      writer.accept(member.getValue());
      before = ',';
    }
    out.ascii(before == '{' ? "{}" : "}");
  }

  /** Writes the names of services with their tags. */
  static void services(Utf8Buffer out, Map<String, Set<String>> services) {
    object(out, services, tags -> texts(out, tags));
  }

  /** Writes a node with services that it runs, by ID. */
  static void nodeWithServices(
      Utf8Buffer out, Datacenter datacenter, NodeEntry node, List<ServiceEntry> services) {
    out.ascii("{\"Node\":");
    node(out, datacenter, node);
    out.ascii(",\"Services\":");
    Map<String, ServiceEntry> byId = new LinkedHashMap<>();
    services.forEach(entry -> byId.put(entry.id(), entry));
    object(out, byId, entry -> service(out, entry));
    out.ascii('}');
  }

  /** Writes a node with a list of services that it runs. */
  static void nodeWithServiceList(
      Utf8Buffer out, Datacenter datacenter, NodeEntry node, List<ServiceEntry> services) {
    out.ascii("{\"Node\":");
    node(out, datacenter, node);
    out.ascii(",\"Services\":");
    list(out, services, entry -> service(out, entry));
    out.ascii('}');
  }

  /** Writes a node. */
  static void node(Utf8Buffer out, Datacenter datacenter, NodeEntry node) {
    out.ascii('{');
    nodeFields(out, datacenter, node);
    out.ascii(",\"Meta\":");
    object(out, node.meta(), out::quoted);
    out.ascii(INDEXES);
  }

  private static void nodeFields(Utf8Buffer out, Datacenter datacenter, NodeEntry node) {
    out.ascii("\"ID\":\"").ascii(node.id()).ascii("\",\"Node\":").quoted(node.name());
    out.ascii(",\"Address\":\"");
    address(out, node.addr());
    out.ascii("\",\"Datacenter\":").quoted(datacenter.name());
    object(out.ascii(",\"TaggedAddresses\":"), node.taggedAddresses(), out::quoted);
  }

  private static void address(Utf8Buffer out, @Nullable InetAddress address) {
    if (address != null) {
      out.address(address);
    }
  }

  /** Writes an instance as {@code /v1/catalog/service} shows it. */
  static void catalogService(Utf8Buffer out, Datacenter datacenter, ServiceEntry entry) {
    out.ascii('{');
    nodeFields(out, datacenter, entry.node());
    out.ascii(",\"NodeMeta\":");
    object(out, entry.node().meta(), out::quoted);
    out.ascii(",\"ServiceID\":").quoted(entry.id());
    out.ascii(",\"ServiceName\":").quoted(entry.service());
    out.ascii(",\"ServiceAddress\":\"").address(entry.instance().addr());
    out.ascii("\",\"ServicePort\":").number(entry.instance().port());
    out.ascii(",\"ServiceTags\":");
    texts(out, entry.metadata().labels().tags());
    out.ascii(",\"ServiceMeta\":");
    object(out, entry.metadata().labels().meta(), out::quoted);
    taggedAddresses(out, ",\"ServiceTaggedAddresses\":", entry);
    out.ascii(",\"ServiceWeights\":");
    weights(out, entry);
    out.ascii(",\"ServiceKind\":\"\"");
    unused(out, "Service", entry);
  }

  /** Writes an instance with its node and checks. */
  static void healthService(Utf8Buffer out, Datacenter datacenter, ServiceEntry entry) {
    out.ascii("{\"Node\":");
    node(out, datacenter, entry.node());
    out.ascii(",\"Service\":");
    service(out, entry);
    list(out.ascii(",\"Checks\":"), CheckEntry.allOf(entry), check -> check(out, check));
    out.ascii('}');
  }

  private static void service(Utf8Buffer out, ServiceEntry entry) {
    out.ascii("{\"ID\":").quoted(entry.id()).ascii(",\"Service\":").quoted(entry.service());
    out.ascii(",\"Tags\":");
    texts(out, entry.metadata().labels().tags());
    out.ascii(",\"Address\":\"").address(entry.instance().addr());
    out.ascii("\",\"Port\":").number(entry.instance().port()).ascii(",\"Meta\":");
    object(out, entry.metadata().labels().meta(), out::quoted);
    taggedAddresses(out, ",\"TaggedAddresses\":", entry);
    out.ascii(",\"Weights\":");
    weights(out, entry);
    unused(out, "", entry);
  }

  /** Ends a service with the members that change nothing. */
  private static void unused(Utf8Buffer out, String prefix, ServiceEntry entry) {
    out.ascii(",\"").ascii(prefix).ascii("Proxy\":").ascii(NO_PROXY);
    out.ascii(",\"").ascii(prefix).ascii("Connect\":{}");
    if (!entry.hasTagOverride()) {
      out.ascii(",\"").ascii(prefix).ascii("EnableTagOverride\":false");
    }
    entry
        .unused()
        .members()
        .forEach(
            (name, value) ->
                out.ascii(',')
                    .quoted(prefix + name)
                    .ascii(':')
                    .raw(value.compact().getBytes(UTF_8)));
    out.ascii(INDEXES);
  }

  private static void weights(Utf8Buffer out, ServiceEntry entry) {
    Weights weights = entry.weights();
    out.ascii("{\"Passing\":").number(weights.passing());
    out.ascii(",\"Warning\":").number(weights.warning()).ascii('}');
  }

  /** Writes the other places where an instance can be reached, if it has some. */
  private static void taggedAddresses(Utf8Buffer out, String name, ServiceEntry entry) {
    Map<String, TaggedAddress> places = entry.taggedAddresses();
    if (!places.isEmpty()) {
      object(
          out.ascii(name),
          places,
          place -> {
            out.ascii("{\"Address\":").quoted(place.address());
            out.ascii(",\"Port\":").number(place.port()).ascii('}');
          });
    }
  }

  /** Writes a check. */
  static void check(Utf8Buffer out, CheckEntry entry) {
    Check check = entry.check();
    out.ascii("{\"Node\":").quoted(entry.node().name()).ascii(",\"CheckID\":").quoted(check.id());
    out.ascii(",\"Name\":").quoted(check.name()).ascii(",\"Status\":").quoted(check.status());
    out.ascii(",\"Notes\":").quoted(check.notes()).ascii(",\"Output\":").quoted(check.output());
    out.ascii(",\"ServiceID\":").quoted(entry.serviceId());
    out.ascii(",\"ServiceName\":").quoted(entry.serviceName()).ascii(",\"ServiceTags\":");
    texts(out, entry.serviceTags());
    out.ascii(",\"Type\":").quoted(check.type()).ascii(",\"Definition\":{}").ascii(INDEXES);
  }

  /**
   * Writes a member with Consul's number for its status. Some clients need the versions of the
   * protocols, which serf-handler does not read.
   */
  static void member(Utf8Buffer out, Member member) {
    out.ascii("{\"Name\":").quoted(member.name()).ascii(",\"Addr\":\"");
    address(out, member.addr());
    out.ascii("\",\"Port\":").number(member.port()).ascii(",\"Tags\":");
    object(out, new TreeMap<>(member.tags()), out::quoted);
    out.ascii(",\"Status\":").number(status(member.status()));
    out.ascii(",\"ProtocolMin\":0,\"ProtocolMax\":0,\"ProtocolCur\":0");
    out.ascii(",\"DelegateMin\":0,\"DelegateMax\":0,\"DelegateCur\":0}");
  }

  /** Returns Consul's number for a status. */
  static int status(MemberStatus status) {
    return switch (status) {
      case NONE -> 0;
      case ALIVE -> 1;
      case LEAVING -> 2;
      case LEFT -> 3;
      case FAILED -> 4;
    };
  }
}
