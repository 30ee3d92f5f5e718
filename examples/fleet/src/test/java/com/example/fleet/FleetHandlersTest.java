package com.example.fleet;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.handlertest.EventResult;
import io.github.serfhandler.handlertest.TestNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ServiceLoader;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests which handlers each role runs, without Serf. */
class FleetHandlersTest {
  @TempDir Path conf;

  @Test
  void webServersDeployAndReportTheirVersion() {
    TestNode node = node("web1", "web");

    assertThat(node.query("version", "").answerText()).isEqualTo("none");
    assertThat(node.userEvent("deploy", "1.4.2").handledBy()).containsExactly("WebHandler");
    assertThat(node.query("version", "").answerText()).isEqualTo("1.4.2");
  }

  @Test
  void rejectsAnInvalidVersion() {
    EventResult result = node("web1", "web").userEvent("deploy", "../../etc/passwd");

    assertThat(result.failures()).singleElement().asString().contains("needs a version");
    assertThat(conf.resolve("site.version")).doesNotExist();
  }

  @Test
  void webServersUpdateTheFilesOfTheirProducts() throws IOException {
    EventResult result =
        node("web1", "web")
            .tag("products", "shop")
            .joins(TestNode.member("db1", "10.0.0.7", "role=mysql", "svc=shop/mysql:3306"));

    assertThat(result.log()).contains("INFO WebHandler: now sees 1 instances");
    assertThat(Files.readString(conf.resolve("services.json"))).contains("10.0.0.7");
  }

  @Test
  void databasesMakeBackups() {
    EventResult result = node("db1", "mysql").query("backup", "{\"label\":\"monday\"}");

    assertThat(result.answerText()).isEqualTo("{\"bytes\":10,\"label\":\"monday\"}");
    assertThat(conf.resolve("backup-monday.sql")).exists();
  }

  @Test
  void webServersDoNotAnswerBackupQueries() {
    EventResult result = node("web1", "web").query("backup", "{\"label\":\"monday\"}");

    assertThat(result.answer()).isEmpty();
    assertThat(result.log()).containsExactly("INFO event not handled");
  }

  @Test
  void everyNodeAppliesTheConfigurationOfItsProducts() throws IOException {
    TestNode node = node("any", "").tag("products", "shop");

    String message = "{\"p\":\"shop\",\"k\":\"limits\",\"v\":3,\"c\":{\"most\":10}}";

    assertThat(node.query("config_updated", message).answerText()).isEqualTo("ok");
    assertThat(Files.readString(conf.resolve("shop/limits.json"))).contains("\"most\": 10");
  }

  @Test
  void theMaintenanceNoticeFollowsItsKey() {
    TestNode node = node("any", "").tag("products", "shop");
    String key = "\"p\":\"shop\",\"k\":\"maintenance\"";

    node.userEvent("config_updated", "{" + key + ",\"v\":1,\"c\":{\"message\":\"Back at 9\"}}");
    assertThat(conf.resolve("maintenance.txt")).hasContent("Back at 9");

    node.userEvent("config_deleted", "{" + key + ",\"v\":2}");
    assertThat(conf.resolve("maintenance.txt")).doesNotExist();
  }

  @Test
  void theServiceLoaderFindsTheHandlers() {
    assertThat(ServiceLoader.load(io.github.serfhandler.handler.HandlerProvider.class))
        .anyMatch(FleetHandlers.class::isInstance);
  }

  private TestNode node(String name, String roles) {
    return TestNode.named(name).role(roles).confDir(conf).running(new FleetHandlers());
  }
}
