package io.github.serfhandler.discovery;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.GuardState;
import io.github.serfhandler.catalog.GuardState.Cause;
import io.github.serfhandler.catalog.GuardState.Join;
import io.github.serfhandler.catalog.GuardState.Loss;
import io.github.serfhandler.catalog.GuardState.Wave;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.discovery.legacy.LegacyGuardFormat;
import io.github.serfhandler.files.Checksum;
import io.github.serfhandler.files.DamagedFiles;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.FileFingerprint;
import java.net.InetAddress;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * Persists the state of the mass-loss guard, so that the next process can resume from it. Not
 * thread-safe.
 *
 * <p>The file has one entry per line, with tab-separated fields, because a run of {@code members}
 * reads and writes this faster than JSON (ADR 4). Node names are URL-encoded, and times are
 * milliseconds since the epoch. The weight and the check follow the port:
 *
 * <pre>
 * serf-handler-guard 5
 * alive    shop  web
 *          test3  10.0.0.36  8080  100  tcp
 * down     shop  web
 *          test5  10.0.0.38  8080  100  /health
 * joined   test3  10.0.0.36  8080  100  tcp  shop  web  1767225600000
 * lost     test4  10.0.0.37  8080  100  tcp  shop  web  1767225600000  2  failed  retained
 * wave     1  1767225600000  1767225600000  false  3  0  1  0
 * end
 * </pre>
 *
 * <p>Older versions omit the numbers after {@code false} in the {@code wave} line, and can also
 * read this format. That line ends with a {@link Checksum}.
 */
public final class GuardStateFile {
  /** The name of the file. */
  public static final String NAME = "guard";

  private static final int MAX_BYTES = 16 << 20;
  private static final String HEADER = "serf-handler-guard 5\n";
  private static final String END = "end\n";

  private final FileStore store;
  private final Path file;
  private GuardState last = GuardState.EMPTY;
  private FileFingerprint fingerprint = FileFingerprint.MISSING;
  private boolean isFirstFormat;

  public GuardStateFile(FileStore store, Path confDir) {
    this.store = store;
    this.file = confDir.resolve(Discovery.OWN_FOLDER).resolve(NAME);
  }

  /**
   * Reads the state. Returns the empty state if the file is missing or unusable; an unusable file
   * also produces a warning.
   */
  public GuardState read(Consumer<String> warnings) {
    try {
      Optional<byte[]> bytes = store.read(file, MAX_BYTES);
      if (bytes.isPresent()) {
        String text = new String(bytes.get(), UTF_8);
        isFirstFormat = LegacyGuardFormat.isOf(text);
        last = parse(text);
        fingerprint = FileFingerprint.of(file);
      }
    } catch (StoreException e) {
      warnings.accept(String.valueOf(e.getMessage()));
    } catch (IllegalArgumentException | IndexOutOfBoundsException e) {
      DamagedFiles.keep(store, file);
      warnings.accept(
          file + " is corrupt and is ignored: " + SafeText.escape(String.valueOf(e.getMessage())));
    }
    return last;
  }

  /** Returns whether the file that was read is in the format of {@link LegacyGuardFormat}. */
  boolean isFirstFormat() {
    return isFirstFormat;
  }

  /**
   * Writes the state if it has changed, or if another process has modified the file.
   *
   * @throws StoreException if the file cannot be written
   */
  void write(GuardState state) {
    if (!state.hasSameEvents(last)
        || !areSame(state.alive().products(), last.alive().products())
        || !areSame(state.alive().down(), last.alive().down())
        || !fingerprint.equals(FileFingerprint.of(file))) {
      store.write(file, format(state).getBytes(UTF_8));
      fingerprint = FileFingerprint.of(file);
    }
    last = state; // Also if it is unchanged, so that the previous instances can be collected.
  }

  /**
   * Compares instances including their weights and checks, which {@link Instance#equals} ignores.
   * The comparison is split into small methods so that the JIT compiles them within a single run of
   * {@code members}.
   */
  private static boolean areSame(
      SortedMap<String, SortedMap<String, List<Instance>>> products,
      SortedMap<String, SortedMap<String, List<Instance>>> others) {
    if (!products.keySet().equals(others.keySet())) {
      return false;
    }
    for (Map.Entry<String, SortedMap<String, List<Instance>>> product : products.entrySet()) {
      SortedMap<String, List<Instance>> services =
          others.getOrDefault(product.getKey(), Collections.emptySortedMap());
      if (!product.getValue().keySet().equals(services.keySet())) {
        return false;
      }
      for (Map.Entry<String, List<Instance>> service : product.getValue().entrySet()) {
        if (!areSame(service.getValue(), services.getOrDefault(service.getKey(), List.of()))) {
          return false;
        }
      }
    }
    return true;
  }

  private static boolean areSame(List<Instance> instances, List<Instance> others) {
    if (instances.size() != others.size()) {
      return false;
    }
    for (int i = 0; i < instances.size(); i++) {
      if (!isSame(instances.get(i), others.get(i))) {
        return false;
      }
    }
    return true;
  }

  private static boolean isSame(Instance instance, Instance other) {
    return instance.equals(other)
        && instance.source().weight() == other.source().weight()
        && instance.source().check().equals(other.source().check());
  }

  static String format(GuardState state) {
    StringBuilder out = new StringBuilder(HEADER);
    instances(out, "alive", state.alive().products());
    instances(out, "down", state.alive().down());
    for (Join join : state.joins()) {
      instance(out.append("joined"), join.instance());
      service(out, join.product(), join.service());
      out.append('\t').append(join.at().toEpochMilli()).append('\n');
    }
    for (Loss loss : state.losses()) {
      instance(out.append("lost"), loss.instance());
      service(out, loss.product(), loss.service());
      out.append('\t').append(loss.at().toEpochMilli()).append('\t').append(loss.before());
      out.append('\t').append(loss.cause().word());
      out.append(loss.down() ? "\tdown\n" : loss.retained() ? "\tretained\n" : "\tremoved\n");
    }
    Wave wave = state.wave();
    out.append("wave\t").append(wave.failed()).append('\t').append(wave.start().toEpochMilli());
    out.append('\t').append(wave.last().toEpochMilli()).append('\t').append(wave.growing());
    out.append('\t').append(wave.alive()).append('\t').append(wave.left());
    out.append('\t').append(wave.lost()).append('\t').append(wave.forgotten());
    return Checksum.add(out.append('\n').toString()) + END;
  }

  private static void instances(
      StringBuilder out,
      String kind,
      SortedMap<String, SortedMap<String, List<Instance>>> products) {
    products.forEach((product, services) ->
        services.forEach((service, instances) -> {
          service(out.append(kind), product, service).append('\n');
          instances.forEach(one -> instance(out, one).append('\n'));
        }));
  }

  private static StringBuilder service(StringBuilder out, String product, String service) {
    return out.append('\t').append(product).append('\t').append(service);
  }

  private static StringBuilder instance(StringBuilder out, Instance instance) {
    out.append('\t').append(URLEncoder.encode(instance.node(), UTF_8)).append('\t');
    out.append(Addresses.text(instance.addr())).append('\t').append(instance.port());
    out.append('\t').append(instance.source().weight());
    return out.append('\t').append(instance.source().check());
  }

  static GuardState parse(String text) {
    if (LegacyGuardFormat.isOf(text)) {
      return LegacyGuardFormat.parse(text);
    }
    if (!text.startsWith(HEADER) || !text.endsWith("\n" + END)) {
      throw new IllegalArgumentException("it is incomplete or has an unknown format version");
    }
    SortedMap<String, SortedMap<String, List<Instance>>> alive = new TreeMap<>();
    SortedMap<String, SortedMap<String, List<Instance>>> down = new TreeMap<>();
    List<Join> joins = new ArrayList<>();
    List<Loss> losses = new ArrayList<>();
    List<Instance> instances = new ArrayList<>();
    String product = "";
    String service = "";
    Wave wave = GuardState.EMPTY.wave();
    Checksum.verify(text.substring(0, text.length() - END.length()).getBytes(UTF_8));
    String lines = text.substring(HEADER.length(), text.length() - END.length() - 1);
    for (String line : lines.split("\n", -1)) {
      String[] field = line.split("\t", -1);
      switch (field[0]) {
        case "" -> instances.add(instance(field, product, service));
        case "alive", "down" -> {
          instances = new ArrayList<>();
          product = field[1];
          service = field[2];
          (field[0].equals("down") ? down : alive)
              .computeIfAbsent(product, name -> new TreeMap<>())
              .put(service, instances);
        }
        case "joined" ->
            joins.add(
                new Join(field[6], field[7], instance(field, field[6], field[7]), time(field[8])));
        case "lost" ->
            losses.add(
                new Loss(
                    field[6],
                    field[7],
                    instance(field, field[6], field[7]),
                    Cause.of(field[10]),
                    time(field[8]),
                    Integer.parseInt(field[9]),
                    field[11].equals("retained"),
                    field[11].equals("down")));
        case "wave" -> {
          boolean hasNodes = field.length > 5;
          wave =
              new Wave(
                  Integer.parseInt(field[1]),
                  time(field[2]),
                  time(field[3]),
                  Boolean.parseBoolean(field[4]),
                  hasNodes ? Integer.parseInt(field[5]) : -1,
                  hasNodes ? Integer.parseInt(field[6]) : 0,
                  hasNodes ? Integer.parseInt(field[7]) : 0,
                  hasNodes ? Integer.parseInt(field[8]) : 0);
        }
        default -> throw new IllegalArgumentException("unknown line " + SafeText.quote(line));
      }
    }
    return new GuardState(new View(alive, down, List.of()), losses, joins, wave);
  }

  private static Instance instance(String[] field, String product, String service) {
    InetAddress addr = Addresses.parse(field[2]);
    if (addr == null) {
      throw new IllegalArgumentException("not an address: " + SafeText.quote(field[2]));
    }
    boolean isPlain = field[1].indexOf('%') < 0 && field[1].indexOf('+') < 0;
    String node = isPlain ? field[1] : URLDecoder.decode(field[1], UTF_8);
    int port = Integer.parseInt(field[3]);
    int weight = Integer.parseInt(field[4]);
    return new Instance(
        node, addr, port, new ServiceRegistration(product, service, port, weight, field[5], null));
  }

  private static Instant time(String millis) {
    return Instant.ofEpochMilli(Long.parseLong(millis));
  }
}
