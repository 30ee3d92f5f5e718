package io.github.serfhandler.app.etcd;

import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.source.DeletePolicy;
import io.github.serfhandler.source.KeyLayout;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * A key change as described by the environment variables that {@code etcdctl watch} (v3) and {@code
 * etcdctl exec-watch} (v2) set. Immutable.
 *
 * @param isV3 whether the change comes from v3, which quotes its values and delivers changes
 *     sequentially; exec-watch runs commands concurrently
 * @param type how the key was changed
 * @param rawKey the key as it appears in the variable, with one character for each byte
 * @param revision etcd's revision, which becomes the version of the update
 * @param rawValue the value as it appears in the variable
 */
public record EtcdChange(
    boolean isV3, String type, String rawKey, String revision, String rawValue) {
  private static final String PREFIX = "ETCD_WATCH_";
  private static final String HINT =
      "this command is meant to be run by etcdctl, for example: etcdctl watch --prefix / -- serf-handler etcd; or try it by hand: ETCD_WATCH_ACTION=set ETCD_WATCH_KEY=/product1/security ETCD_WATCH_MODIFIED_INDEX=1 ETCD_WATCH_VALUE='{\"user\":\"test\"}' serf-handler etcd";

  /**
   * Returns the raw environment of this process. It is read from {@code /proc}, because Java
   * decodes the environment by locale and loses bytes.
   */
  public static Map<String, byte[]> environment() {
    Map<String, byte[]> all = new HashMap<>();
    try {
      String environment =
          Files.readString(Path.of("/proc/self/environ"), StandardCharsets.ISO_8859_1);
      for (String variable : environment.split("\0", -1)) {
        int equals = variable.indexOf('=');
        if (equals > 0) {
          all.put(variable.substring(0, equals), bytes(variable.substring(equals + 1)));
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException("cannot read the environment in /proc", e);
    }
    return all;
  }

  /**
   * Parses a change from environment variables.
   *
   * @throws UsageException if a required variable is missing
   */
  public static EtcdChange of(Map<String, byte[]> environment) {
    boolean isV3 = environment.containsKey(PREFIX + "REVISION");
    return new EtcdChange(
        isV3,
        variable(isV3 ? "EVENT_TYPE" : "ACTION", environment),
        variable("KEY", environment),
        variable(isV3 ? "REVISION" : "MODIFIED_INDEX", environment),
        new String(
            environment.getOrDefault(PREFIX + "VALUE", new byte[0]), StandardCharsets.ISO_8859_1));
  }

  private static String variable(String name, Map<String, byte[]> environment) {
    byte[] value = environment.get(PREFIX + name);
    if (value == null) {
      throw new UsageException(PREFIX + name + " is not set: " + HINT);
    }
    return new String(value, StandardCharsets.ISO_8859_1);
  }

  /** Returns the etcd key for use in messages. It is not escaped for a terminal. */
  public String name() {
    return text(bytes(rawKey)).replace("\"", "");
  }

  /**
   * Converts this change to an update, according to the settings.
   *
   * @throws RejectedException if it cannot be published
   */
  public Update update(Settings settings) {
    String name = text(isV3 ? unquote(rawKey) : bytes(rawKey));
    Key key = key(name, settings.value(SettingsTable.WATCH_KEYS));
    if (!revision.matches("[0-9]{1,16}")) {
      throw new RejectedException("its revision is not a number from 0 to " + Version.MAX_NUMBER);
    }
    long version = Long.parseLong(revision);
    // etcdctl quotes the type, but users who set the variable by hand do not.
    switch (type.replace("\"", "")) {
      case "PUT", "set", "create", "update", "compareAndSwap" -> {
        byte[] value = isV3 ? unquote(rawValue) : bytes(rawValue);
        if (!isV3 && text(value).indexOf('\ufffd') >= 0) {
          throw new RejectedException(
              "the value contains U+FFFD, which etcd v2 substitutes for invalid UTF-8; store the value as UTF-8 (write a literal U+FFFD as \\ufffd)");
        }
        JsonObject content = settings.value(SettingsTable.WATCH_VALUES).parse(value);
        return Update.of(key, version, content.without(Update.VERSION_MEMBER));
      }
      case "DELETE", "delete", "compareAndDelete", "expire" -> {
        if (settings.value(SettingsTable.WATCH_DELETES) == DeletePolicy.OFF) {
          throw new RejectedException(
              "deletions are not propagated; use --deletes=on to delete the key on the nodes too");
        }
        return Update.ofDeletion(key, version);
      }
      default -> throw new RejectedException("the change is neither a new value nor a deletion");
    }
  }

  /** Maps an etcd key to a configuration key, using the first layout that matches. */
  private static Key key(String name, List<KeyLayout> layouts) {
    for (KeyLayout layout : layouts.subList(0, layouts.size() - 1)) {
      try {
        return layout.key(name);
      } catch (RejectedException e) {
        // Try the next layout.
      }
    }
    return layouts.get(layouts.size() - 1).key(name);
  }

  private static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.ISO_8859_1);
  }

  private static String text(byte[] utf8) {
    return new String(utf8, StandardCharsets.UTF_8);
  }

  /** Decodes a Go-quoted string ({@code %q}), as written by {@code etcdctl watch}. */
  private static byte[] unquote(String quoted) {
    RejectedException notQuoted =
        new RejectedException("the key or value is not quoted as etcdctl watch quotes it");
    int end = quoted.length() - 1;
    if (end < 1 || quoted.charAt(0) != '"' || quoted.charAt(end) != '"') {
      throw notQuoted;
    }
    ByteArrayOutputStream out = new ByteArrayOutputStream(end);
    for (int i = 1; i < end; i++) {
      char c = quoted.charAt(i);
      if (c != '\\') {
        out.write(c);
        continue;
      }
      char kind = quoted.charAt(++i);
      int simple = "abfnrtv\\\"'".indexOf(kind);
      int digits = kind == 'x' ? 2 : kind == 'u' ? 4 : kind == 'U' ? 8 : 0;
      if (i + digits >= end || (digits == 0 && simple < 0)) {
        throw notQuoted;
      }
      if (digits == 0) {
        out.write("\u0007\b\f\n\r\t\u000b\\\"'".charAt(simple));
        continue;
      }
      try {
        int value = Integer.parseUnsignedInt(quoted.substring(i + 1, i + 1 + digits), 16);
        out.writeBytes(
            digits == 2
                ? new byte[] {(byte) value}
                : Character.toString(value).getBytes(StandardCharsets.UTF_8));
        i += digits;
      } catch (IllegalArgumentException e) { // Invalid hex digits, or an invalid code point.
        throw notQuoted;
      }
    }
    return out.toByteArray();
  }
}
