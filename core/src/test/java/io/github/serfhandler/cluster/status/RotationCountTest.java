package io.github.serfhandler.cluster.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.Listing;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import java.net.InetAddress;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class RotationCountTest {
  @Test
  void anInstanceInMaintenanceIsNotKeptWhenAllOthersFail() {
    String all = "shop/web:80,shop/web:81";
    Map<String, String> tags = Map.of("svc", all, "down", all);
    Member web = new Member("n1", InetAddress.getLoopbackAddress(), 1, tags, MemberStatus.ALIVE);
    Catalog catalog = Catalog.of(List.of(web));
    ServiceRegistration failed = catalog.nodes().get(0).services().get(0);
    InstanceMetadata maintenance = InstanceMetadata.NONE.with(new Listing(List.of(), true));
    assertThat(RotationCount.failsOpen(failed, catalog)).isTrue();
    assertThat(RotationCount.failsOpen(failed.with(maintenance), catalog)).isFalse();
  }
}
