package io.github.serfhandler.network.api;

import static io.github.serfhandler.network.api.ResponseWriter.json;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.UserTags;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.http.RequestHandler;
import io.github.serfhandler.http.ServerRequest;
import io.github.serfhandler.http.ServerResponse;
import io.github.serfhandler.network.api.CatalogData.AnswerKey;
import io.github.serfhandler.network.api.filter.Filter;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.Utf8Buffer;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * The Consul API endpoints that describe this node, the members and the datacenters. Thread-safe.
 *
 * @param present returns the current catalog, or throws before the first snapshot
 */
record AgentEndpoints(Supplier<CatalogData> present) {
  /**
   * The Consul version reported to clients. With a newer one, clients would request features that
   * serf-handler lacks.
   */
  private static final String CONSUL_VERSION = "1.16.0";

  private static final int CONSUL_PORT = 8300;

  void addTo(HttpServer server) {
    // Readers of the catalog, such as Prometheus, look up their datacenter here.
    server.catalogRoute("/v1/agent/self", plain(AgentEndpoints::self));
    server.route("GET", "/v1/agent/members", this::members);
    // Consul serves these without a token, and clients use them to check that it is running.
    server.openRoute("GET", "/v1/status/leader", plain((data, out) -> out.quoted(leader(data))));
    server.openRoute(
        "GET",
        "/v1/status/peers",
        plain((data, out) -> ResponseWriter.texts(out, List.of(leader(data)))));
    server.openRoute(
        "GET",
        "/v1/catalog/datacenters",
        plain((data, out) -> ResponseWriter.texts(out, data.names())));
  }

  private RequestHandler plain(BiConsumer<CatalogData, Utf8Buffer> writer) {
    return request -> {
      CatalogData now = present.get();
      Datacenter unused = now.datacenter(now.key(request.parameter("dc")));
      return json(out -> writer.accept(now, out)).now();
    };
  }

  private static void self(CatalogData data, Utf8Buffer out) {
    Optional<Node> self = data.snapshot().node(data.self());
    out.ascii("{\"Config\":{\"Datacenter\":").quoted(data.defaultName());
    out.ascii(",\"NodeID\":\"").ascii(Datacenter.nodeId(data.self()));
    out.ascii("\",\"NodeName\":").quoted(data.self());
    out.ascii(",\"Revision\":\"serf-handler\",\"Server\":false,\"Version\":\"");
    out.ascii(CONSUL_VERSION).ascii("\"},\"Meta\":");
    ResponseWriter.object(out, self.map(UserTags::of).orElse(Map.of()), out::quoted);
    out.ascii(",\"Stats\":{\"serf_lan\":{\"members\":\"").number(count(data, all -> true));
    out.ascii("\",\"failed\":\"").number(count(data, MemberStatus.FAILED::equals));
    out.ascii("\",\"left\":\"").number(count(data, MemberStatus.LEFT::equals)).ascii("\"}}");
    if (self.isPresent()) {
      out.ascii(",\"Member\":");
      ResponseWriter.member(out, withVersion(self.get().member()));
      InetAddress address = self.get().addr();
      if (address != null) {
        out.ascii(",\"DebugConfig\":{\"SerfAdvertiseAddrLAN\":\"tcp://");
        out.endpoint(address, self.get().member().port()).ascii("\"}");
      }
    }
    out.ascii('}');
  }

  /** Adds the tag in which Nomad looks for the version of Consul. */
  private static Member withVersion(Member member) {
    Map<String, String> tags = new HashMap<>(member.tags());
    tags.putIfAbsent("build", CONSUL_VERSION);
    return new Member(member.name(), member.addr(), member.port(), tags, member.status());
  }

  private static int count(CatalogData data, Predicate<MemberStatus> filter) {
    List<Member> members = data.snapshot().catalog().members();
    return (int) members.stream().map(Member::status).filter(filter).count();
  }

  private CompletionStage<ServerResponse> members(ServerRequest request) {
    boolean wan = CatalogQuery.isTrue(request, "wan");
    Predicate<Member> filter = Filter.of(request, ResponseFields.MEMBER);
    CatalogData now = present.get();
    String path = request.path() + (wan ? "?wan" : "");
    AnswerKey key = AnswerKey.of(path, request.parameter("filter").orElse(""));
    return now.answer(key, () -> members(now, member -> !wan && filter.test(member))).now();
  }

  private static ServerResponse members(CatalogData data, Predicate<Member> filter) {
    List<Member> shown = data.snapshot().catalog().members().stream().filter(filter).toList();
    return json(out -> ResponseWriter.list(out, shown, one -> ResponseWriter.member(out, one)));
  }

  /**
   * Returns the address of a live member as a stand-in leader. Serf has no leader, but some clients
   * require one.
   */
  private static String leader(CatalogData data) {
    for (Member member : data.snapshot().catalog().members()) {
      if (member.status() == MemberStatus.ALIVE && member.addr() != null) {
        return Addresses.text(new InetSocketAddress(member.addr(), CONSUL_PORT));
      }
    }
    return "";
  }
}
