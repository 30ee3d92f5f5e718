package io.github.serfhandler.app.doctor;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.github.serfhandler.util.TimedExchange;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The newest tested versions of other programs, and the note about a newer one. Patch releases do
 * not count: if 3.4 was tested, then 3.4.9 gets no note, but 3.5 does. Stateless.
 */
final class TestedVersions {
  static final String HAPROXY = "3.4";
  static final String DOCKER = "28.5";
  static final String SERF = "0.11";

  private static final String SUBJECT = "versions";

  private TestedVersions() {}

  /**
   * Adds a note for each newer program, and ignores those that are missing.
   *
   * @param programs runs a command and returns its output, which is empty if it fails
   */
  static void run(UnaryOperator<List<String>> programs, Optional<Path> docker, Findings found) {
    List<String> haproxy = programs.apply(List.of("haproxy", "-v"));
    if (haproxy.isEmpty()) { // On Debian, only root has this directory in its PATH.
      haproxy = programs.apply(List.of("/usr/sbin/haproxy", "-v"));
    }
    compare("HAProxy", HAPROXY, "HAProxy version ", haproxy, found);
    docker.ifPresent(socket -> compare("Docker", DOCKER, "Server: Docker/", ping(socket), found));
    Matcher unit =
        SerfStartCheck.PROGRAM.matcher(String.join("\n", programs.apply(SerfStartCheck.SHOW)));
    String serf = unit.find() ? unit.group(1) : "serf";
    compare("Serf", SERF, "(?:Serf )?v?", programs.apply(List.of(serf, "version")), found);
  }

  private static void compare(
      String name, String tested, String prefix, List<String> output, Findings found) {
    Matcher version =
        Pattern.compile("(?m)^" + prefix + "(\\d{1,9}\\.\\d{1,9})")
            .matcher(String.join("\n", output));
    if (version.find() && Arrays.compare(numbers(version.group(1)), numbers(tested)) > 0) {
      found.ok(
          SUBJECT,
          "%s %s is newer than %s, the newest version that this serf-handler was tested with"
              .formatted(name, version.group(1), tested));
    }
  }

  private static int[] numbers(String version) {
    return Arrays.stream(version.split("\\.")).mapToInt(Integer::parseInt).toArray();
  }

  private static List<String> ping(Path socket) {
    byte[] request = "GET /_ping HTTP/1.0\r\nHost: docker\r\n\r\n".getBytes(ISO_8859_1);
    try {
      byte[] response =
          TimedExchange.run(
              UnixDomainSocketAddress.of(socket), request, 16 * 1024, Duration.ofSeconds(2));
      return List.of(new String(response, ISO_8859_1));
    } catch (IOException e) {
      return List.of(); // The daemon reports a socket that it cannot use.
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return List.of();
    }
  }
}
