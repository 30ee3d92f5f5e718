package io.github.serfhandler.network.api;

import static io.github.serfhandler.network.api.CatalogQuery.name;

import io.github.serfhandler.cluster.status.ReasonQueries;
import io.github.serfhandler.network.api.Datacenter.NodeEntry;
import io.github.serfhandler.network.api.Datacenter.ServiceEntry;
import io.github.serfhandler.network.api.IndexedData.IndexedPart;
import io.github.serfhandler.network.api.filter.Filter;
import io.github.serfhandler.network.api.filter.FilterFields;
import io.github.serfhandler.util.Utf8Buffer;
import io.github.serfhandler.util.http.HttpServer;
import io.github.serfhandler.util.http.RequestHandler;
import io.github.serfhandler.util.http.ServerRequest;
import io.github.serfhandler.util.http.ServerResponse;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * The endpoints of Consul's catalog and health API, which all can be filtered and can wait for a
 * change. Thread-safe.
 */
final class CatalogEndpoints {
  private final IndexedData<CatalogData> catalog;
  private final Supplier<CatalogData> present;
  private final ReasonQueries reasons;
  private final Consumer<String> asked;

  /** Writes the elements that match the filter. */
  private interface Writer<T> {
    void write(CatalogQuery query, Predicate<T> filter, Utf8Buffer out);
  }

  /** Writes one element. */
  private interface ElementWriter<T> {
    void write(Utf8Buffer out, Datacenter datacenter, T element);
  }

  /**
   * Creates the endpoints.
   *
   * @param present returns the data, or fails before the first snapshot
   * @param asked takes each service whose instances somebody asks for
   */
  CatalogEndpoints(
      IndexedData<CatalogData> catalog,
      Supplier<CatalogData> present,
      ReasonQueries reasons,
      Consumer<String> asked) {
    this.catalog = catalog;
    this.present = present;
    this.reasons = reasons;
    this.asked = asked;
  }

  void addTo(HttpServer server) {
    server.route(
        "GET",
        "/v1/catalog/services",
        answer(request -> " services", ResponseFields.INSTANCE, CatalogEndpoints::services));
    server.route(
        "GET",
        "/v1/catalog/nodes",
        list(request -> " nodes", ResponseFields.NODE, CatalogQuery::nodes, ResponseWriter::node));
    server.route("GET", "/v1/catalog/node/", node(ResponseWriter::nodeWithServices, "null"));
    server.route(
        "GET",
        "/v1/catalog/node-services/",
        node(ResponseWriter::nodeWithServiceList, "{\"Node\":null,\"Services\":null}"));
    server.route("GET", "/v1/catalog/service/", instances(ResponseWriter::catalogService));
    server.route(
        "GET", "/v1/health/service/", askingReasons(instances(ResponseWriter::healthService)));
    server.route(
        "GET",
        "/v1/health/checks/",
        checks(CatalogEndpoints::service, CatalogQuery::serviceChecks));
    server.route("GET", "/v1/health/node/", checks(request -> " all", CatalogQuery::nodeChecks));
    server.route("GET", "/v1/health/state/", checks(request -> " all", CatalogQuery::stateChecks));
  }

  /** Returns the part of a datacenter that has the service in the path. */
  private static String service(ServerRequest request) {
    return CatalogData.part(name(request));
  }

  private RequestHandler instances(ElementWriter<ServiceEntry> writer) {
    RequestHandler list =
        list(CatalogEndpoints::service, ResponseFields.INSTANCE, CatalogQuery::instances, writer);
    return request -> {
      var answer = list.handle(request);
      CatalogData data = present.get();
      data.datacenter(data.key(request.parameter("dc"))).instances(name(request)).stream()
          .findFirst()
          .map(entry -> entry.instance().source())
          .ifPresent(source -> asked.accept(source.product() + "/" + source.service()));
      return answer;
    };
  }

  private RequestHandler checks(
      Function<ServerRequest, String> part,
      Function<CatalogQuery, List<Datacenter.CheckEntry>> elements) {
    return askingReasons(
        list(
            part,
            ResponseFields.CHECK,
            elements,
            (out, in, check) -> ResponseWriter.check(out, ResponseWriter.ShownCheck.of(check))));
  }

  private <T> RequestHandler list(
      Function<ServerRequest, String> part,
      FilterFields<T> fields,
      Function<CatalogQuery, List<T>> elements,
      ElementWriter<T> writer) {
    return answer(
        part,
        fields,
        (query, filter, out) ->
            ResponseWriter.list(
                out,
                elements.apply(query).stream().filter(filter).toList(),
                element -> writer.write(out, query.in(), element)));
  }

  /**
   * Returns the handler of an endpoint.
   *
   * @param part the part of the datacenter that the answer shows, and whose changes end a wait
   * @param fields what a filter can select
   */
  private <T> RequestHandler answer(
      Function<ServerRequest, String> part, FilterFields<T> fields, Writer<T> writer) {
    return request -> {
      BlockingQuery wait = BlockingQuery.of(request);
      CatalogQuery query = new CatalogQuery(present.get(), request);
      Predicate<T> filter = Filter.of(request, fields, query.in().name());
      return catalog
          .await(query.key().datacenter() + part.apply(request), wait)
          .thenApply(version -> answer(version, query.of(version.data()), filter, writer));
    };
  }

  /** A later answer has the reasons that are missing in this one. */
  private RequestHandler askingReasons(RequestHandler handler) {
    return request -> {
      if (!CatalogQuery.isPassing(request)) {
        reasons.request(present.get().withoutReason(), /* isUrgent= */ false);
      }
      return handler.handle(request);
    };
  }

  private static <T> ServerResponse answer(
      IndexedPart<CatalogData> version, CatalogQuery query, Predicate<T> filter, Writer<T> writer) {
    // The index belongs to the data: it is the same for equal requests.
    return version
        .data()
        .answer(
            query.key(),
            () ->
                new ServerResponse(
                    200,
                    "application/json",
                    headers(version.index(), query.key().cached()),
                    ResponseWriter.bytes(out -> writer.write(query, filter, out))));
  }

  /** All answers come from the memory of this node, which Consul calls a cache of its agent. */
  private static Map<String, String> headers(long index, boolean cached) {
    Map<String, String> headers = new HashMap<>(ConsulApi.headers(index));
    if (cached) {
      headers.putAll(Map.of("X-Cache", "HIT", "Age", "0"));
    }
    return headers;
  }

  private static void services(CatalogQuery query, Predicate<ServiceEntry> filter, Utf8Buffer out) {
    ResponseWriter.services(
        out, query.in().tags(entry -> query.isShown(entry.node()) && filter.test(entry)));
  }

  /** Writes a node with its services. */
  private interface NodeWriter {
    void write(Utf8Buffer out, Datacenter datacenter, NodeEntry node, List<ServiceEntry> services);
  }

  private RequestHandler node(NodeWriter writer, String unknown) {
    return answer(
        request -> " all",
        ResponseFields.SERVICE,
        (query, filter, out) ->
            query
                .node()
                .ifPresentOrElse(
                    node ->
                        writer.write(
                            out,
                            query.in(),
                            node,
                            query.in().runningOn(node).stream().filter(filter).toList()),
                    () -> out.ascii(unknown)));
  }
}
