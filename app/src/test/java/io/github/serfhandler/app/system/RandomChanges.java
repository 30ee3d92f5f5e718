package io.github.serfhandler.app.system;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.StringJoiner;

/**
 * Changes the configuration of a node at random, with commands and through the KV API. Some changes
 * are invalid, and the node rejects them. Not thread-safe.
 */
final class RandomChanges {
  private static final List<String> KEYS =
      List.of("db", "web", "data", "a.b", "A-_1", "service.web", "kv." + "0".repeat(32));
  private static final List<String> PAIRS =
      List.of("p/db", "config/p/data", "p/N", "dir/", "dir/a", "dir/%C3%A9%20%22", "dir/a/b", "x");
  private static final List<String> TEXTS =
      List.of(
          "",
          "plain",
          "\"}],\\ // /*",
          "\0\n\r\t\u007f\u2028\ufeff",
          "é😀",
          "$ANSIBLE_VAULT;1.1;AES256 6231",
          "ENC[AES256_GCM,data:YQ==,iv:YQ==,tag:YQ==,type:str]",
          "<<<<<<< HEAD\na\n=======\nb\n>>>>>>> main\n",
          "version https://git-lfs.github.com/spec/v1\noid sha256:00\nsize 1\n");
  private static final List<String> SCALARS =
      List.of("null", "true", "-0", "1.10", "1e999999999", "18446744073709551616", "\"\\ud800\"");

  private final Random random;
  private final BackupNode node;
  private final Path file;

  RandomChanges(Random random, BackupNode node, Path file) {
    this.random = random;
    this.node = node;
    this.file = file;
  }

  /** Makes one change, and returns when the node has stored or rejected it. */
  void next() throws IOException, InterruptedException {
    String key = " p " + pick(KEYS) + " --wait";
    Object unused =
        switch (random.nextInt(14)) {
          case 0, 1, 2 -> node.config("publish" + key, write(object(0)));
          case 3 ->
              node.config(
                  "publish" + key,
                  write(pick(List.of(object(0), "{\"a\":".repeat(64) + 1 + "}".repeat(64)))),
                  "--version=" + pick(List.of(0L, 77L, 20261217L, (1L << 53) - 1)));
          case 4 -> node.config("set" + key, pick(List.of("a", "z", "m.n")) + ":=" + value(1));
          case 5 -> node.config("set" + key, "--remove=" + pick(List.of("a", "z", "m")));
          case 6 -> node.config("delete" + key);
          case 7 -> node.config("rollback" + key);
          case 8 -> node.kv("DELETE", pick(PAIRS) + pick(List.of("", "?recurse")), new byte[0]);
          case 9 -> node.kv("PUT", "p/" + pick(KEYS), object(0).getBytes(UTF_8));
          default -> node.kv("PUT", pick(PAIRS) + "?flags=" + flags(), bytes());
        };
  }

  private String write(String json) throws IOException {
    return Files.writeString(file, json).toString();
  }

  private String flags() {
    return Long.toUnsignedString(pick(List.of(0L, 0L, -1L, random.nextLong())));
  }

  private byte[] bytes() {
    byte[] binary = new byte[pick(List.of(1, 300, 5000))];
    random.nextBytes(binary);
    return random.nextInt(3) == 0 ? binary : pick(TEXTS).getBytes(UTF_8);
  }

  private String object(int depth) {
    List<String> names = new ArrayList<>(List.of("a", "z", "m", "", "content", "é"));
    Collections.shuffle(names, random);
    StringJoiner object = new StringJoiner(",", "{", "}");
    for (String name : names.subList(0, random.nextInt(4))) {
      object.add("\"" + name + "\":" + value(depth + 1));
    }
    return object.toString();
  }

  private String value(int depth) {
    return switch (random.nextInt(depth < 3 ? 5 : 3)) {
      case 0 -> JsonValue.of(pick(TEXTS)).compact();
      case 1, 2 -> pick(SCALARS);
      case 3 -> "[" + value(depth + 1) + "," + value(depth + 1) + "]";
      default -> object(depth);
    };
  }

  private <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }
}
