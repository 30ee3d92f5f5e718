package io.github.serfhandler.network.dns;

import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.TimedExchange;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.xbill.DNS.AAAARecord;
import org.xbill.DNS.ARecord;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.Record;
import org.xbill.DNS.SRVRecord;
import org.xbill.DNS.Section;
import org.xbill.DNS.Type;

/** Queries one DNS server over TCP, where responses are complete. Immutable. */
public record DnsClient(InetSocketAddress server) {
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  /** Returns the addresses in the A and AAAA records of a name. */
  public Set<String> addresses(String name) throws IOException, InterruptedException {
    Set<String> all = new TreeSet<>();
    for (int type : List.of(Type.A, Type.AAAA)) {
      query(name, type).getSection(Section.ANSWER).forEach(one -> address(one).ifPresent(all::add));
    }
    return all;
  }

  /**
   * Returns {@code ADDRESS:PORT} for each SRV record; a target without an address keeps its name.
   */
  public Set<String> endpoints(String name) throws IOException, InterruptedException {
    Message response = query(name, Type.SRV);
    Map<Name, String> targets = new HashMap<>();
    for (Record one : response.getSection(Section.ADDITIONAL)) {
      address(one).ifPresent(address -> targets.put(one.getName(), address));
    }
    Set<String> all = new TreeSet<>();
    for (Record one : response.getSection(Section.ANSWER)) {
      if (one instanceof SRVRecord srv) {
        all.add(
            targets.getOrDefault(srv.getTarget(), srv.getTarget().toString())
                + ":"
                + srv.getPort());
      }
    }
    return all;
  }

  private static Optional<String> address(Record record) {
    if (record instanceof ARecord v4) {
      return Optional.of(Addresses.text(v4.getAddress()));
    }
    return record instanceof AAAARecord v6
        ? Optional.of(Addresses.text(v6.getAddress()))
        : Optional.empty();
  }

  private Message query(String name, int type) throws IOException, InterruptedException {
    byte[] query =
        Message.newQuery(Record.newRecord(Name.fromString(name, Name.root), type, DClass.IN))
            .toWire();
    ByteBuffer request = ByteBuffer.allocate(Short.BYTES + query.length);
    request.putShort((short) query.length).put(query);
    try {
      Message response =
          TimedExchange.run(
              server,
              null,
              request.array(),
              TIMEOUT,
              in -> new Message(in.readNBytes(new DataInputStream(in).readUnsignedShort())));
      if (response.getRcode() != Rcode.NOERROR && response.getRcode() != Rcode.NXDOMAIN) {
        throw new IOException(Rcode.string(response.getRcode()));
      }
      return response;
    } catch (IOException e) {
      throw new IOException(
          "the DNS query for %s to %s failed: %s"
              .formatted(name, Addresses.text(server), e.getMessage()),
          e);
    }
  }
}
