package io.github.serfhandler.source.etcd;

import io.github.serfhandler.config.ChangeSet;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.json.JsonNumber;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.source.ConfigSource;
import io.github.serfhandler.source.KeyLayout;
import io.github.serfhandler.source.SourceEntry;
import io.github.serfhandler.source.SourceFeed;
import io.github.serfhandler.source.SourceListing;
import io.github.serfhandler.source.etcd.EtcdException.Kind;
import io.github.serfhandler.source.etcd.KeyCounts.Part;
import io.github.serfhandler.util.Names;
import java.lang.System.Logger.Level;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * The configuration source for etcd 3.4 or newer. It lists all keys at one revision and then
 * watches for changes. Thread-safe.
 *
 * <p>If the etcd user may not read all keys of the pattern, only the ranges that the user's roles
 * permit are synced.
 */
public final class EtcdSource implements ConfigSource {
  /**
   * Maximum length of a response. The largest publishable value, 1 MiB, takes 1.4 MiB in Base64.
   * Parsing a response needs several times as much memory.
   */
  static final int MAX_RESPONSE = 2 * 1024 * 1024;

  /**
   * Maximum length of a response that has only the name of one key. A name can be longer than its
   * value.
   */
  private static final int MAX_NAME_RESPONSE = 2 * MAX_RESPONSE;

  /** etcd reports a transaction in one response for each range, directly after one another. */
  private static final Duration NEXT_RANGE_WAIT = Duration.ofMillis(100);

  private static final int MAX_WAITS = 4;
  private static final System.Logger LOG = System.getLogger(EtcdSource.class.getPackageName());

  /** Prefix of the keys that older releases wrote to etcd. */
  private static final String OLD_KEYS = "serf-handler/";

  private static final String OLD_NAME = OLD_KEYS + "lineage";
  private static final String OLD_LOCKS = OLD_KEYS + "watch/";

  private static final int MAX_HINTS = 20;

  private static final int FIRST_LIMIT = 256;
  private static final int MAX_LIMIT = 1024;

  private final EtcdSettings settings;
  private final Duration checkPause;
  private final EtcdClient client;

  /** For each pattern, the full range of keys that can match it. */
  private final List<Part> fullRanges;

  /** The ranges that the user may read, as of the last listing. */
  private volatile KeyCounts listed;

  /** The key prefixes as shown in messages, such as {@code /config/}. */
  private final String prefixLabel;

  /**
   * A key with its value, or its deletion.
   *
   * @param added 1 if the change created the key, -1 if it deleted the key, otherwise 0
   */
  @SuppressWarnings("ArrayRecordComponent") // Instances are never compared.
  private record KeyValue(String key, byte[] value, long revision, boolean deleted, int added) {}

  /**
   * One page of a range response.
   *
   * @param revision the revision of etcd
   * @param count the number of keys in the whole range
   * @param more whether the range has more keys than this page
   */
  private record Page(
      String cluster, long revision, long count, List<KeyValue> found, boolean more) {}

  /** Creates a source, which does not connect until the first listing. */
  public EtcdSource(EtcdSettings settings) {
    this(settings, Duration.ofSeconds(5));
  }

  /** Creates a source with a custom initial interval between liveness checks of a watch. */
  EtcdSource(EtcdSettings settings, Duration checkPause) {
    this.settings = settings;
    this.checkPause = checkPause;
    this.client = new EtcdClient(settings);
    this.fullRanges =
        settings.layouts().stream()
            .map(layout -> new Part(layout, KeyRange.withPrefix(binary(layout.head())), 0))
            .toList();
    this.listed = new KeyCounts("", 0, fullRanges);
    this.prefixLabel =
        settings.layouts().stream()
            .map(KeyLayout::head)
            .map(head -> head.isEmpty() ? "all keys" : EtcdException.printable(head))
            .collect(Collectors.joining(", "));
  }

  @Override
  public String name() {
    return settings.endpoints().stream()
        .map(EtcdException::name)
        .collect(Collectors.joining(",", "etcd ", ""));
  }

  @Override
  public String identity() {
    return settings.layouts().stream()
        .map(KeyLayout::toString)
        .collect(Collectors.joining(",", "etcd ", ""));
  }

  @Override
  public Duration interval() {
    return Duration.ofSeconds(1);
  }

  @Override
  public SourceListing list(SourceFeed feed) throws EtcdException, InterruptedException {
    KeyCounts counted = count();
    listed = counted;
    Map<Key, KeyLayout> first = new HashMap<>();
    for (Part part : counted.parts()) {
      list(part, counted.revision(), first, feed);
    }
    for (KeyLayout layout : settings.layouts()) {
      hint(layout, feed);
    }
    // Include the readable ranges in the identity, so that keys hidden by a permission change are
    // not treated as deleted.
    String store = "cluster " + counted.cluster();
    boolean isWhole = counted.ranges().equals(fullRanges.stream().map(Part::range).toList());
    return new SourceListing(
        isWhole ? store : store + " " + counted.ranges(), counted.revision(), true);
  }

  /** Counts the keys that the user may read. */
  private KeyCounts count() throws EtcdException, InterruptedException {
    try {
      return count(fullRanges);
    } catch (EtcdException e) {
      if (!e.is(Kind.DENIED)) {
        throw e;
      }
      return countAllowed(e);
    }
  }

  private KeyCounts countAllowed(EtcdException denied) throws EtcdException, InterruptedException {
    List<Part> allowed = allowedParts();
    while (!allowed.isEmpty()) {
      try {
        return count(allowed);
      } catch (EtcdException e) {
        // The permissions may have changed in the meantime.
        List<Part> now = e.is(Kind.DENIED) ? allowedParts() : allowed;
        if (now.equals(allowed)) {
          throw e;
        }
        allowed = now;
      }
    }
    throw denied;
  }

  private KeyCounts count(List<Part> allowed) throws EtcdException, InterruptedException {
    List<Part> parts = new ArrayList<>();
    String cluster = "";
    long revision = 0;
    for (Part part : allowed) {
      Page page = count(part.range(), revision);
      parts.add(new Part(part.layout(), part.range(), page.count()));
      if (revision == 0) {
        cluster = page.cluster();
        revision = page.revision();
      }
    }
    return new KeyCounts(cluster, revision, parts);
  }

  /** Counts the keys of a range at a revision, where 0 means the latest revision. */
  private Page count(KeyRange range, long revision) throws EtcdException, InterruptedException {
    return read(range.json().put("revision", revision).put("count_only", true), MAX_RESPONSE);
  }

  /** Returns the key ranges that the user's roles permit reading. */
  private List<Part> allowedParts() throws EtcdException, InterruptedException {
    List<KeyRange> readable = new ArrayList<>();
    String user = settings.user().map(EtcdSettings.User::name).orElse("");
    List<String> roles =
        client.call(
            "/v3/auth/user/get",
            JsonObject.builder().put("name", user).build(),
            "reading the roles of " + EtcdException.printable(user),
            MAX_RESPONSE,
            json -> Json.toList(Json.array(json, "roles"), JsonValue::asText));
    for (String role : roles) {
      List<Optional<KeyRange>> keys =
          client.call(
              "/v3/auth/role/get",
              JsonObject.builder().put("role", role).build(),
              "reading the role " + EtcdException.printable(role),
              MAX_RESPONSE,
              json -> Json.toList(Json.array(json, "perm"), EtcdSource::readable));
      keys.forEach(range -> range.ifPresent(readable::add));
    }
    List<Part> parts = new ArrayList<>();
    for (Part all : fullRanges) {
      for (KeyRange range : readable) {
        all.range().intersect(range).ifPresent(keys -> parts.add(new Part(all.layout(), keys, 0)));
      }
    }
    return parts;
  }

  /** Returns the key range for which a permission grants read access. */
  private static Optional<KeyRange> readable(JsonValue permission) {
    String key = binary(bytes(permission, "key"));
    String end = binary(bytes(permission, "range_end"));
    return Json.text(permission, "permType").equals("WRITE")
        ? Optional.empty()
        : Optional.of(end.isEmpty() ? KeyRange.of(key) : new KeyRange(key, end));
  }

  /**
   * Lists a range in pages to limit memory use.
   *
   * @param first the pattern that takes precedence for each key seen so far; used only with several
   *     patterns
   */
  private void list(Part part, long revision, Map<Key, KeyLayout> first, SourceFeed feed)
      throws EtcdException, InterruptedException {
    KeyRange rest = part.range();
    int limit = FIRST_LIMIT;
    boolean more = true;
    while (more) {
      // If a single value is too long, read only its key name.
      boolean namesOnly = limit == 0;
      JsonObject.Builder request =
          rest.json()
              .put("limit", Math.max(1, limit))
              .put("revision", revision)
              .put("keys_only", namesOnly);
      Page page;
      try {
        page = read(request, namesOnly ? MAX_NAME_RESPONSE : MAX_RESPONSE);
      } catch (EtcdException e) {
        if (!e.is(Kind.TOO_LONG) || namesOnly) {
          throw e;
        }
        limit /= 2;
        continue;
      }
      List<KeyValue> found = page.found();
      report(entries(part.layout(), found, namesOnly, first, feed), feed);
      more = page.more() && !found.isEmpty();
      if (more) {
        rest = rest.after(found.get(found.size() - 1).key());
      }
      long size = found.stream().mapToLong(each -> each.key().length() + each.value().length).sum();
      limit = size < MAX_RESPONSE / 8 ? Math.min(MAX_LIMIT, 2 * limit + 1) : Math.max(1, limit);
    }
  }

  /** Reports a hint about keys that would match the pattern if they had a leading slash. */
  private void hint(KeyLayout layout, SourceFeed feed) throws InterruptedException {
    if (!layout.head().startsWith("/")) {
      return;
    }
    String head = layout.head().substring(1);
    KeyRange range = head.isEmpty() ? new KeyRange("0", "\0") : KeyRange.withPrefix(binary(head));
    JsonObject request = range.json().put("limit", MAX_HINTS).put("keys_only", true).build();
    Function<JsonObject, List<String>> names =
        json -> Json.toList(Json.array(json, "kvs"), each -> binary(bytes(each, "key")));
    try {
      List<String> found =
          client.call("/v3/kv/range", request, "reading " + head, MAX_NAME_RESPONSE, names).stream()
              .filter(name -> !name.startsWith(OLD_KEYS) && matches(layout, "/" + name))
              .filter(name -> fullRanges.stream().noneMatch(part -> part.range().contains(name)))
              .toList();
      if (!found.isEmpty()) {
        feed.hint(
            "not read: %s; keys must begin with a slash, as in /%s"
                .formatted(Names.of(found), found.get(0)));
      }
    } catch (EtcdException e) {
      return; // The user may not have permission to read these keys.
    }
  }

  private Page read(JsonObject.Builder request, int maxBytes)
      throws EtcdException, InterruptedException {
    return client.call(
        "/v3/kv/range", request.build(), "reading " + prefixLabel, maxBytes, this::page);
  }

  private Page page(JsonObject json) {
    JsonValue header = json.required("header");
    String cluster = header.member("cluster_id").map(JsonValue::compact).orElse("");
    List<KeyValue> found = Json.toList(Json.array(json, "kvs"), each -> keyValue(each, false));
    if (!found.stream()
        .allMatch(
            each -> fullRanges.stream().anyMatch(part -> part.range().contains(each.key())))) {
      throw new IllegalArgumentException("keys that were not requested");
    }
    return new Page(
        cluster.replace("\"", ""),
        number(header, "revision"),
        number(json, "count"),
        found,
        Json.isTrue(json, "more"));
  }

  private static void report(List<SourceEntry> entries, SourceFeed feed)
      throws InterruptedException {
    if (!entries.isEmpty()) {
      feed.found(entries);
    }
  }

  /** Returns the entries that can be published, and reports the others to the feed. */
  private List<SourceEntry> entries(
      KeyLayout layout,
      List<KeyValue> found,
      boolean namesOnly,
      Map<Key, KeyLayout> first,
      SourceFeed feed) {
    List<SourceEntry> entries = new ArrayList<>(found.size());
    for (KeyValue each : found) {
      if (each.key().equals(OLD_NAME) || each.key().startsWith(OLD_LOCKS)) {
        continue;
      }
      // Invalid UTF-8 becomes the replacement character, which is not allowed in names.
      String name =
          new String(each.key().getBytes(StandardCharsets.ISO_8859_1), StandardCharsets.UTF_8);
      try {
        Key key = layout.key(name);
        KeyLayout precedingLayout = fullRanges.size() == 1 ? null : first.putIfAbsent(key, layout);
        if (precedingLayout != null && !precedingLayout.equals(layout)) {
          feed.skipped(printable(each.key()), precedingLayout.storeKey(key) + " takes precedence");
        } else if (namesOnly) {
          feed.unusable(
              key, "is far larger than the maximum size, " + Update.MAX_FILE_BYTES + " (1 MiB)");
        } else {
          entries.add(entry(key, each));
        }
      } catch (RejectedException e) {
        // Graphical clients and APISIX create such keys to represent a folder.
        boolean isFolder = name.endsWith("/") || (!namesOnly && each.value().length == 0);
        if (!isFolder && fullRanges.stream().noneMatch(part -> matches(part.layout(), name))) {
          feed.skipped(printable(each.key()), e.reason());
        }
      }
    }
    return entries;
  }

  private static boolean matches(KeyLayout layout, String name) {
    try {
      return !layout.key(name).name().isEmpty();
    } catch (RejectedException e) {
      return false;
    }
  }

  private SourceEntry entry(Key key, KeyValue found) {
    return found.deleted()
        ? SourceEntry.deleted(key, found.revision())
        : SourceEntry.of(key, found.revision(), settings.format(), found.value());
  }

  /**
   * Reports changes until a new listing is needed. That is the case if etcd has compacted some of
   * the changes, sends too many at once or was restored from a backup, if the user's permissions
   * have changed, or if the watch is dead; see {@link WatchProgress}.
   */
  @Override
  public void watch(SourceListing from, SourceFeed feed)
      throws EtcdException, InterruptedException {
    WatchProgress progress =
        new WatchProgress(listed.parts(), from.revision(), checkPause, System::nanoTime);
    if (!progress.isCurrent(count(), this::newest)) {
      return;
    }
    String what = "watching " + prefixLabel;
    try (EtcdClient.Watch watch = client.watch(requests(progress.starts()), what)) {
      int ranges = progress.starts().size();
      long reported = 0; // The highest revision in any range.
      while (true) {
        Duration left = progress.untilCheck();
        if (left.isNegative()) {
          // If another server responded to the check, the server of the watch is down.
          if (!progress.isCurrent(count(), this::newest) || !client.isCurrent(watch.server())) {
            return;
          }
          continue;
        }
        List<WatchResponse> answers = watch.next(left, json -> answer(json, ranges));
        for (int i = 1;
            i < Math.min(ranges, MAX_WAITS) && answers.stream().anyMatch(WatchResponse::hasEvents);
            i++) {
          answers.addAll(watch.next(NEXT_RANGE_WAIT, json -> answer(json, ranges)));
        }
        for (List<WatchResponse> group : join(answers)) {
          WatchResponse answer = group.get(0);
          if (answer.compacted()) {
            return;
          }
          if (answer.error().isPresent()) {
            throw EtcdException.rejected(what, watch.server(), answer.error().get());
          }
          if (answer.hasEvents() && answer.events().get(0).revision() == reported) {
            LOG.log(
                Level.WARNING,
                ChangeSet.split(
                    "a transaction in etcd", "the watch of one of its ranges was late"));
          }
          for (WatchResponse one : group) {
            one.addTo(progress);
            reported = Math.max(reported, one.revision());
          }
          changed(group, reported, feed);
        }
      }
    } catch (EtcdException e) {
      if (e.is(Kind.TOO_LONG)) {
        return;
      }
      // Some versions of etcd return "permission denied" if the token has expired.
      client.forgetToken();
      throw e;
    }
  }

  /**
   * Groups the responses that become one change set: those of one transaction, and consecutive ones
   * that contain only values. Deletions are not merged otherwise, because the feed may mistake many
   * deletions at once for data loss.
   */
  private static Iterable<List<WatchResponse>> join(List<WatchResponse> answers) {
    Deque<List<WatchResponse>> groups = new ArrayDeque<>();
    for (WatchResponse next : answers) {
      List<WatchResponse> last = groups.peekLast();
      if (last != null
          && next.hasEvents()
          && ((next.hasOnlyValues() && last.get(last.size() - 1).hasOnlyValues())
              || last.stream()
                  .anyMatch(one -> one.revision() >= next.events().get(0).revision()))) {
        last.add(next);
      } else {
        groups.add(new ArrayList<>(List.of(next)));
      }
    }
    return groups;
  }

  /**
   * Reports the effective changes. With several patterns, each key is reread at the given revision,
   * because another pattern may yield the same key.
   */
  private void changed(List<WatchResponse> group, long revision, SourceFeed feed)
      throws EtcdException, InterruptedException {
    List<SourceEntry> changes = new ArrayList<>();
    for (WatchResponse answer : group) {
      KeyLayout layout = listed.parts().get(answer.range()).layout();
      changes.addAll(entries(layout, answer.events(), false, new HashMap<>(), feed));
    }
    for (int i = 0; i < changes.size() && fullRanges.size() > 1; i++) {
      SourceEntry change = changes.get(i);
      SourceEntry now =
          read(change.key(), revision).orElse(SourceEntry.deleted(change.key(), change.revision()));
      long newest = Math.max(now.revision(), change.revision());
      changes.set(i, new SourceEntry(now.key(), newest, now.value(), now.format()));
    }
    report(changes, feed);
  }

  /** Returns the revision of the newest change of the keys in a range. */
  private long newest(KeyRange range) throws EtcdException, InterruptedException {
    JsonObject.Builder request =
        range
            .json()
            .put("limit", 1)
            .put("keys_only", true)
            .put("sort_order", "DESCEND")
            .put("sort_target", "MOD");
    return read(request, MAX_NAME_RESPONSE).found().stream().mapToLong(KeyValue::revision).sum();
  }

  /** Returns one watch request per range, each on its own line. etcd numbers the watches from 0. */
  private static String requests(List<WatchProgress.Start> starts) {
    StringBuilder requests = new StringBuilder();
    for (WatchProgress.Start start : starts) {
      JsonObject create =
          start
              .range()
              .json()
              .put("start_revision", start.revision())
              .put("progress_notify", true)
              .build();
      requests
          .append(JsonObject.builder().put("create_request", create).build().compact())
          .append('\n');
    }
    return requests.toString();
  }

  /**
   * One response of a watch.
   *
   * @param range the index of the watched range
   */
  private record WatchResponse(
      Optional<JsonObject> error, boolean compacted, int range, List<KeyValue> events) {
    boolean hasEvents() {
      return !events.isEmpty();
    }

    boolean hasOnlyValues() {
      return hasEvents() && events.stream().noneMatch(KeyValue::deleted);
    }

    /** Returns the revision of the last event; 0 if there is none. */
    long revision() {
      return hasEvents() ? events.get(events.size() - 1).revision() : 0;
    }

    void addTo(WatchProgress progress) {
      if (hasEvents()) {
        progress.changed(range, revision(), events.stream().mapToLong(KeyValue::added).sum());
      } else {
        progress.answered();
      }
    }
  }

  private static WatchResponse answer(JsonObject json, int ranges) {
    Optional<JsonValue> error = json.member("error");
    if (error.isPresent()) {
      return new WatchResponse(error.map(JsonValue::asObject), false, 0, List.of());
    }
    JsonValue result = json.required("result");
    if (Json.isTrue(result, "canceled")) {
      JsonObject reason =
          JsonObject.builder().put("message", Json.text(result, "cancel_reason")).build();
      return new WatchResponse(
          Optional.of(reason), number(result, "compact_revision") > 0, 0, List.of());
    }
    long range = number(result, "watch_id");
    if (range >= ranges) {
      throw new IllegalArgumentException("a response for an unknown watch");
    }
    return new WatchResponse(
        Optional.empty(),
        false,
        (int) range,
        Json.toList(Json.array(result, "events"), EtcdSource::event));
  }

  private static KeyValue event(JsonValue json) {
    return switch (Json.text(json, "type")) {
      case "", "PUT" -> keyValue(json.required("kv"), false);
      case "DELETE" -> keyValue(json.required("kv"), true);
      default -> throw new IllegalArgumentException("an event that is neither PUT nor DELETE");
    };
  }

  @Override
  public Optional<SourceEntry> read(Key key) throws EtcdException, InterruptedException {
    return read(key, 0);
  }

  /** Reads a key as it was at a revision, or now if that is 0. */
  private Optional<SourceEntry> read(Key key, long revision)
      throws EtcdException, InterruptedException {
    for (KeyLayout layout : settings.layouts()) {
      String name = layout.storeKey(key);
      String binary = binary(name);
      if (listed.ranges().stream().noneMatch(range -> range.contains(binary))) {
        continue; // The user may not read this key.
      }
      JsonObject request = KeyRange.of(binary).json().put("revision", revision).build();
      Optional<KeyValue> found =
          client
              .call("/v3/kv/range", request, "reading " + name, MAX_RESPONSE, this::page)
              .found()
              .stream()
              .findFirst();
      if (found.isPresent()) {
        return found.map(value -> entry(key, value));
      }
    }
    return Optional.empty();
  }

  @Override
  public void close() {
    client.close();
  }

  private static String printable(String key) {
    return EtcdException.printable(
        new String(key.getBytes(StandardCharsets.ISO_8859_1), StandardCharsets.UTF_8));
  }

  private static String binary(String text) {
    return binary(text.getBytes(StandardCharsets.UTF_8));
  }

  /** Returns a string with one character for each byte. */
  private static String binary(byte[] bytes) {
    return new String(bytes, StandardCharsets.ISO_8859_1);
  }

  // The JSON mapping of Protocol Buffers: bytes are Base64, 64-bit integers are strings, and fields
  // with the default value are omitted. Error messages never include the content.

  private static KeyValue keyValue(JsonValue json, boolean deleted) {
    int added = deleted ? -1 : number(json, "version") == 1 ? 1 : 0;
    return new KeyValue(
        binary(bytes(json, "key")),
        bytes(json, "value"),
        number(json, "mod_revision"),
        deleted,
        added);
  }

  private static long number(JsonValue json, String name) {
    Optional<JsonValue> value = json.member(name);
    if (value.isEmpty()) {
      return 0;
    }
    String text = value.get() instanceof JsonNumber number ? number.text() : value.get().asText();
    if (!text.matches("[0-9]{1,18}")) {
      throw new IllegalArgumentException("the field " + name + " is not a revision");
    }
    return Long.parseLong(text);
  }

  private static byte[] bytes(JsonValue json, String name) {
    try {
      return Base64.getDecoder().decode(Json.text(json, name));
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException("the field " + name + " is not base64");
    }
  }
}
