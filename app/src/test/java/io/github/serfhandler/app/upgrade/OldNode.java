package io.github.serfhandler.app.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.LiveFiles;
import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.files.Checksum;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.FakeStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * A node with files written by an earlier release (see {@code compat/make-data}) and a fake Serf
 * agent. The files are adapted to another folder and another loopback address. Confined to the
 * test's thread.
 */
final class OldNode implements AutoCloseable {
  private static final String OLD_FOLDER = "/tmp/serf-handler-data";

  /** Matches the timestamps (milliseconds since 1970) in the state of the mass-loss guard. */
  private static final String TIMES = "\\b1[0-9]{12}\\b";

  /** Replaces the saved key index, which would have no effect once the clock has overtaken it. */
  static final long KEY_INDEX = 2_000_000_000;

  private final FakeAgent serf = FakeAgent.start();
  private final Programs programs;
  private final Path folder;
  private final String name;
  private final List<Path> putAsideBefore;

  /**
   * Unpacks the data of a release.
   *
   * @param name the node: {@code n1}; {@code s1}, where configuration is signed; or, since {@code
   *     fourth}, {@code r1} or {@code r3}, which have the service records of other nodes; or, since
   *     {@code fifth}, {@code r4}, which has containers and whose daemon was killed; or, since
   *     {@code sixth}, {@code r5}, which prefers its zone and has lost most nodes, or {@code r7},
   *     which is a clone; or, since {@code seventh}, {@code r8}, which has the key-value API and a
   *     Java handler; or, since {@code eighth}, {@code r9}, which has purged a key, replaced
   *     signatures and rejected a value, {@code r10}, which runs without the daemon, or {@code
   *     r11}, which has a journal of its key table; or, since {@code ninth}, {@code r12}, which has
   *     a crashed container, a host name and checks that have never passed
   */
  OldNode(Programs programs, Path temp, FrozenRelease release, String name) throws IOException {
    this.programs = programs;
    this.folder = temp.resolve("serf-handler-data");
    this.name = name;
    Files.createDirectories(temp);
    PackagedProgram tar = programs.shell(temp, "tar xzf '" + release.data() + "'");
    assertThat(tar.status()).as(tar.toString()).isZero();
    Path marker = file(".serf-handler").resolve(reloadMarker(OLD_FOLDER));
    if (Files.exists(marker)) {
      Path unused = Files.move(marker, marker.resolveSibling(reloadMarker(folder.toString())));
    }
    putAsideBefore = allPutAside();
    String boot = Files.readString(Path.of("/proc/sys/kernel/random/boot_id")).strip();
    String now = String.valueOf(System.currentTimeMillis());
    for (Path file : LiveFiles.below(folder, all -> true)) {
      if (file.toString().contains("/.serf-handler/history/")) {
        continue; // Each line has a checksum, and the paths in it are only text.
      }
      String old = Files.readString(file, StandardCharsets.ISO_8859_1);
      String text = old.replace(OLD_FOLDER, folder.toString());
      if (file.toString().endsWith(".yml")) {
        text = text.replaceAll("127[.]0[.]0[.][0-9]+:", serf.address().getHostString() + ":");
      } else if (file.endsWith("guard")) {
        text = text.replaceAll(TIMES, now); // The guard keeps instances for only a day.
      } else if (file.endsWith("recent-changes.json")) {
        text = text.replaceAll(TIMES, now); // A change is a suspect for only a day.
      } else if (file.endsWith("out-of-memory.json")) {
        text = text.replaceAll(TIMES, now); // The problem is shown for only ten minutes.
      } else if (file.endsWith("reachability.json")) {
        // The results expire after two minutes.
        text = text.replaceAll("(?<=\"time\": \")[^\"]*", Instant.now().toString());
      } else if (file.endsWith("checks.json")) {
        // Use the current boot ID, because announced states are discarded after a reboot.
        text = text.replaceAll("(?<=\"boot\": \")[^\"]*", boot);
      } else if (file.endsWith("record.json")) {
        text = text.replaceAll("(?<=\"boot\":\")[^\"]*", boot);
      } else if (file.endsWith("key-index.json") && release == FrozenRelease.SEVENTH) {
        text = text.replaceFirst("[0-9]+", String.valueOf(KEY_INDEX));
      } else if (file.startsWith(file(".serf-handler/ttl-checks"))) {
        text = text.replaceAll("(?<=\"boot\":\")[^\"]*", boot);
        // The modification time is the time of the last report, which must be within the TTL.
        Files.setLastModifiedTime(file, FileTime.from(Instant.now()));
      }
      if (!text.equals(old)) {
        replace(file, text.getBytes(StandardCharsets.ISO_8859_1));
      }
    }
    serf.members(members(folder.resolve("expected/" + name + "-members.json"), name));
  }

  /** Replaces the content of a file. A checksum is verified first, and then renewed. */
  private static void replace(Path file, byte[] content) throws IOException {
    byte[] unused =
        Checksum.verify(summed(Files.readString(file)).getBytes(StandardCharsets.UTF_8));
    String text = new String(content, StandardCharsets.UTF_8);
    String summed = summed(text);
    Files.writeString(file, Checksum.add(summed) + text.substring(summed.length()));
  }

  /** Returns the lines up to the one that ends with a checksum; empty if there is none. */
  private static String summed(String text) {
    StringBuilder lines = new StringBuilder();
    for (String line : text.split("(?<=\n)", -1)) {
      lines.append(line);
      if (Checksum.isIn(line)) {
        return lines.toString();
      }
    }
    return "";
  }

  /**
   * Returns the name of the reload marker in the second format, which depends on the path of the
   * file to reload.
   */
  private static String reloadMarker(String folder) {
    return "reload-files-" + Integer.toHexString((folder + "/web.txt").hashCode());
  }

  /** Returns the members as the Serf agent of a node saw them at the end, the node itself first. */
  private static FakeMember[] members(Path file, String self) throws IOException {
    List<FakeMember> members = new ArrayList<>();
    for (JsonValue one :
        JsonValue.parse(Files.readAllBytes(file)).asObject().required("members").asArray()) {
      JsonObject member = one.asObject();
      FakeMember known =
          FakeMember.named(member.required("name").asText())
              .withAddr(member.required("addr").asText().replaceAll(":[0-9]+$", ""))
              .withStatus(member.required("status").asText());
      for (Map.Entry<String, JsonValue> tag :
          member.required("tags").asObject().members().entrySet()) {
        known = known.withTag(tag.getKey(), tag.getValue().asText());
      }
      members.add(known.name().equals(self) ? 0 : members.size(), known);
    }
    return members.toArray(FakeMember[]::new);
  }

  /** Runs a command with the settings of the node, and returns its output. */
  String run(String... args) {
    Run run = runWithAnyStatus(args);
    assertThat(run.status()).as(run.toString()).isZero();
    return run.out();
  }

  /** Runs a command with the settings of the node, and leaves its exit status to the caller. */
  Run runWithAnyStatus(String... args) {
    List<String> all = new ArrayList<>(List.of(args));
    all.add(settings());
    return Run.of(all.toArray(String[]::new));
  }

  private String settings() {
    return "--config=" + folder.resolve(name + ".yml");
  }

  /** Starts the daemon and waits until it receives user events. It can resolve no DNS names. */
  PackagedProgram startAgent() {
    String hosts = "-Djdk.net.hosts.file=/dev/null";
    PackagedProgram agent =
        programs.start(
            child -> child.directory(folder.toFile()).environment().put("JAVA_TOOL_OPTIONS", hosts),
            "agent",
            settings());
    FakeStream unused = serf.awaitStream("stream");
    return agent;
  }

  /**
   * Returns the damaged and foreign files that have been moved aside since the data was unpacked.
   */
  List<Path> putAside() {
    List<Path> files = new ArrayList<>(allPutAside());
    files.removeAll(putAsideBefore);
    return files;
  }

  private List<Path> allPutAside() {
    return LiveFiles.below(
        folder,
        file ->
            file.endsWith(".broken")
                || file.matches(".*\\.\\p{XDigit}{8}") // A copy of a damaged state file.
                || file.contains("before-serf-handler"));
  }

  /** Returns the body of a response of the daemon's HTTP API. */
  String get(String path) {
    return request("GET", path);
  }

  /** Sends a request without a body to the daemon's HTTP API. */
  void put(String path) {
    String unused = request("PUT", path);
  }

  private String request(String method, String path) {
    String url = "http://" + serf.address().getHostString() + ":8500" + path;
    PackagedProgram curl =
        programs.shell(folder, "curl -sSf --noproxy '*' -X " + method + " " + url);
    assertThat(curl.status()).as(curl.toString()).isZero();
    return curl.out();
  }

  /** Returns a file beside the settings. */
  Path beside(String path) {
    return folder.resolve(path);
  }

  /** Returns a file in the configuration directory. */
  Path file(String path) {
    return folder.resolve(name).resolve(path);
  }

  @Override
  public void close() {
    serf.close();
  }
}
