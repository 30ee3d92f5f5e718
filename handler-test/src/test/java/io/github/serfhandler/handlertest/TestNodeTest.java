package io.github.serfhandler.handlertest;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberEvent;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.handler.ConfigChange;
import io.github.serfhandler.handler.ConfigHandler;
import io.github.serfhandler.handler.ConsumerHandler;
import io.github.serfhandler.handler.HandlerCall.Outcome;
import io.github.serfhandler.handler.SerfHandler;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TestNodeTest {
  @TempDir Path temp;

  /** Records the events it receives. */
  private static class Recording extends SerfHandler {
    final List<String> received = new ArrayList<>();

    Recording() {
      onEvent("deploy", event -> received.add("deploy " + event.payload().text()));
      onEvent(
          "break",
          event -> {
            throw new IllegalStateException("broken");
          });
      onQuery("load", query -> Payload.ofText("0.42"));
      onQuery(
          "break",
          query -> {
            throw new IllegalStateException("broken");
          });
      onQuery("silence", query -> null);
      onQuery("much", query -> Payload.of(new byte[2000]));
    }

    @Override
    public void memberFailed(MemberEvent event) {
      for (Member member : event.members()) {
        received.add(member.name() + " " + member.status());
      }
    }
  }

  private final Recording handler = new Recording();
  private final TestNode node = TestNode.named("web1").role("web").running("web", handler);

  @Test
  void failsIfTheNodeCannotSeeTheServicesOrKeysOfATest() {
    TestNode node =
        TestNode.named("web1")
            .running("default", new ConsumerHandler())
            .running("default", new ConfigHandler());

    assertThatThrownBy(
            () -> node.joins(TestNode.member("db1", "10.0.0.5", "products=shop", "svc=shop/db:1")))
        .hasMessageContaining("web1 cannot see these services");
    assertThatThrownBy(() -> node.userEvent("config_updated", "{}"))
        .hasMessageContaining("web1 cannot see these keys");
  }

  @Test
  void reportsConfigurationAndRetriesAFailureAtTheNextMemberEvent(@TempDir Path folder) {
    List<String> changes = new ArrayList<>();
    ConfigHandler config =
        new ConfigHandler() {
          @Override
          protected void configChanged(ConfigChange change) {
            changes.add(change.toString());
            if (changes.size() == 1) {
              throw new IllegalStateException("broken");
            }
          }
        };
    node.tag("products", "shop").confDir(folder).running("default", config);
    String update = "{\"p\":\"shop\",\"k\":\"db\",\"v\":3,\"c\":{}}";

    EventResult result = node.query("config_updated", update);
    assertThat(result.answerText()).isEqualTo("ok");
    assertThat(result.failures()).hasSize(1);
    assertThat(node.userEvent("config_updated", update).failures()).isEmpty();
    assertThat(changes).hasSize(1);
    assertThat(node.joins(TestNode.member("a", "10.0.0.7")).failures()).isEmpty();
    assertThat(node.joins(TestNode.member("b", "10.0.0.8")).failures()).isEmpty();
    assertThat(node.userEvent("config_deleted", "{\"p\":\"shop\",\"k\":\"db\",\"v\":4}").failures())
        .isEmpty();

    assertThat(changes)
        .containsExactly("shop/db version 3", "shop/db version 3", "shop/db version 4 (deleted)");
  }

  @Test
  void callsTheHandlerOfAUserEvent() {
    EventResult result = node.userEvent("deploy", "1.4.2");

    assertThat(result.handledBy()).containsExactly("Recording");
    assertThat(handler.received).containsExactly("deploy 1.4.2");
    assertThat(result.answer()).isEmpty();
    assertThat(result.log()).isEmpty();
  }

  @Test
  void returnsTheResponseToAQuery() {
    assertThat(node.query("load", "").answerText()).isEqualTo("0.42");
  }

  @Test
  void reportsThatNoHandlerResponded() {
    EventResult result = node.query("silence", "");

    assertThat(result.handledBy()).containsExactly("Recording");
    assertThatThrownBy(result::answerText).isInstanceOf(AssertionError.class);
  }

  @Test
  void respondsWithAnErrorIfTheHandlerFails() {
    EventResult result = node.query("break", "");

    assertThat(result.calls()).singleElement().extracting("outcome").isEqualTo(Outcome.FAILED);
    assertThat(result.failures()).singleElement().isInstanceOf(IllegalStateException.class);
    assertThat(result.answerText())
        .startsWith("error: ")
        .contains("break", "web1")
        .doesNotContain("broken");
    assertThat(result.log()).singleElement().asString().contains("broken");
  }

  @Test
  void runsTheNextHandlerAfterAFailure() {
    Recording other = new Recording();
    EventResult result = node.running("default", other).userEvent("break", "");
    EventResult next = node.userEvent("deploy", "2");

    assertThat(result.failures()).hasSize(2);
    assertThat(next.handledBy()).hasSize(2);
    assertThat(other.received).containsExactly("deploy 2");
  }

  @Test
  void replacesAResponseThatIsTooLongForSerf() {
    assertThat(node.query("much", "").answerText()).startsWith("error: the response of 2000 bytes");
  }

  @Test
  void logsThatNoHandlerIsRegisteredForTheEvent() {
    EventResult result = node.userEvent("unknown", "");

    assertThat(result.handledBy()).isEmpty();
    assertThat(result.log()).singleElement().asString().contains("not handled");
  }

  @Test
  void logsThatTheRoleHasNoHandler() {
    EventResult result =
        TestNode.named("db1").role("db").running("web", handler).userEvent("deploy", "1");

    assertThat(result.calls()).isEmpty();
    assertThat(result.log()).singleElement().asString().contains("role db");
  }

  @Test
  void passesMembersWithTheStatusOfTheEvent() {
    Member db = TestNode.member("db1", "10.0.0.7", "role=db");
    EventResult join = node.joins(db);
    EventResult result = node.fails(db);

    assertThat(join.handledBy()).isEmpty();
    assertThat(result.handledBy()).containsExactly("Recording");
    assertThat(handler.received).containsExactly("db1 " + MemberStatus.FAILED);
  }

  @Test
  void returnsMembersAndSelf() {
    List<String> names = new ArrayList<>();
    SerfHandler asking =
        new SerfHandler() {
          @Override
          public void memberJoin(MemberEvent event) {
            node().members().forEach(member -> names.add(member.name()));
            names.add(node().self().name());
          }
        };
    EventResult result =
        TestNode.named("web1")
            .role("web")
            .knows(TestNode.member("db1", "10.0.0.7"))
            .running("web", asking)
            .joins(TestNode.member("db2", "10.0.0.8"));

    assertThat(result.failures()).isEmpty();
    assertThat(names).containsExactlyInAnyOrder("db1", "db2", "web1", "web1");
  }

  @Test
  void reportsAMissingDirectory() {
    SerfHandler writing =
        new SerfHandler() {
          @Override
          public void memberJoin(MemberEvent event) {
            var ignored = node().refreshFiles();
          }
        };
    EventResult result = TestNode.named("a").running("default", writing).joins();

    assertThat(result.failures()).singleElement().asString().contains("confDir");
  }

  @Test
  void writesTheFilesOfItsProducts() {
    SerfHandler writing =
        new SerfHandler() {
          @Override
          public void memberJoin(MemberEvent event) {
            log("updated " + node().refreshFiles().updated().size());
          }
        };
    EventResult result =
        TestNode.named("a")
            .tag("products", "shop")
            .confDir(temp)
            .running("default", writing)
            .joins(TestNode.member("b", "10.0.0.7", "svc=shop/web:80"));

    assertThat(result.log()).singleElement().asString().endsWith("updated 3");
    assertThat(temp.resolve("services.json")).content().contains("10.0.0.7");
  }

  @Test
  void reportsChangedServicesToEachHandler() {
    List<View> changes = new ArrayList<>();
    class Consumer extends ConsumerHandler {
      @Override
      protected void servicesChanged(View view) {
        changes.add(view);
      }
    }
    TestNode node =
        TestNode.named("a")
            .tag("products", "shop")
            .confDir(temp)
            .running("default", new Consumer())
            .running("default", new Consumer());
    node.joins(TestNode.member("b", "10.0.0.7", "svc=shop/web:80"));
    assertThat(changes).hasSize(2);
    node.joins(TestNode.member("c", "10.0.0.8", "svc=shop/web:80"));
    assertThat(changes).hasSize(4);
  }

  @Test
  void acceptsAnEventAsPassedToAForkedProcess() {
    EventResult result =
        TestNode.named("other")
            .running("web", handler)
            .forkedWith(
                Map.of(
                    "SERF_EVENT", "user",
                    "SERF_USER_EVENT", "deploy",
                    "SERF_USER_LTIME", "7",
                    "SERF_SELF_NAME", "web9",
                    "SERF_SELF_ROLE", "web",
                    "SERF_TAG_ROLE", "web"),
                "1.4.2\n");

    assertThat(result.handledBy()).containsExactly("Recording");
    assertThat(handler.received).containsExactly("deploy 1.4.2");
    assertThat(result.log()).isEmpty();
  }

  @Test
  void acceptsMembersAsPassedToAForkedProcess() {
    EventResult result =
        node.forkedWith(
            Map.of("SERF_EVENT", "member-failed", "SERF_SELF_NAME", "a", "SERF_TAG_ROLE", "web"),
            "db1\t10.0.0.7\tdb\trole=db,products=shop\n");

    assertThat(result.handledBy()).containsExactly("Recording");
    assertThat(handler.received).containsExactly("db1 " + MemberStatus.FAILED);
  }

  @Test
  void rejectsAnEnvironmentWithoutAnEvent() {
    assertThatThrownBy(() -> node.forkedWith(Map.of(), ""))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("SERF_EVENT");
  }

  @Test
  void rejectsHostNames() {
    assertThatThrownBy(() -> TestNode.member("a", "example.org"))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("example.org");
  }

  @Test
  void respondsWithAnErrorIfTheHandlerIsInterrupted() {
    TestNode node = TestNode.named("n1").role("web").running("web", new Interrupted());

    assertThat(node.query("load", "").answerText())
        .isEqualTo("error: load failed on n1; see the log on that node");
  }

  private static final class Interrupted extends SerfHandler {
    Interrupted() {
      onQuery(
          "load",
          query -> {
            throw new InterruptedException();
          });
    }
  }
}
