package io.github.serfhandler.haproxy.traffic;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.Sha256;
import java.util.Base64;
import java.util.List;
import java.util.stream.IntStream;

/** Short hashes that stand for the names of nodes and services in messages. Stateless. */
public final class Aliases {
  private static final int ALIAS_LENGTH = 7;

  private Aliases() {}

  /** Returns a short hash of a name. Two of 1,000 names collide in one of nine million clusters. */
  public static String of(String name) {
    return Base64.getUrlEncoder()
        .encodeToString(Sha256.of(name.getBytes(UTF_8)))
        .substring(0, ALIAS_LENGTH);
  }

  /** Splits concatenated aliases. */
  public static List<String> split(JsonValue json) {
    String text = json.asText();
    return IntStream.range(0, text.length() / ALIAS_LENGTH)
        .mapToObj(i -> text.substring(i * ALIAS_LENGTH, (i + 1) * ALIAS_LENGTH))
        .toList();
  }
}
