package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Writes on a node that has received newer versions, but has not stored them yet. */
class SlowNodeIT {
  private static final String SETTINGS =
      """
      config:
        rules:
          - match: p/slow
            check: [sh, -c, 'mkfifo %1$s && cat %1$s', "{}"]
            timeout: 2m
      """;

  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  private String put(String query) {
    PackagedProgram curl =
        programs.shell(
            temp,
            "curl -sS --unix-socket api -w ' %{http_code}' -X PUT -d '{\"text\":\"last\"}' http://localhost/v1/kv/p/db"
                + query);
    assertThat(curl.status()).isZero();
    return curl.out();
  }

  @Test
  void refusesWritesUntilItHasStoredWhatItReceived() throws IOException {
    Path gate = temp.resolve("gate");
    Path settings =
        Files.writeString(
            temp.resolve("settings.yml"),
            SETTINGS.formatted(gate)
                + "api: {kv: on, socket: %s}\n".formatted(temp.resolve("api")));
    ConfigCluster cluster = new ConfigCluster(serf, programs, temp, "--config=" + settings);
    SerfNode node = cluster.start("a").get(0);
    Waiting.until("the API", () -> assertThat(temp.resolve("api")).exists());
    ConfigCluster.publish(
        node, ConfigCluster.update("slow", 1, "checked"), ConfigCluster.update("db", 7, "earlier"));
    Waiting.until("the check", () -> assertThat(gate).exists());

    assertThat(put("?cas=0")).contains("still catching up").endsWith("503");

    Files.writeString(gate, "");
    assertThat(put("?cas=0")).isEqualTo("false 200");
    assertThat(put("")).isEqualTo("true 200");
    assertThat(cluster.files(node))
        .containsEntry("db", ConfigCluster.file(ConfigCluster.update("db", 8, "last")));
  }
}
