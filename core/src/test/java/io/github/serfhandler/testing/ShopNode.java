package io.github.serfhandler.testing;

import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.handler.LocalNode;
import io.github.serfhandler.handler.Self;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;

/** A node with the configuration of the product shop, and without a Serf agent. */
public record ShopNode(
    Path confDir, LocalReplica local, BiConsumer<System.Logger.Level, String> lines)
    implements LocalNode {
  @Override
  public Replica replica() {
    return local.facade();
  }

  @Override
  public Self self() {
    return Self.of("n1", Map.of());
  }

  @Override
  public List<Member> members() {
    throw new AssertionError("not used in this test");
  }

  @Override
  public PassResult refreshFiles() {
    throw new AssertionError("not used in this test");
  }

  @Override
  public ProductSubscription subscription() {
    return ProductSubscription.of(List.of("shop"), List.of());
  }

  @Override
  public void log(System.Logger.Level level, String text) {
    lines.accept(level, text);
  }
}
