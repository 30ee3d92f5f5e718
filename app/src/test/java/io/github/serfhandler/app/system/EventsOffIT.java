package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests a reload that turns {@code events} off, which ends the replication of service records. */
@Timeout(600)
class EventsOffIT {
  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path folder;

  /** Other nodes would otherwise keep using their copy of a record that no longer changes. */
  @Test
  void removesTheRecordTagUntilEventsAreOnAgain() throws IOException {
    SerfNode node = serf.start(SerfOptions.named("web1").withTag("products", "shop"));
    PackagedProgram daemon =
        programs.start(
            "agent",
            "--rpc-addr=" + node.rpcAddr(),
            "--conf-dir=" + folder.resolve("conf"),
            "--config=" + settings("on", 80));
    Waiting.until("the record", () -> assertThat(tags(node)).contains("shop/web:80", "record="));

    Path unused = settings("off", 81);
    daemon.signal("HUP");
    Waiting.until(
        "tags without a record",
        () -> assertThat(tags(node)).contains("shop/web:81").doesNotContain("record="));

    unused = settings("on", 82);
    daemon.signal("HUP");
    Waiting.until("the record", () -> assertThat(tags(node)).contains("shop/web:82", "record="));
  }

  private Path settings(String events, int port) throws IOException {
    return Files.writeString(
        folder.resolve("settings.yml"),
        "events: %s\nservices: [{name: shop/web, port: %d}]\n".formatted(events, port));
  }

  private static String tags(SerfNode node) {
    return node.cli(List.of("members"));
  }
}
