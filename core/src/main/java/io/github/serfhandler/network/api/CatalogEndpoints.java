package io.github.serfhandler.network.api;

import static io.github.serfhandler.network.api.CatalogQuery.name;

import io.github.serfhandler.cluster.status.ReasonQueries;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.http.RequestHandler;
import io.github.serfhandler.http.ServerRequest;
import io.github.serfhandler.http.ServerResponse;
import io.github.serfhandler.network.api.Datacenter.NodeEntry;
import io.github.serfhandler.network.api.Datacenter.ServiceEntry;
import io.github.serfhandler.network.api.IndexedData.IndexedPart;
import io.github.serfhandler.network.api.filter.Filter;
import io.github.serfhandler.network.api.filter.FilterFields;
import io.github.serfhandler.util.Utf8Buffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/**
 * The endpoints of Consul's catalog and health API. All of them support filters and blocking
 * queries. Thread-safe.
 *
 * @param present returns the current catalog, or throws before the first snapshot
 * @param asked receives the name of each service whose instances a client requests
 */
record CatalogEndpoints(
    Catalogs catalog,
    Supplier<CatalogData> present,
    ReasonQueries reasons,
    Consumer<String> asked) {

  /** The versions of the catalog. */
  interface Catalogs {
    /** See {@link IndexedData#await}. */
    CompletableFuture<IndexedData.IndexedPart<CatalogData>> await(String part, BlockingQuery query);
  }

  /** Writes the elements that match the filter. */
  private interface Writer<T> {
    void write(CatalogQuery query, Predicate<T> filter, Utf8Buffer out);
  }

  /** Writes one element. */
  private interface ElementWriter<T> {
    void write(Utf8Buffer out, Datacenter datacenter, T element);
  }

  void addTo(HttpServer server) {
    server.catalogRoute(
        "/v1/catalog/services",
        answer(request -> " services", ResponseFields.INSTANCE, CatalogEndpoints::services));
    server.catalogRoute(
        "/v1/catalog/nodes",
        list(request -> " nodes", ResponseFields.NODE, CatalogQuery::nodes, ResponseWriter::node));
    server.catalogRoute("/v1/catalog/node/", node(/* asList= */ false));
    server.catalogRoute("/v1/catalog/node-services/", node(/* asList= */ true));
    server.catalogRoute(
        "/v1/catalog/service/", instances(ResponseWriter::catalogService, all -> all));
    server.catalogRoute(
        "/v1/health/service/",
        withReasonLookup(instances(ResponseWriter::healthService, CatalogEndpoints::preferred)));
    server.catalogRoute(
        "/v1/health/checks/", checks(CatalogEndpoints::service, CatalogQuery::serviceChecks));
    server.catalogRoute("/v1/health/node/", checks(request -> " all", CatalogQuery::nodeChecks));
    server.catalogRoute("/v1/health/state/", checks(request -> " all", CatalogQuery::stateChecks));
  }

  /** Returns the name of the catalog part for the service in the request path. */
  private static String service(ServerRequest request) {
    return CatalogData.part(name(request));
  }

  /** Applies the zone preference, unless only bypassed instances can satisfy the request. */
  static List<ServiceEntry> preferred(List<ServiceEntry> matching) {
    List<ServiceEntry> preferred =
        matching.stream().filter(one -> !one.health().isBypassed()).toList();
    return preferred.stream().anyMatch(ServiceEntry::passing) ? preferred : matching;
  }

  private RequestHandler instances(
      ElementWriter<ServiceEntry> writer, UnaryOperator<List<ServiceEntry>> choice) {
    RequestHandler list =
        answer(
            CatalogEndpoints::service,
            ResponseFields.INSTANCE,
            (query, filter, out) ->
                ResponseWriter.list(
                    out,
                    choice.apply(query.instances().stream().filter(filter).toList()),
                    entry -> writer.write(out, query.in(), entry)));
    return request -> {
      var answer = list.handle(request);
      CatalogData data = present.get();
      data.datacenter(data.key(request.parameter("dc"))).instances(name(request)).stream()
          .findFirst()
          .ifPresent(entry -> asked.accept(entry.instance().source().path()));
      return answer;
    };
  }

  private RequestHandler checks(
      Function<ServerRequest, String> part,
      Function<CatalogQuery, List<Datacenter.CheckEntry>> elements) {
    return withReasonLookup(
        list(
            part,
            ResponseFields.CHECK,
            query -> elements.apply(query).stream().map(Datacenter.CheckEntry::shown).toList(),
            (out, in, check) -> ResponseWriter.check(out, check)));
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
   * @param part returns the catalog part that the response contains, and whose changes wake a
   *     blocking query
   * @param fields the fields that a filter can select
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

  /**
   * Wraps a handler so that it also asks other nodes why their instances are down. The reasons
   * appear in a later response.
   */
  private RequestHandler withReasonLookup(RequestHandler handler) {
    return request -> {
      if (!CatalogQuery.isPassing(request)) {
        reasons.request(present.get().withoutReason(), /* isUrgent= */ false);
      }
      return handler.handle(request);
    };
  }

  private static <T> ServerResponse answer(
      IndexedPart<CatalogData> version, CatalogQuery query, Predicate<T> filter, Writer<T> writer) {
    // The index belongs to the data and is the same for equal requests, so it can be cached with
    // the body.
    return version
        .data()
        .answer(
            query.key(),
            () ->
                ResponseWriter.json(
                    headers(version.index(), query.key().cached()),
                    out -> writer.write(query, filter, out)));
  }

  /**
   * Returns the response headers. Every response comes from this node's memory, so a {@code cached}
   * request is reported as a hit in Consul's agent cache.
   */
  private static Map<String, String> headers(long index, boolean cached) {
    Map<String, String> headers = new HashMap<>(ConsulApi.headers(index));
    if (cached) {
      headers.putAll(Map.of("X-Cache", "HIT", "Age", "0"));
    }
    return headers;
  }

  private static void services(CatalogQuery query, Predicate<ServiceEntry> filter, Utf8Buffer out) {
    Map<String, Set<String>> tags =
        query.in().tags(entry -> query.matchesNodeMeta(entry.node()) && filter.test(entry));
    ResponseWriter.object(out, tags, some -> ResponseWriter.texts(out, some));
  }

  private RequestHandler node(boolean asList) {
    return answer(
        request -> " all",
        ResponseFields.SERVICE,
        (query, filter, out) -> {
          NodeEntry node = query.node().orElse(null);
          if (node == null) {
            out.ascii(asList ? "{\"Node\":null,\"Services\":null}" : "null");
          } else {
            List<ServiceEntry> services =
                query.in().runningOn(node).stream().filter(filter).toList();
            ResponseWriter.nodeWithServices(out, query.in(), node, services, asList);
          }
        });
  }
}
