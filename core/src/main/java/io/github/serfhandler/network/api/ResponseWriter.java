package io.github.serfhandler.network.api;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.InstanceMetadata.TaggedAddress;
import io.github.serfhandler.catalog.InstanceMetadata.Weights;
import io.github.serfhandler.catalog.Listing.Check;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.http.ServerResponse;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.network.api.Datacenter.CheckEntry;
import io.github.serfhandler.network.api.Datacenter.NodeEntry;
import io.github.serfhandler.network.api.Datacenter.ServiceEntry;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.Utf8Buffer;
import java.net.InetAddress;
import java.util.Base64;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Serializes nodes, services and checks in the JSON format of Consul's API, both for the catalog
 * and for {@link LocalResponses}. Stateless.
 */
public final class ResponseWriter {
  /** The closing fields of a node, service or check. Strictly typed clients require them. */
  private static final String INDEXES = ",\"CreateIndex\":0,\"ModifyIndex\":0}";

  private static final String NO_PROXY = "{\"MeshGateway\":{},\"Expose\":{}}";

  /**
   * A service as it appears in a response. Immutable.
   *
   * @param address the IP address; for a local service it may also be a host name or empty
   * @param unused the JSON fields of the registration that serf-handler stores but does not act on
   */
  record ShownService(
      String id,
      String name,
      List<String> tags,
      String address,
      int port,
      Map<String, String> meta,
      Map<String, TaggedAddress> taggedAddresses,
      Weights weights,
      JsonObject unused) {
    static ShownService of(ServiceEntry entry) {
      return new ShownService(
          entry.id(),
          entry.service(),
          entry.metadata().labels().tags(),
          Addresses.text(entry.instance().addr()),
          entry.instance().port(),
          entry.metadata().labels().meta(),
          entry.taggedAddresses(),
          entry.weights(),
          entry.unused());
    }

    boolean hasTagOverride() {
      return unused.member("EnableTagOverride").isPresent();
    }
  }

  /**
   * A check as it appears in a response. The service fields are empty for a node-level check.
   * Immutable.
   */
  record ShownCheck(
      String node, Check check, String serviceId, String serviceName, List<String> serviceTags) {}

  private ResponseWriter() {}

  /** Returns the text that a writer appends, in UTF-8. */
  public static byte[] bytes(Consumer<Utf8Buffer> writer) {
    Utf8Buffer out = new Utf8Buffer();
    writer.accept(out);
    return out.toByteArray();
  }

  /** Returns a successful response with the JSON that a writer produces. */
  public static ServerResponse json(Map<String, String> headers, Consumer<Utf8Buffer> writer) {
    return new ServerResponse(200, "application/json", headers, bytes(writer));
  }

  public static ServerResponse json(Consumer<Utf8Buffer> writer) {
    return json(Map.of(), writer);
  }

  /** Writes a JSON array. */
  public static <T> void list(Utf8Buffer out, Collection<T> elements, Consumer<T> writer) {
    char before = '[';
    for (T element : elements) {
      out.ascii(before);
      writer.accept(element);
      before = ',';
    }
    out.ascii(before == '[' ? "[]" : "]");
  }

  /** Writes a JSON array of strings. */
  public static void texts(Utf8Buffer out, Collection<String> texts) {
    list(out, texts, out::quoted);
  }

  /** Writes bytes as a Base64 string, or null if there are none. */
  public static void base64(Utf8Buffer out, byte[] value) {
    if (value.length == 0) {
      out.ascii("null");
    } else {
      out.ascii('"').raw(Base64.getEncoder().encode(value)).ascii('"');
    }
  }

  /** Writes a JSON object. */
  static <T> void object(Utf8Buffer out, Map<String, T> members, Consumer<T> writer) {
    char before = '{';
    for (Map.Entry<String, T> member : members.entrySet()) {
      out.ascii(before).quoted(member.getKey()).ascii(':');
      writer.accept(member.getValue());
      before = ',';
    }
    out.ascii(before == '{' ? "{}" : "}");
  }

  /** Writes a node with its services, as an array or as an object keyed by ID. */
  static void nodeWithServices(
      Utf8Buffer out,
      Datacenter datacenter,
      NodeEntry node,
      List<ServiceEntry> services,
      boolean asList) {
    out.ascii("{\"Node\":");
    node(out, datacenter, node);
    out.ascii(",\"Services\":");
    Consumer<ServiceEntry> writer = entry -> service(out, ShownService.of(entry));
    if (asList) {
      list(out, services, writer);
    } else {
      Map<String, ServiceEntry> byId = new LinkedHashMap<>();
      services.forEach(entry -> byId.put(entry.id(), entry));
      object(out, byId, writer);
    }
    out.ascii('}');
  }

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
    texts(out.ascii(",\"ServiceTags\":"), entry.metadata().labels().tags());
    object(out.ascii(",\"ServiceMeta\":"), entry.metadata().labels().meta(), out::quoted);
    taggedAddresses(out, ",\"ServiceTaggedAddresses\":", entry.taggedAddresses());
    weights(out.ascii(",\"ServiceWeights\":"), entry.weights());
    out.ascii(",\"ServiceKind\":\"\"");
    unused(out, "Service", entry.unused());
  }

  /** Writes an instance with its node and checks. */
  static void healthService(Utf8Buffer out, Datacenter datacenter, ServiceEntry entry) {
    out.ascii("{\"Node\":");
    node(out, datacenter, entry.node());
    out.ascii(",\"Service\":");
    service(out, ShownService.of(entry));
    list(out.ascii(",\"Checks\":"), CheckEntry.allOf(entry), check -> check(out, check));
    out.ascii('}');
  }

  static void service(Utf8Buffer out, ShownService service) {
    out.ascii("{\"ID\":").quoted(service.id()).ascii(",\"Service\":").quoted(service.name());
    texts(out.ascii(",\"Tags\":"), service.tags());
    out.ascii(",\"Address\":").quoted(service.address()).ascii(",\"Port\":").number(service.port());
    object(out.ascii(",\"Meta\":"), service.meta(), out::quoted);
    taggedAddresses(out, ",\"TaggedAddresses\":", service.taggedAddresses());
    weights(out.ascii(",\"Weights\":"), service.weights());
    unused(out, "", service.unused());
  }

  /**
   * Writes the closing fields of a service, including the registration fields that serf-handler
   * does not act on.
   */
  private static void unused(Utf8Buffer out, String prefix, JsonObject unused) {
    out.ascii(",\"").ascii(prefix).ascii("Proxy\":").ascii(NO_PROXY);
    out.ascii(",\"").ascii(prefix).ascii("Connect\":{}");
    if (unused.member("EnableTagOverride").isEmpty()) {
      out.ascii(",\"").ascii(prefix).ascii("EnableTagOverride\":false");
    }
    unused
        .members()
        .forEach((name, value) ->
            out.ascii(',').quoted(prefix + name).ascii(':').raw(value.compact().getBytes(UTF_8)));
    out.ascii(INDEXES);
  }

  private static void weights(Utf8Buffer out, Weights weights) {
    out.ascii("{\"Passing\":").number(weights.passing());
    out.ascii(",\"Warning\":").number(weights.warning()).ascii('}');
  }

  /** Writes an instance's tagged addresses, if it has any. */
  private static void taggedAddresses(
      Utf8Buffer out, String name, Map<String, TaggedAddress> addresses) {
    if (!addresses.isEmpty()) {
      object(
          out.ascii(name),
          addresses,
          tagged -> {
            out.ascii("{\"Address\":").quoted(tagged.address());
            out.ascii(",\"Port\":").number(tagged.port()).ascii('}');
          });
    }
  }

  static void check(Utf8Buffer out, ShownCheck entry) {
    Check check = entry.check();
    out.ascii("{\"Node\":").quoted(entry.node()).ascii(",\"CheckID\":").quoted(check.id());
    out.ascii(",\"Name\":").quoted(check.name()).ascii(",\"Status\":").quoted(check.status());
    out.ascii(",\"Notes\":").quoted(check.notes()).ascii(",\"Output\":").quoted(check.output());
    out.ascii(",\"ServiceID\":").quoted(entry.serviceId());
    out.ascii(",\"ServiceName\":").quoted(entry.serviceName()).ascii(",\"ServiceTags\":");
    texts(out, entry.serviceTags());
    out.ascii(",\"Type\":").quoted(check.type()).ascii(",\"Definition\":{}").ascii(INDEXES);
  }

  /**
   * Writes a member with Consul's numeric status. The protocol versions, which some clients
   * require, are written as 0 because serf-handler does not read them.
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
