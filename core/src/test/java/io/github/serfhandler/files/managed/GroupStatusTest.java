package io.github.serfhandler.files.managed;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.files.Unreached;
import io.github.serfhandler.files.managed.GroupStatus.FileStatus;
import io.github.serfhandler.files.managed.GroupStatus.State;
import io.github.serfhandler.problem.Reason;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class GroupStatusTest {
  private static final GroupStatus.Counters NONE = new GroupStatus.Counters(0, 0, 0, 0, 0);

  private static List<String> problems(GroupStatus group) {
    return group.problems().stream().map(one -> one.code().word() + " " + one).toList();
  }

  private static GroupStatus group(String name, String cause, FileStatus... files) {
    return new GroupStatus(
        name, List.of(files), false, "", cause, cause, "", List.of(), false, NONE);
  }

  private static FileStatus file(State state, String cause) {
    return new FileStatus(
        Path.of("/etc/haproxy/a.cfg"), state, cause, cause, false, GroupStatus.Contact.POSSIBLE);
  }

  @Test
  void namesFilesThatAreOutOfDate() {
    assertThat(problems(group("a.cfg", "", file(State.CURRENT, "")))).isEmpty();
    assertThat(problems(group("a.cfg", "", file(State.WAITING, "")))).isEmpty();
    assertThat(problems(group("a.cfg", "", file(State.REJECTED, "line 3: unknown keyword"))))
        .containsExactly(
            "file_rejected a.cfg is out of date: line 3: unknown keyword; see what would change: serf-handler"
                + " render --dry-run");
    assertThat(problems(group("a.cfg", "", file(State.FAILED, "cannot write it"))))
        .containsExactly("file_outdated a.cfg is out of date: cannot write it");
    assertThat(problems(group("a.cfg", "", file(State.WAITING, "no shop/db"))))
        .containsExactly("file_waiting a.cfg is waiting for configuration: no shop/db");
    FileStatus disputed =
        new FileStatus(
            Path.of("/etc/haproxy/a.cfg"),
            State.CURRENT,
            "",
            "",
            true,
            GroupStatus.Contact.POSSIBLE);
    assertThat(problems(group("a.cfg", "", disputed)).get(0))
        .startsWith(
            "file_conflict another program also writes a.cfg: /etc/haproxy/a.cfg was changed");
    assertThat(problems(group("a.cfg", "", file(State.CURRENT, "")).hanging()))
        .containsExactly(
            "file_write_stuck a.cfg cannot be written: its disk or network share does not respond; check the mount");
  }

  @Test
  void namesReloadsAndCommandsThatFail() {
    assertThat(problems(group("a.cfg", "the reload of a.cfg failed", file(State.CURRENT, ""))))
        .containsExactly(
            "reload_failed the program that reads a.cfg is out of date: the reload of "
                + "a.cfg failed; see the log of that program; the reload is retried "
                + "automatically");
    String name = "the command for changes of shop/*";
    String failure = "/bin/x exited with status 1";
    String cause = name + " failed: " + failure;
    assertThat(
            problems(
                new GroupStatus(
                    name, List.of(), false, "", cause, cause, failure, List.of(), false, NONE)))
        .containsExactly(
            "command_failing the command for changes of shop/* is failing: /bin/x exited with status 1");
  }

  @Test
  void namesOnlyChecksThatTheApplicationRejects() {
    SortedMap<String, Reason> reasons =
        new TreeMap<>(Map.of("web1", Reason.of(Reason.Code.BAD_RESPONSE, "", "400")));
    List<Unreached> unreached =
        List.of(new Unreached("shop/web", reasons, true), new Unreached("shop/db", reasons, false));
    assertThat(
            problems(
                new GroupStatus("a.cfg", List.of(), false, "", "", "", "", unreached, false, NONE)))
        .singleElement()
        .asString()
        .startsWith(
            "haproxy_cannot_check HAProxy cannot check shop/web: web1: the instance responds 400; set host");
  }
}
