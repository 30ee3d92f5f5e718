package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Uses the Unix socket of the API as several users, with curl. */
@Timeout(600)
class ApiSocketIT {
  private static final int WEB = 54_321;
  private static final int STRANGER = 54_322;
  private static final String SERVICE = "{\"Name\": \"web\", \"Port\": 80}";

  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();

  @TempDir private Path temp;

  private PackagedProgram start(SerfNode node) {
    PackagedProgram agent =
        programs.start(
            "agent",
            "--rpc-addr=" + node.rpcAddr(),
            "--conf-dir=" + temp.resolve(node.name()),
            "--api-socket=" + temp.resolve(node.name() + ".sock"),
            "--api-kv=on");
    agent.awaitErr("HTTP API listening at");
    return agent;
  }

  /** Returns the status and the body of the response to a PUT at the first node. */
  private String put(int user, String path, String body) throws Exception {
    List<String> command = new ArrayList<>();
    if (user > 0) {
      command.addAll(List.of("setpriv", "--reuid=" + user, "--regid=" + user, "--clear-groups"));
    }
    String format = "%{stderr}%{http_code} ";
    command.addAll(List.of("curl", "-s", "-w", format, "--unix-socket", temp + "/test1.sock"));
    command.addAll(List.of("-X", "PUT", "-d", body, "http://localhost/v1/" + path));
    Process curl = new ProcessBuilder(command).redirectErrorStream(true).start();
    return new String(curl.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
  }

  @Test
  void applicationsRegisterWithoutATokenAndNobodyElseChangesThem() throws Exception {
    assumeTrue(Files.getAttribute(temp, "unix:uid").equals(0), "run as root");
    Path unused = Files.setPosixFilePermissions(temp, PosixFilePermissions.fromString("rwxr-xr-x"));
    List<SerfNode> nodes =
        serf.startJoined(
            List.of(
                SerfOptions.named("test1").withTag("products", "shop"),
                SerfOptions.named("test2").withTag("products", "shop")));
    PackagedProgram first = start(nodes.get(0));
    PackagedProgram second = start(nodes.get(1));
    ConfDir other = new ConfDir(temp.resolve("test2"));

    Waiting.until(
        "the registration",
        () -> assertThat(put(WEB, "agent/service/register", SERVICE)).contains("200"));
    other.awaitNodes("shop", "web", "test1");
    assertThat(put(0, "kv/shop/db", "{\"a\": 1}")).contains("200").contains("true");
    assertThat(put(WEB, "kv/shop/db", "{\"a\": 2}")).contains("403");
    Waiting.until(
        "the key",
        () -> assertThat(temp.resolve("test2/shop/db.json")).content().contains("\"a\": 1"));

    first.signal("KILL");
    assertThat(first.status()).isEqualTo(128 + 9);
    PackagedProgram next = start(nodes.get(0)); // The new daemon has replaced the stale socket.
    assertThat(put(STRANGER, "agent/service/deregister/web", "")).contains("403");
    assertThat(put(WEB, "../command/drain", "{}")).contains("403");
    assertThat(put(WEB, "agent/service/deregister/web", "")).contains("200");
    other.awaitNodes("shop", "web");
    assertThat(next.terminate()).isZero();
    assertThat(temp.resolve("test1.sock")).doesNotExist();
    assertThat(second.terminate()).isZero();
  }
}
