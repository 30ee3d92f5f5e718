package io.github.serfhandler.benchmarks;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Members of a simulated cluster, as the client returns them. Each runs one service; there are ten
 * services per product and twenty members per service. Each list consists of new objects, like a
 * response from the Serf agent. Confined to one thread.
 */
public final class Crowd {
  private static final int SERVICES = 10;
  private static final int INSTANCES = 20;

  private final int size;
  private int changes;

  /** Creates this number of members, all of them alive. */
  public Crowd(int size) {
    this.size = size;
  }

  /** Returns the products, unordered. */
  public List<String> products() {
    List<String> products = new ArrayList<>();
    for (int i = 0; i < size / SERVICES / INSTANCES; i++) {
      products.add("product" + i);
    }
    return products;
  }

  /** Returns the members unchanged since the previous call. */
  public List<Member> same() {
    // The first member of a service appears in every file, also in hosts files with slots.
    int touched = changes / 2 * 79 * INSTANCES % size;
    List<Member> members = new ArrayList<>(size);
    for (int i = 0; i < size; i++) {
      members.add(member(i, i == touched && changes % 2 == 1));
    }
    return members;
  }

  /** Returns the members after one of them has left or returned. */
  public List<Member> changed() {
    changes++;
    return same();
  }

  private Member member(int i, boolean left) {
    int service = i / INSTANCES;
    String product = "product" + service / SERVICES;
    String name = "service" + service % SERVICES;
    return new Member(
        "node" + i,
        address(i),
        7946,
        Map.of(
            "role",
            "web",
            "products",
            product,
            "svc",
            product + "/" + name + ":8080",
            "zone",
            "z" + i % 3),
        left ? MemberStatus.LEFT : MemberStatus.ALIVE);
  }

  private static InetAddress address(int i) {
    try {
      return InetAddress.getByAddress(new byte[] {10, (byte) (i >> 16), (byte) (i >> 8), (byte) i});
    } catch (UnknownHostException e) {
      throw new IllegalStateException("four bytes are a valid address", e);
    }
  }
}
