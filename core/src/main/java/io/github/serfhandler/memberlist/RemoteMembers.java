package io.github.serfhandler.memberlist;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.internal.msgpack.MsgpackReader;
import io.github.serfhandler.client.internal.msgpack.MsgpackWriter;
import io.github.serfhandler.util.Addresses;
import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ProtocolException;
import java.net.Proxy;
import java.net.Socket;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The member list of another node's Serf agent, read from its gossip port without joining it.
 * Immutable.
 *
 * <p>The request is memberlist's state exchange ({@code pushPullMsg} in {@code net.go}) with an
 * empty state, so it changes nothing. Unlike Serf, memberlist lists a failed member only for 30
 * seconds and until its next round of probes.
 */
public final class RemoteMembers {
  private static final int ALIVE = 4;
  private static final int DEAD = 5;
  private static final int PUSH_PULL = 6;
  private static final int COMPRESSED = 9;

  /** The statuses by memberlist's state, whose second value means that a failure is suspected. */
  private static final List<MemberStatus> STATES =
      List.of(MemberStatus.ALIVE, MemberStatus.ALIVE, MemberStatus.FAILED, MemberStatus.LEFT);

  private static final int TAGS_MARK = 255;
  private static final int MAX_BYTES = 8 << 20;
  private static final int TIMEOUT_MILLIS = 10_000;

  /** An agent processes the packets in its queue in no fixed order. */
  private static final Duration PACKET_GAP = Duration.ofMillis(200);

  private static final Instant INCARNATION_EPOCH = Instant.parse("2026-01-01T00:00:00Z");

  /**
   * A member with memberlist's own fields.
   *
   * @param incarnation the version number of the member's state
   * @param addressLength 4 or 16 for IPv4; memberlist treats the two forms as different addresses
   */
  private record Entry(Member member, long incarnation, Payload protocols, int addressLength) {
    byte[] encode(InetAddress address) {
      byte[] bytes = address.getAddress();
      return bytes.length >= addressLength
          ? bytes
          : ByteBuffer.allocate(addressLength).putLong(0).putInt(0xffff).put(bytes).array();
    }
  }

  private final Map<String, Entry> entries;

  private RemoteMembers(Map<String, Entry> entries) {
    this.entries = entries;
  }

  /**
   * Reads the list of an agent.
   *
   * @param keys the cluster's keys, the primary key first
   * @throws ProtocolException if the agent has other keys, or its response is not understood
   */
  public static RemoteMembers read(InetSocketAddress agent, List<byte[]> keys) throws IOException {
    byte[] response;
    try (Socket socket = new Socket(Proxy.NO_PROXY)) {
      socket.connect(agent, TIMEOUT_MILLIS);
      socket.setSoTimeout(TIMEOUT_MILLIS);
      byte[] request = SerfMessage.start(PUSH_PULL, 0).toByteArray();
      socket.getOutputStream().write(SerfMessage.framed(request, keys.get(0)));
      response = socket.getInputStream().readNBytes(MAX_BYTES);
    }
    if (response.length == 0) {
      throw new EOFException("the Serf agent closed the connection");
    }
    try {
      return parse(
          keys.stream()
              .flatMap(key -> SerfMessage.decrypt(response, key).stream())
              .findFirst()
              .orElseThrow(() -> new IOException("it is not encrypted with this node's keys")));
    } catch (IOException | IllegalArgumentException e) {
      ProtocolException failure = new ProtocolException("invalid member list: " + e.getMessage());
      failure.initCause(e);
      throw failure;
    }
  }

  private static RemoteMembers parse(byte[] message) throws IOException {
    InputStream content = new ByteArrayInputStream(uncompressed(message));
    if (content.read() != PUSH_PULL) {
      throw new IOException("unexpected message type");
    }
    MsgpackReader in = new MsgpackReader(content);
    long count = 0;
    for (int i = in.map("header"); i > 0; i--) {
      if (in.symbol("field").equals("Nodes")) {
        count = in.unsigned("Nodes");
      } else {
        in.skip("header");
      }
    }
    Map<String, Entry> entries = new HashMap<>();
    for (; count > 0; count--) {
      Entry entry = entry(in);
      entries.put(entry.member.name(), entry);
    }
    return new RemoteMembers(entries);
  }

  private static byte[] uncompressed(byte[] message) throws IOException {
    InputStream content = new ByteArrayInputStream(message);
    if (content.read() == COMPRESSED) {
      MsgpackReader in = new MsgpackReader(content);
      for (int i = in.map("message"); i > 0; i--) {
        if (in.symbol("field").equals("Buf")) {
          return Lzw.decompress(in.binary("Buf"), MAX_BYTES);
        }
        in.skip("message");
      }
    }
    return message;
  }

  private static Entry entry(MsgpackReader in) throws IOException {
    String name = "";
    byte[] address = {};
    int port = 0;
    Map<String, String> tags = Map.of();
    int state = 0;
    long incarnation = 0;
    byte[] protocols = {};
    for (int i = in.map("member"); i > 0; i--) {
      String field = in.symbol("field");
      switch (field) {
        case "Name" -> name = in.string(field);
        case "Addr" -> address = in.binary(field);
        case "Port" -> port = in.integer(field, 0, Addresses.MAX_PORT);
        case "Meta" -> tags = tags(new ByteArrayInputStream(in.binary(field)));
        case "State" -> state = in.integer(field, 0, STATES.size() - 1);
        case "Incarnation" -> incarnation = in.unsigned(field);
        case "Vsn" -> protocols = in.binary(field);
        default -> in.skip(field);
      }
    }
    Member member =
        new Member(name, InetAddress.getByAddress(address), port, tags, STATES.get(state));
    return new Entry(member, incarnation, Payload.of(protocols), address.length);
  }

  private static Map<String, String> tags(InputStream meta) throws IOException {
    Map<String, String> tags = new HashMap<>();
    if (meta.read() == TAGS_MARK) {
      MsgpackReader in = new MsgpackReader(meta);
      for (int i = in.map("tags"); i > 0; i--) {
        tags.put(in.string("tag"), in.string("value"));
      }
    }
    return tags;
  }

  /** Returns the member with a name, in any state. */
  public Optional<Member> find(String name) {
    return Optional.ofNullable(entries.get(name)).map(Entry::member);
  }

  /** Returns the members that have neither failed nor left, including the agent itself. */
  public List<Member> alive() {
    return entries.values().stream()
        .map(Entry::member)
        .filter(member -> member.status() == MemberStatus.ALIVE)
        .toList();
  }

  /**
   * Tells the alive members that a node has given up an address, so that they accept its name at
   * another address at once. Costs two packets per member and two broadcasts.
   *
   * <p>memberlist accepts a new address only for a member that has left, and ignores the departure
   * of a failed member. The first message therefore revives the node, without any tags.
   */
  public void release(String name, InetSocketAddress address, byte[] key)
      throws IOException, InterruptedException {
    Entry model = entries.getOrDefault(name, entries.values().iterator().next());
    // This agent may have forgotten a number that others still know. The time grows faster.
    long time = Duration.between(INCARNATION_EPOCH, Instant.now()).toSeconds();
    long incarnation = Math.max(model.incarnation + 1, Math.min(time, Integer.MAX_VALUE));
    byte[] node = name.getBytes(UTF_8);
    MsgpackWriter alive = SerfMessage.start(ALIVE, 5);
    alive.string("Incarnation").unsigned(incarnation).string("Node").oldRaw(node);
    alive.string("Addr").oldRaw(model.encode(address.getAddress()));
    alive.string("Port").unsigned(address.getPort()).string("Vsn").oldRaw(model.protocols.bytes());
    MsgpackWriter left = SerfMessage.start(DEAD, 3);
    left.string("Incarnation").unsigned(incarnation).string("Node").oldRaw(node);
    left.string("From").oldRaw(node);
    if (find(name).filter(member -> member.status() == MemberStatus.ALIVE).isEmpty()) {
      sendToOthers(name, SerfMessage.memberlistPacket(alive, key));
    }
    sendToOthers(name, SerfMessage.memberlistPacket(left, key));
  }

  private void sendToOthers(String name, byte[] packet) throws IOException, InterruptedException {
    try (DatagramSocket socket = new DatagramSocket()) {
      for (Member member : alive()) {
        try {
          if (!member.name().equals(name)) {
            socket.send(new DatagramPacket(packet, packet.length, member.addr(), member.port()));
          }
        } catch (SocketException e) {
          // There is no route to this member, which receives the message through gossip instead.
        }
      }
    }
    Thread.sleep(PACKET_GAP.toMillis());
  }
}
