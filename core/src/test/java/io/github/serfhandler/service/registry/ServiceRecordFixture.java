package io.github.serfhandler.service.registry;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.replication.NodeRecords;
import io.github.serfhandler.service.replication.RecordExchange;
import io.github.serfhandler.service.replication.SimpleSender;
import io.github.serfhandler.testing.HeardReleases;
import java.net.InetAddress;
import java.nio.file.Path;
import java.time.Clock;
import java.util.Collection;
import java.util.List;
import java.util.Map;

/**
 * Maintains the service record for a node's services, and exposes what other nodes would read from
 * it.
 */
final class ServiceRecordFixture implements SimpleSender, AutoCloseable {
  private static final Catalog CATALOG =
      Catalog.of(
          List.of(
              new Member(
                  "n1",
                  InetAddress.getLoopbackAddress(),
                  7946,
                  Map.of("products", "shop"),
                  MemberStatus.ALIVE)));

  private final NodeRecords records = new NodeRecords(System::nanoTime);
  final RecordExchange exchange;
  boolean hasLegacyNodes;

  ServiceRecordFixture(LocalServices services, Path folder) {
    FileStore store = new FileStore(Clock.systemUTC(), notice -> {});
    exchange =
        new RecordExchange(Scheduler.SYSTEM, this, new HeardReleases(), records, store, folder);
    services.attach(new LocalServices.Records(exchange.local(), records, () -> hasLegacyNodes));
    services.setNode("n1", InetAddress.getLoopbackAddress());
    exchange.read(new Snapshot("n1", CATALOG, View.EMPTY, Map.of()));
  }

  /** Returns the services in the service record, which is updated whenever the tags are planned. */
  List<ServiceRegistration> all() {
    return records.apply(CATALOG).node("n1").orElseThrow().services();
  }

  @Override
  public void send(Collection<Member> members, byte[] message) {}

  @Override
  public int maxPacket() {
    return 1_000;
  }

  @Override
  public boolean isAvailable() {
    return true;
  }

  @Override
  public boolean hasFailed() {
    return false;
  }

  @Override
  public void close() {
    exchange.close();
  }
}
