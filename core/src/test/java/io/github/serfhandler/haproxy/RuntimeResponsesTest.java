package io.github.serfhandler.haproxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.files.LiveUpdate.LiveUpdateException;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class RuntimeResponsesTest {
  private static final String COLUMNS =
      "1\n# be_name srv_name srv_addr srv_port srv_admin_state srv_uweight srv_check_state"
          + " srv_op_state\n";

  @Test
  void readsServersByColumnName() throws LiveUpdateException {
    assertThat(RuntimeResponses.servers(COLUMNS + "shop_web a:80 ::1 80 5 100 14 0\n\n"))
        .containsExactly(new RunningServer("shop_web", "a:80", "::1", 80, 5, 100, 14, true));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "HTTP/1.0 400 Bad request\n",
        "2\n# be_name\n",
        "1\n# be_name srv_name\nshop_web a\n",
        COLUMNS + "shop_web a ::1 80 5 300 14 0\n",
        COLUMNS + "shop_web a ::1 -1 5 100 14 0\n",
        COLUMNS + "shop_web a ::1 80 5 100 14 4\n",
        COLUMNS + "shop_web a ::1\n"
      })
  void rejectsAnInvalidServerState(String answer) {
    assertThatThrownBy(() -> RuntimeResponses.servers(answer))
        .isInstanceOf(LiveUpdateException.class)
        .hasMessageNotContaining("\n");
  }

  @Test
  void readsTheResultsOfChecks() {
    String answer =
        """
        # pxname,svname,status,check_status,check_code,last_chk,addr
        shop_web,a:1,DOWN,L4CON,,Connection refused,127.0.0.1:1
        shop_web,b:2,DOWN,L7STS,503,"HTTP status check returned code <3C>503<3E>, no body",127.0.0.1:2
        shop_web,c:3,UP,L4OK,,,127.0.0.1:3

        """;
    assertThat(RuntimeResponses.checks(answer))
        .containsEntry("shop_web/a:1", "L4CON, Connection refused")
        .containsEntry(
            "shop_web/b:2", "L7STS/503, HTTP status check returned code <3C>503<3E>, no body")
        .containsEntry("shop_web/c:3", "L4OK");
    assertThat(RuntimeResponses.checks("Unknown command\n")).isEmpty();
  }

  @Test
  void savesServersThatAreDownWithTheirNewNames() throws LiveUpdateException {
    String columns =
        "1\n# be_id be_name srv_name srv_addr srv_op_state srv_admin_state srv_uweight"
            + " srv_iweight srv_time_since_last_change srv_port srv_check_state\n";
    Snapshot snapshot =
        HaproxySnapshots.of(
            HaproxySnapshots.alive("a", "10.0.0.1", "svc=shop/web:80,shop/db:1"),
            HaproxySnapshots.alive("b", "10.0.0.2", "svc=shop/web:80"),
            HaproxySnapshots.alive("c", "10.0.0.3", "svc=shop/web:80"),
            HaproxySnapshots.alive("d", "10.0.0.4", "svc=shop/web:80", "shop.web.check=off"));
    String answer =
        columns
            + "3 shop_db a:1 10.0.0.1 0 0 100 100 7 1 6\n"
            + "4 shop_web a:80 10.0.0.1 2 0 100 100 7 80 6\n"
            + "4 shop_web spare1 10.0.0.2 0 4 100 0 7 80 6\n"
            + "4 shop_web spare2 10.0.0.3 2 12 50 0 7 80 6\n" // An operator drained spare2.
            // Server d:80 has its checks disabled.
            + "4 shop_web d:80 10.0.0.4 0 0 100 100 7 80 2\n"
            + "4 shop_web gone:80 10.0.0.9 0 0 100 100 7 80 6\n\n";
    List<Backend> desired = Backend.all(HaproxySettings.builder().build(), snapshot, kept -> {});
    assertThat(RuntimeResponses.stateToKeep(answer, desired))
        .isEqualTo(
            columns
                + "3 shop_db a:1 10.0.0.1 0 0 100 100 0 1 6\n"
                + "4 shop_web b:80 10.0.0.2 0 0 100 100 0 80 6\n"
                + "4 shop_web c:80 10.0.0.3 2 8 50 50 0 80 6\n");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "web",
        "web=80",
        "shop/web=:80",
        "shop/web=*:0",
        "shop/web=*:65536",
        "shop/web=*:080",
        "shop/web=::1:80",
        "shop/web=[::1:80",
        "shop/web=[g::]:80",
        "shop/web=1.2.3:80",
        "shop/web=host:80",
        "shop/web=*:80 ssl",
        "a b/web=*:80",
        "shop/web=1.2.3.256:80"
      })
  void rejectsInvalidBinds(String text) {
    assertThatThrownBy(() -> Bind.parse(text, Optional.empty()))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageNotContaining("\n");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          L4CON, Connection refused | connection refused
          * L4TOUT                  | no answer
          L7STS/503, HTTP status    | it answers with the status 503
          L7TOUT                    | it answers too late
          L6RSP, SSL handshake      | it answers without valid TLS
          * INI                     | its check failed before HAProxy was reloaded
          PROCERR/1, of a script    | PROCERR/1, of a script
          """)
  void saysTheResultOfACheckInWords(String check, String words) {
    assertThat(LegacyReasons.write(HaproxyUpdater.cause(check))).isEqualTo(words);
  }
}
