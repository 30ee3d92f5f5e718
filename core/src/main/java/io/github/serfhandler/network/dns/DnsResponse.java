package io.github.serfhandler.network.dns;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.DClass;
import org.xbill.DNS.DNSOutput;
import org.xbill.DNS.Flags;
import org.xbill.DNS.Header;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.OPTRecord;
import org.xbill.DNS.Opcode;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.Record;
import org.xbill.DNS.Section;
import org.xbill.DNS.Type;

/**
 * Builds the response to one DNS query from the records of a {@link DnsZone}. Confined to one
 * thread.
 *
 * <p>Resolvers differ in what they accept, so the response is conservative. It echoes the question
 * unchanged, has an OPT record only if the query has one, and sets neither the AD nor the CD bit,
 * because nginx drops such responses.
 *
 * <p>If the records do not fit, the same leading subset is sent each time, with the TC bit set so
 * that the client retries over TCP. With a varying subset, HAProxy would see servers come and go.
 * If the records fit, they are rotated randomly, because many clients use only the first.
 *
 * <p>The rotation has no effect on clients that sort the addresses, as glibc does. With {@link
 * DnsSettings#addressLimit}, each response therefore has a new random sample of the addresses. As
 * in Consul, this limit applies to UDP and TCP, does not set the TC bit, and does not affect SRV
 * records.
 */
final class DnsResponse {
  /** The longest response over UDP to clients without EDNS (RFC 1035, 4.2.1). */
  private static final int PLAIN_LIMIT = 512;

  /** The longest response over UDP: the largest {@code accepted_payload_size} of HAProxy. */
  private static final int UDP_LIMIT = 8192;

  private static final int TCP_LIMIT = 65_535;

  /** The advertised maximum size of a UDP query. It fits into one packet on every network. */
  private static final int ACCEPTED_BYTES = 1232;

  /**
   * The maximum number of additional records in a query, which allows for OPT, TSIG and future
   * extensions.
   */
  private static final int MAX_ADDITIONAL = 8;

  private static final int OPT_BYTES = 11;
  private static final int DNSSEC_OK = 0x8000;
  private static final int POINTER = 0xc000;
  private static final int POINTER_BYTES = 2;
  private static final int MAX_OFFSET = 0x3fff;

  /** The offset of the target name in an SRV record (RFC 2782). */
  private static final int TARGET_OFFSET = 18;

  private final DNSOutput out = new DNSOutput(PLAIN_LIMIT);
  private final int limit;
  private boolean truncated;
  private int answers;
  private int authorities;
  private int additional;

  private DnsResponse(int limit) {
    this.limit = limit;
  }

  /**
   * Returns the response to a message; null if no response must be sent.
   *
   * @param zone the records; null if there are none yet
   * @param asked receives the name of the service whose instances are in the response
   */
  static byte @Nullable [] to(
      byte[] message, @Nullable DnsZone zone, boolean tcp, Consumer<String> asked) {
    if (message.length < Header.LENGTH) {
      return null;
    }
    try {
      Header header = new Header(message);
      if (header.getFlag(Flags.QR)) {
        return null; // Never respond to a response, or two servers could loop forever.
      }
      if (header.getOpcode() != Opcode.QUERY) {
        return header(header, Rcode.NOTIMP).toWire();
      }
      if (header.getCount(Section.QUESTION) != 1
          || header.getCount(Section.ANSWER) > 0
          || header.getCount(Section.AUTHORITY) > 0
          || header.getCount(Section.ADDITIONAL) > MAX_ADDITIONAL) {
        return header(header, Rcode.FORMERR).toWire();
      }
      try {
        return to(new Message(message), zone, tcp, asked);
        // The library throws both kinds of exception for a malformed message.
      } catch (IOException | RuntimeException e) {
        return header(header, Rcode.FORMERR).toWire();
      }
    } catch (IOException e) {
      return null;
    }
  }

  /** Returns a sample query, which is used to warm up the server. */
  static byte[] sampleQuery() {
    return Message.newQuery(Record.newRecord(Name.root, Type.SOA, DClass.IN)).toWire();
  }

  private static Header header(Header query, int rcode) {
    Header header = new Header(query.getID());
    header.setFlag(Flags.QR);
    header.setOpcode(query.getOpcode());
    if (query.getFlag(Flags.RD)) {
      header.setFlag(Flags.RD);
    }
    header.setRcode(rcode);
    return header;
  }

  private static byte[] to(
      Message query, @Nullable DnsZone zone, boolean tcp, Consumer<String> asked) {
    Record question = query.getQuestion();
    Name name = question.getName();
    OPTRecord opt = query.getOPT();
    int udpLimit = opt == null ? PLAIN_LIMIT : Math.min(opt.getPayloadSize(), UDP_LIMIT);
    DnsResponse response =
        new DnsResponse(
            (tcp ? TCP_LIMIT : Math.max(PLAIN_LIMIT, udpLimit)) - (opt == null ? 0 : OPT_BYTES));
    Name origin = zone == null ? null : zone.origin(name);
    List<DnsZone.Data> records = null;
    int rcode;
    if (opt != null && opt.getVersion() != 0) {
      rcode = Rcode.BADVERS;
    } else if (zone == null) {
      rcode = Rcode.SERVFAIL; // Resolvers drop a response without the question (RFC 5452, 9.1).
    } else if (origin == null || !isSupported(question)) {
      rcode = Rcode.REFUSED;
    } else {
      records = zone.records(name);
      rcode = records == null ? Rcode.NXDOMAIN : Rcode.NOERROR;
      if (records != null && !records.isEmpty() && !records.get(0).service.isEmpty()) {
        asked.accept(records.get(0).service);
      }
    }
    Header header = header(query.getHeader(), rcode & 0xf);
    response.writeQuestion(question);
    if (zone != null && origin != null && (rcode == Rcode.NXDOMAIN || rcode == Rcode.NOERROR)) {
      header.setFlag(Flags.AA);
      if (records != null) {
        response.writeRecords(select(records, question.getType(), zone.addressLimit()), zone);
      }
      DnsZone.Data soa = zone.soa(origin, name);
      if (response.answers == 0 && response.fits(soa)) {
        response.write(Header.LENGTH + name.length() - origin.length(), soa);
        response.authorities++;
      }
    }
    if (opt != null) {
      response.out.writeByteArray(
          new OPTRecord(ACCEPTED_BYTES, rcode >> 4, 0, opt.getFlags() & DNSSEC_OK)
              .toWire(Section.ADDITIONAL));
      response.additional++;
    }
    return response.finish(header);
  }

  private static boolean isSupported(Record question) {
    return (question.getDClass() == DClass.IN || question.getDClass() == DClass.ANY)
        && question.getType() != Type.AXFR
        && question.getType() != Type.IXFR;
  }

  private void writeQuestion(Record question) {
    out.writeByteArray(new byte[Header.LENGTH]); // Reserve space for the header.
    question.getName().toWire(out, null);
    out.writeU16(question.getType());
    out.writeU16(question.getDClass());
  }

  /** Returns the records of a type, with a random sample of the addresses if there are too many. */
  private static List<DnsZone.Data> select(List<DnsZone.Data> records, int type, int addressLimit) {
    List<DnsZone.Data> addresses = new ArrayList<>();
    List<DnsZone.Data> selected = new ArrayList<>();
    for (DnsZone.Data record : records) {
      if (record.type == type || type == Type.ANY) {
        (record.isInstanceAddress() ? addresses : selected).add(record);
      }
    }
    if (addressLimit > 0 && addresses.size() > addressLimit) {
      Collections.shuffle(addresses, ThreadLocalRandom.current());
      addresses = addresses.subList(0, addressLimit);
    }
    selected.addAll(0, addresses);
    return selected;
  }

  /**
   * Writes records, followed by the addresses of their targets as additional records, as far as
   * they fit.
   */
  private void writeRecords(List<DnsZone.Data> records, DnsZone zone) {
    List<DnsZone.Data> fitting = new ArrayList<>();
    int length = out.current();
    for (DnsZone.Data record : records) {
      length += POINTER_BYTES + record.bytes.length;
      truncated = length > limit;
      if (truncated) {
        break;
      }
      fitting.add(record);
    }
    answers = fitting.size();
    int first = truncated || answers < 2 ? 0 : ThreadLocalRandom.current().nextInt(answers);
    Map<Name, Integer> targets = new LinkedHashMap<>();
    for (int i = 0; i < answers; i++) {
      DnsZone.Data record = fitting.get((first + i) % answers);
      if (record.target != null) {
        targets.putIfAbsent(record.target, out.current() + TARGET_OFFSET);
      }
      write(Header.LENGTH, record);
    }
    for (Map.Entry<Name, Integer> target : targets.entrySet()) {
      List<DnsZone.Data> addresses = zone.records(target.getKey());
      for (DnsZone.Data address : addresses == null ? List.<DnsZone.Data>of() : addresses) {
        if (target.getValue() > MAX_OFFSET || !fits(address)) {
          return;
        }
        write(target.getValue(), address);
        additional++;
      }
    }
  }

  private boolean fits(DnsZone.Data record) {
    return out.current() + POINTER_BYTES + record.bytes.length <= limit;
  }

  /** Writes a record whose name is already in the message. */
  private void write(int nameOffset, DnsZone.Data record) {
    out.writeU16(POINTER | nameOffset);
    out.writeByteArray(record.bytes);
  }

  private byte[] finish(Header header) {
    if (truncated) {
      header.setFlag(Flags.TC);
    }
    byte[] bytes = out.toByteArray();
    System.arraycopy(header.toWire(), 0, bytes, 0, Header.LENGTH);
    int[] counts = {1, answers, authorities, additional};
    for (int i = 0; i < counts.length; i++) {
      bytes[4 + 2 * i] = (byte) (counts[i] >> 8);
      bytes[5 + 2 * i] = (byte) counts[i];
    }
    return bytes;
  }
}
