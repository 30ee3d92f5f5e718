package io.github.serfhandler.membership;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Instant;
import java.util.Collections;
import java.util.Optional;
import java.util.Set;

/**
 * The name, address and hardware with which a node last ran in its cluster. Immutable. It is saved
 * on the node's disk, so a clone starts with the identity of its original.
 *
 * @param hardware the MAC addresses of the machine
 * @param hasJoined whether the node has ever seen another member
 * @param origin the machine from which this disk may have been copied
 */
public record NodeIdentity(
    String name,
    InetSocketAddress address,
    Set<String> hardware,
    boolean hasJoined,
    Optional<Origin> origin) {
  /** The name of the state file. */
  public static final String FILE = "identity.json";

  /**
   * The address of a possible original.
   *
   * @param since when the suspicion arose
   * @param isConfirmed whether both machines have run at the same time
   */
  public record Origin(InetSocketAddress address, Instant since, boolean isConfirmed) {}

  /** Returns the address of the original if a node with this name is known to be its clone. */
  public Optional<InetSocketAddress> original(String node) {
    return origin.filter(one -> one.isConfirmed && name.equals(node)).map(Origin::address);
  }

  NodeIdentity with(Optional<Origin> next) {
    return new NodeIdentity(name, address, hardware, hasJoined, next);
  }

  /** Returns the identity on a machine. Entirely different hardware may be that of a clone. */
  NodeIdentity on(Set<String> found, Instant now) {
    boolean isSame = found.equals(hardware) || !Collections.disjoint(found, hardware);
    boolean keepsOrigin = isSame || original(name).isPresent();
    Origin suspected = new Origin(address, now, /* isConfirmed= */ false);
    return new NodeIdentity(
        name, address, found, hasJoined, keepsOrigin ? origin : Optional.of(suspected));
  }

  /** Returns the identity of a running member. Under a new name, a clone is a node of its own. */
  NodeIdentity as(Member self, boolean hasPeers) {
    return new NodeIdentity(
        self.name(),
        NameClaim.gossipPort(self),
        hardware,
        hasJoined || hasPeers,
        origin.filter(any -> name.equals(self.name())));
  }

  String json() {
    JsonObject.Builder json =
        json(address)
            .put("name", name)
            .put("hardware", JsonArray.ofTexts(hardware.stream().sorted().toList()))
            .put("joined", hasJoined);
    origin.ifPresent(one ->
        json.put(
            "origin",
            json(one.address)
                .put("since", one.since.toString())
                .put("confirmed", one.isConfirmed)
                .build()));
    return json.build().compact() + "\n";
  }

  private static JsonObject.Builder json(InetSocketAddress address) {
    return JsonObject.builder()
        .put("address", Addresses.text(address.getAddress()))
        .put("port", address.getPort());
  }

  /** Parses the state file. */
  public static NodeIdentity parse(JsonValue json) {
    return new NodeIdentity(
        json.required("name").asText(),
        parseAddress(json),
        Set.copyOf(Json.texts(json.required("hardware"))),
        json.required("joined").asBoolean(),
        json.member("origin")
            .map(one ->
                new Origin(
                    parseAddress(one),
                    Instant.parse(one.required("since").asText()),
                    one.required("confirmed").asBoolean())));
  }

  private static InetSocketAddress parseAddress(JsonValue json) {
    InetAddress ip = Addresses.parse(json.required("address").asText());
    if (ip == null) {
      throw new IllegalArgumentException("invalid address");
    }
    return new InetSocketAddress(ip, (int) json.required("port").asLong());
  }
}
