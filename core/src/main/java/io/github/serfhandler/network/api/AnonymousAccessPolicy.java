package io.github.serfhandler.network.api;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.http.HttpException;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Restricts what requests without a token may change, since any local user can send them.
 * Thread-safe.
 *
 * <p>An application may register itself: an instance on this machine or in one of its containers,
 * in a product to which the node already belongs. It may take only such instances out of rotation.
 * Otherwise a user without the Serf agent's key could redirect the traffic of the whole cluster to
 * any address, or remove other users' services. Any other request is rejected with status 403 and a
 * remedy.
 *
 * <p>{@link Owner} determines who may change a registration later.
 */
record AnonymousAccessPolicy(
    LocalServices services, Supplier<@Nullable Snapshot> snapshot, NodeAddresses addresses) {
  private static final String TOKEN = "; set api.token, and send it in the header X-Consul-Token";

  private static HttpException forbidden(String reason, String remedy) {
    return new HttpException(403, "without api.token, " + reason + TOKEN + remedy);
  }

  /** Returns this node's address in the cluster, or null if it is not known yet. */
  @Nullable InetAddress ownAddress() {
    Snapshot newest = snapshot.get();
    return newest == null ? null : newest.node(newest.self()).map(Node::addr).orElse(null);
  }

  /** Rejects a service unless its address is on this machine. */
  void requireOwnAddress(LocalService service) {
    InetAddress address = service.addr();
    if (address != null && !addresses.isLocal(address, ownAddress())) {
      throw forbidden(
          "applications can only register addresses of this machine and its containers, not "
              + Addresses.text(address),
          "");
    }
  }

  /** Rejects a service unless its product is one of this node's. */
  void requireOwnProduct(LocalService service) {
    Optional<Set<String>> products = services.registrar().ownProducts();
    if (!service.product().isEmpty()
        && products.isPresent()
        && !products.get().contains(service.product())) {
      throw forbidden(
          "applications can only register services of this node's products (%s), not of %s"
              .formatted(
                  products.get().isEmpty() ? "none" : String.join(", ", products.get()),
                  SafeText.quote(service.product())),
          ", or add it to the tag products of the Serf agent");
    }
  }

  /**
   * Rejects a request to drain or undrain the node in two cases: the whole node is drained, or this
   * user did not register all of the node's services through the API.
   */
  void requireOnlyApplications(Owner by) {
    if (services.drainer().isNodeDrained()
        || !services.drainer().mayChange(LocalServices.ALL, by)) {
      throw forbidden(
          "requests cannot drain or undrain this node, because not all of its services were registered through the API by this user",
          ", or run serf-handler drain or undrain");
    }
  }
}
