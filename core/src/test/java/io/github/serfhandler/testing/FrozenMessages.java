package io.github.serfhandler.testing;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The messages that were captured between nodes of one release, read from {@code compat/messages}.
 * Immutable.
 */
public enum FrozenMessages {
  /** The messages of commit 5fef9e2d. */
  FOURTH,
  /** The messages of commit 9a996c1f. */
  FIFTH,
  /** The messages of commit d91557dc. */
  SIXTH,
  /** The messages of commit 6e763fcd. */
  SEVENTH,

  /** The messages of commit c4d3b7f9, version 0.1.0. */
  EIGHTH,

  /** The messages of commit 6bba3d26, version 0.2.0. */
  NINTH;

  /**
   * One captured message.
   *
   * @param kind for example {@code event}, {@code query} or {@code response}
   * @param node the sender; for a direct message and a request to a port, the receiver
   */
  public record Message(String kind, String node, Payload payload) {
    private static Message parse(String line) {
      String[] fields = line.split(" ", 4);
      Payload payload =
          switch (fields[2]) {
            case "text" -> Payload.ofText(fields[3]);
            case "json" -> Payload.ofText(JsonValue.parse(fields[3]).asText());
            case "base64" -> Payload.of(Base64.getDecoder().decode(fields[3]));
            default -> throw new IllegalArgumentException("unknown encoding: " + line);
          };
      return new Message(fields[0], fields[1], payload);
    }

    /** Returns the payload. */
    public byte[] bytes() {
      return payload.bytes();
    }

    /** Returns the body of an HTTP request or response. */
    public byte[] httpBody() {
      byte[] http = bytes();
      return Arrays.copyOfRange(
          http, new String(http, ISO_8859_1).indexOf("\r\n\r\n") + 4, http.length);
    }

    /** Returns the payload as text. */
    public String text() {
      return payload.text();
    }
  }

  /**
   * Returns all messages with this name from {@code compat/setup}, in the order of their capture.
   */
  public List<Message> duringSetup(String name) {
    return readSetup(name + ".txt").lines().map(Message::parse).toList();
  }

  /** Returns the messages with this name and one of these kinds; fails if there are none. */
  public List<Message> all(String name, String... kinds) {
    List<Message> found =
        read(name + ".txt")
            .lines()
            .map(Message::parse)
            .filter(message -> List.of(kinds).contains(message.kind()))
            .toList();
    assertThat(found).as("%s %s", name, List.of(kinds)).isNotEmpty();
    return found;
  }

  /** Returns the first message with this name and kind that contains a text. */
  public Message find(String name, String kind, String part) {
    return all(name, kind).stream()
        .filter(message -> message.text().contains(part))
        .findFirst()
        .orElseThrow(() -> new AssertionError("no %s %s with %s".formatted(name, kind, part)));
  }

  /** Returns the Serf members with their tags. */
  public List<Member> members() {
    return members("members.json");
  }

  /** Returns the Serf members in another file of the release. */
  public List<Member> members(String file) {
    List<Member> members = new ArrayList<>();
    for (JsonValue member : JsonValue.parse(read(file)).required("members").asArray()) {
      Map<String, String> tags = new TreeMap<>();
      member
          .required("tags")
          .asObject()
          .members()
          .forEach((key, value) -> tags.put(key, value.asText()));
      String address = member.required("addr").asText().replaceFirst(":7946$", "");
      MemberStatus status =
          Stream.of(MemberStatus.values())
              .filter(one -> one.word().equals(member.required("status").asText()))
              .findFirst()
              .orElseThrow();
      try {
        members.add(
            new Member(
                member.required("name").asText(),
                InetAddress.getByName(address),
                7946,
                tags,
                status));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
    return members;
  }

  /** Returns the content of a file of the release. */
  public String read(String file) {
    return readFrom("messages", file);
  }

  /** Returns the content of a file in {@code compat/setup}, which begins with the fifth release. */
  public String readSetup(String file) {
    return readFrom("setup", file);
  }

  private String readFrom(String folder, String file) {
    try {
      return Files.readString(
          Path.of("..", "compat", folder, name().toLowerCase(Locale.ROOT), file));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
