package io.github.serfhandler.membership;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.config.sync.MessageCipher;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.CRC32;

/**
 * A credential with which a machine obtains the cluster's keys from any member. Immutable.
 *
 * <p>No node stores tokens. The key of a token is an HMAC of its header, which is the cluster ID
 * and the expiry, under the gossip key. A member that receives the header can thus compute the same
 * key, until the gossip key is rotated. The text form is {@value #PREFIX} followed by the Base64url
 * of the header, the key, the members, the products, any DNS names, and a CRC-32 that detects
 * typing errors. Earlier releases ignore the bytes after the products.
 *
 * <p>Earlier releases must not join without enforcing a {@link SigningPolicy}. It therefore
 * precedes the members, after a zero byte that those releases reject as the number of members.
 *
 * @param clusterId the random number that identifies the cluster across key rotations
 * @param key a secret, like the {@link #text}
 * @param members the peer ports of the members to ask, the inviter first
 */
public record JoinToken(
    long clusterId,
    Instant expiry,
    Payload key,
    List<InetSocketAddress> members,
    List<String> products,
    List<JoinHost> hosts,
    Optional<SigningPolicy> signing) {
  /** The start of every token, which includes the version of the format. */
  public static final String PREFIX = "shj1.";

  /** The maximum number of members in a token. */
  public static final int MAX_MEMBERS = 5;

  /** The maximum number of DNS names in a token. */
  public static final int MAX_HOSTS = 3;

  static final int HEADER_BYTES = 2 * Long.BYTES;

  private static final int KEY_BYTES = 16;
  private static final byte[] KEY_LABEL = "serf-handler join token 1".getBytes(UTF_8);

  /** Matches a token and the words after it, which are its rest if the line was wrapped. */
  private static final Pattern TEXT =
      Pattern.compile(Pattern.quote(PREFIX) + "(?=([\\w\\s\\h-]{0,8192}))");

  public JoinToken {
    members = List.copyOf(members);
    products = List.copyOf(products);
    hosts = hosts.stream().limit(MAX_HOSTS).toList();
  }

  /**
   * Creates a token.
   *
   * @param members the peer ports of some members; only the first {@value #MAX_MEMBERS} are used
   * @param products the default products of a machine that joins
   */
  public static JoinToken issue(
      Keyring keyring,
      long clusterId,
      Instant expiry,
      List<InetSocketAddress> members,
      List<String> products) {
    return new JoinToken(
        clusterId,
        Instant.ofEpochSecond(expiry.getEpochSecond()),
        Payload.of(deriveKey(keyring.primary(), header(clusterId, expiry))),
        members.stream().limit(MAX_MEMBERS).toList(),
        products,
        List.of(),
        Optional.empty());
  }

  /** Returns a copy with DNS names; only the first {@value #MAX_HOSTS} are used. */
  public JoinToken withHosts(List<JoinHost> names) {
    return new JoinToken(clusterId, expiry, key, members, products, names, signing);
  }

  /** Returns a copy that makes a machine enforce a policy. */
  public JoinToken withSigning(Optional<SigningPolicy> policy) {
    return new JoinToken(clusterId, expiry, key, members, products, hosts, policy);
  }

  /**
   * Parses the first valid token in a text, such as the line that {@code invite} prints. The token
   * may contain spaces and line breaks.
   *
   * @throws IllegalArgumentException if there is no valid token; the message does not quote it
   */
  public static JoinToken parse(String text) {
    Matcher found = TEXT.matcher(text);
    if (!found.find()) {
      throw new IllegalArgumentException("a join token starts with " + PREFIX);
    }
    do {
      StringBuilder joined = new StringBuilder();
      for (String word : found.group(1).split("[\\s\\h]+", -1)) {
        Optional<JoinToken> token = decode(joined.append(word).toString());
        if (token.isPresent()) {
          return token.get();
        }
      }
    } while (found.find());
    throw new IllegalArgumentException("the token is incomplete or mistyped");
  }

  private static Optional<JoinToken> decode(String base64) {
    try {
      byte[] bytes = Base64.getUrlDecoder().decode(base64);
      int length = bytes.length - Integer.BYTES;
      if (length < 0 || ByteBuffer.wrap(bytes).getInt(length) != checksum(bytes, length)) {
        return Optional.empty();
      }
      return Optional.of(read(new DataInputStream(new ByteArrayInputStream(bytes, 0, length))));
    } catch (IOException | IllegalArgumentException | DateTimeException e) {
      return Optional.empty();
    }
  }

  private static JoinToken read(DataInputStream in) throws IOException {
    long clusterId = in.readLong();
    Instant expiry = Instant.ofEpochSecond(in.readLong());
    Payload key = Payload.of(in.readNBytes(KEY_BYTES));
    Optional<SigningPolicy> signing = Optional.empty();
    int memberCount = in.readUnsignedByte();
    if (memberCount == 0) {
      signing = Optional.of(SigningPolicy.parse(in.readUTF(), in.readUTF()));
      memberCount = in.readUnsignedByte();
    }
    List<InetSocketAddress> members = new ArrayList<>();
    for (int count = memberCount; count > 0; count--) {
      InetAddress address = InetAddress.getByAddress(in.readNBytes(in.readUnsignedByte()));
      members.add(new InetSocketAddress(address, in.readUnsignedShort()));
    }
    if (members.isEmpty() || members.size() > MAX_MEMBERS) {
      throw new IOException(members.size() + " members");
    }
    List<String> products = NameRules.parts(in.readUTF());
    products.forEach(product -> NameRules.requireLegal("product", product));
    List<JoinHost> hosts = new ArrayList<>();
    for (int count = in.read(); count > 0; count--) {
      hosts.add(JoinHost.parse(in.readUTF()));
    }
    return new JoinToken(clusterId, expiry, key, members, products, hosts, signing);
  }

  /** Returns the text form, which is a secret. */
  public String text() {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (DataOutputStream out = new DataOutputStream(bytes)) {
      out.write(header());
      out.write(key.bytes());
      if (signing.isPresent()) {
        out.writeByte(0);
        out.writeUTF(signing.get().keysText());
        out.writeUTF(signing.get().clusterName());
      }
      out.writeByte(members.size());
      for (InetSocketAddress member : members) {
        byte[] address = member.getAddress().getAddress();
        out.writeByte(address.length);
        out.write(address);
        out.writeShort(member.getPort());
      }
      out.writeUTF(String.join(":", products));
      if (!hosts.isEmpty()) {
        out.writeByte(hosts.size());
        for (JoinHost host : hosts) {
          out.writeUTF(host.toString());
        }
      }
      out.writeInt(checksum(bytes.toByteArray(), bytes.size()));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return PREFIX + Base64.getUrlEncoder().withoutPadding().encodeToString(bytes.toByteArray());
  }

  private static int checksum(byte[] bytes, int length) {
    CRC32 crc = new CRC32();
    crc.update(bytes, 0, length);
    return (int) crc.getValue();
  }

  /** Returns whether this token was issued with one of the keys of a keyring. */
  public boolean isIssuedBy(Keyring keyring) {
    return keyring.decoded().stream()
        .anyMatch(gossipKey -> MessageDigest.isEqual(key.bytes(), deriveKey(gossipKey, header())));
  }

  /** Returns the part of the token that is sent to a member unencrypted. */
  byte[] header() {
    return header(clusterId, expiry);
  }

  private static byte[] header(long clusterId, Instant expiry) {
    return ByteBuffer.allocate(HEADER_BYTES)
        .putLong(clusterId)
        .putLong(expiry.getEpochSecond())
        .array();
  }

  /** Returns the expiry in a header, in seconds since the epoch. */
  static long expiryOf(byte[] header) {
    return ByteBuffer.wrap(header).getLong(Long.BYTES);
  }

  /** Returns the cipher for messages between the holder of this token and a member. */
  MessageCipher cipher() {
    return MessageCipher.derivedFrom(List.of(key.bytes()));
  }

  /** Returns a member's cipher for the token that has this header. */
  static MessageCipher cipher(Keyring keyring, byte[] header) {
    return MessageCipher.derivedFrom(
        keyring.decoded().stream().map(gossipKey -> deriveKey(gossipKey, header)).toList());
  }

  private static byte[] deriveKey(byte[] gossipKey, byte[] header) {
    byte[] message =
        ByteBuffer.allocate(KEY_LABEL.length + header.length).put(KEY_LABEL).put(header).array();
    return Arrays.copyOf(MessageCipher.mac(gossipKey, message), KEY_BYTES);
  }

  @Override
  public String toString() {
    return "a join token";
  }
}
