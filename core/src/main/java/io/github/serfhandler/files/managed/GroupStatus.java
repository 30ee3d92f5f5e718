package io.github.serfhandler.files.managed;

import io.github.serfhandler.files.Unreached;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * The status of the files and rules that share one reload or {@code run} command. Immutable.
 *
 * @param name the names of the files, or else a description of the rules' command
 * @param files the state of each file
 * @param reloadPending whether the programs that read the files still have to reload them
 * @param lastReload how the last reload ended; empty before the first
 * @param problem why the reload or the update of a running program fails; otherwise empty
 * @param cause a one-line summary of {@code problem}
 * @param failure why the command failed, without the command's name; empty unless its last run
 *     failed
 * @param unreached the instances that the programs which read the files cannot reach
 * @param isHanging whether the disk or network share of a file does not respond
 */
public record GroupStatus(
    String name,
    List<FileStatus> files,
    boolean reloadPending,
    String lastReload,
    String problem,
    String cause,
    String failure,
    List<Unreached> unreached,
    boolean isHanging,
    Counters counters) {

  public GroupStatus {
    files = List.copyOf(files);
    unreached = List.copyOf(unreached);
  }

  /** Whether a file is up to date. */
  public enum State {
    /** The file is up to date. */
    CURRENT,
    /** A change is being debounced, or an input such as the member list is not available yet. */
    WAITING,
    /** The check command rejected the new file; the old file is kept. */
    REJECTED,
    /** The file could not be rendered or written; the old file is kept. */
    FAILED
  }

  /**
   * The result of connecting to the socket of the program that receives live updates for a file.
   */
  public enum Contact {
    /** The program is running, or its state is unknown. */
    POSSIBLE,
    /** The program has exited. */
    STOPPED,
    /** The program has not started, or is running without this socket. */
    NO_SOCKET
  }

  /**
   * The status of one file. Immutable.
   *
   * @param reason why the file was rejected or failed, including the output of its check command;
   *     otherwise empty
   * @param cause a one-line summary of {@code reason}
   * @param isDisputed whether another program also writes the file
   * @param contact whether the program that receives live updates for the file is running
   */
  public record FileStatus(
      Path path, State state, String reason, String cause, boolean isDisputed, Contact contact) {

    private boolean isStopped() {
      return contact == Contact.STOPPED;
    }

    /** Returns the name without its directory. */
    public String name() {
      return String.valueOf(path.getFileName());
    }

    private List<Problem> problems() {
      List<Problem> found = new ArrayList<>(0);
      if (state == State.REJECTED) {
        found.add(
            Problem.critical(ProblemCode.FILE_REJECTED, name() + " is out of date")
                .because(cause)
                .fix("see what would change: serf-handler render --dry-run"));
      } else if (state == State.FAILED) {
        found.add(
            Problem.critical(ProblemCode.FILE_OUTDATED, name() + " is out of date").because(cause));
      } else if (!reason.isEmpty()) {
        found.add(
            Problem.warning(ProblemCode.FILE_WAITING, name() + " is waiting for configuration")
                .because(cause));
      }
      if (isStopped()) { // HAProxy is the only program that supports live updates.
        found.add(
            Problem.critical(ProblemCode.HAPROXY_DOWN, "HAProxy is not running")
                .because(
                    "its socket refuses connections, so nothing serves the clients of " + name())
                .fix("start HAProxy, and see its log if that fails: systemctl start haproxy"));
      }
      if (isDisputed) {
        found.add(
            Problem.warning(ProblemCode.FILE_CONFLICT, "another program also writes " + name())
                .because(path + " was changed repeatedly")
                .fix("make sure that only one program writes the file"));
      }
      return found.stream().map(problem -> problem.naming(name())).toList();
    }

    private JsonObject json() {
      return JsonObject.builder()
          .put("path", path.toAbsolutePath().toString())
          .put("state", state.name().toLowerCase(Locale.ROOT))
          .put("reason", reason)
          .put("cause", cause)
          .build();
    }
  }

  /**
   * Counters since the process started. Immutable.
   *
   * @param updates file replacements
   * @param checksFailed rejections by the check command, counting each attempt
   * @param reloads successful reloads
   * @param reloadsFailed failed reloads
   * @param liveUpdates live updates of running programs
   */
  public record Counters(
      long updates, long checksFailed, long reloads, long reloadsFailed, long liveUpdates) {}

  /** Returns a copy with {@code isHanging} set. */
  GroupStatus hanging() {
    return new GroupStatus(
        name,
        files,
        reloadPending,
        lastReload,
        problem,
        cause,
        failure,
        unreached,
        /* isHanging= */ true,
        counters);
  }

  List<Problem> problems() {
    List<Problem> found = new ArrayList<>(0);
    files.forEach(file -> found.addAll(file.problems()));
    if (isHanging) {
      found.add(
          Problem.critical(ProblemCode.FILE_WRITE_STUCK, name + " cannot be written")
              .because("its disk or network share does not respond")
              .fix("check the mount"));
    }
    // A stopped program needs no reload, because it reads its file when it starts.
    boolean isStopped = !files.isEmpty() && files.stream().allMatch(FileStatus::isStopped);
    if (!cause.isEmpty() && files.stream().anyMatch(file -> file.contact == Contact.NO_SOCKET)) {
      found.add(
          Problem.critical(
                  ProblemCode.HAPROXY_DOWN, "HAProxy is not running, or has not loaded " + name)
              .because(cause)
              .fix(
                  "start HAProxy, and see its log if that fails: systemctl reload-or-restart haproxy"));
    } else if (!cause.isEmpty() && !isStopped) {
      found.add(
          files.isEmpty()
              ? Problem.critical(ProblemCode.COMMAND_FAILING, name + " is failing")
                  .because(failure.isEmpty() ? cause : failure)
              : Problem.critical(
                      ProblemCode.RELOAD_FAILED,
                      "the program that reads " + name + " is out of date")
                  .because(cause)
                  .fix("see the log of that program; the reload is retried automatically"));
    }
    unreached.stream().flatMap(Unreached::rejection).forEach(found::add);
    return found;
  }

  /** Returns the content of the status file for all groups. */
  static JsonObject.Builder json(List<GroupStatus> groups) {
    List<JsonValue> all = new ArrayList<>();
    for (GroupStatus group : groups) {
      all.add(
          JsonObject.builder()
              .put("files", Json.toArray(group.files, FileStatus::json))
              .put("reloadPending", group.reloadPending)
              // reloadOwed is the name of this field in the legacy format.
              .put("reloadOwed", group.reloadPending)
              .put("lastReload", group.lastReload)
              .put("problem", group.problem)
              .put("cause", group.cause)
              .put("updates", group.counters.updates)
              .put("checksFailed", group.counters.checksFailed)
              .put("reloads", group.counters.reloads)
              .put("reloadsFailed", group.counters.reloadsFailed)
              .put("liveUpdates", group.counters.liveUpdates)
              .build());
    }
    return JsonObject.builder().put("groups", JsonArray.of(all));
  }
}
