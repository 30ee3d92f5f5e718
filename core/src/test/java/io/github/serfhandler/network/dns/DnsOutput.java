package io.github.serfhandler.network.dns;

import io.github.serfhandler.catalog.Snapshot;
import java.util.Arrays;
import java.util.List;
import org.xbill.DNS.Address;
import org.xbill.DNS.Name;
import org.xbill.DNS.Type;

/** Shows tests in other packages what DNS serves. */
public final class DnsOutput {
  private DnsOutput() {}

  /** Returns the addresses of shop/web. */
  public static List<String> addresses(Snapshot snapshot) {
    List<DnsZone.Data> found =
        new DnsZone(snapshot, DnsResponseTest.SETTINGS)
            .records(Name.fromConstantString("web.service.shop.serf."));
    return found == null
        ? List.of()
        : found.stream()
            .filter(one -> one.type == Type.A)
            .map(one ->
                Address.toDottedQuad(
                    Arrays.copyOfRange(one.bytes, one.bytes.length - 4, one.bytes.length)))
            .toList();
  }
}
