package io.github.serfhandler.app.membership;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.text.ShellWord;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.SerfOnlyNodes;
import io.github.serfhandler.cluster.SerfReader;
import io.github.serfhandler.membership.KeyRotation.Stage;
import io.github.serfhandler.membership.KeyringState;
import io.github.serfhandler.membership.KeyringState.Storage;
import io.github.serfhandler.membership.MembershipReport;
import io.github.serfhandler.util.Names;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Stops a key rotation that would lock a node out, now or at its next restart. Confined to one
 * thread.
 *
 * <p>At each stage, it collects a {@link MembershipReport} from all members. One report of an
 * absent permanent member, or of a keyring file that does not follow the rotation, stops the
 * command. A member that cannot tell only causes a warning, or else one machine without the daemon
 * would prevent the replacement of a leaked key.
 */
public final class LockoutCheck {
  private static final int MAX_NAMES = 50;

  private final SerfReader client;
  private final Supplier<KnownNodes> saved;
  private final Consumer<String> warnings;
  private final Set<String> warned = new HashSet<>();

  /** The failed ephemeral members that a warning has named. */
  private final Set<String> lockedOut = new HashSet<>();

  /** The members that are no longer waited for. */
  private final Set<String> silent = new HashSet<>();

  /** The modification time of each member's keyring file at the previous stage. */
  private final Map<String, Long> modified = new HashMap<>();

  public LockoutCheck(SerfReader client, Supplier<KnownNodes> saved, Consumer<String> warnings) {
    this.client = client;
    this.saved = saved;
    this.warnings = warnings;
  }

  /** Throws a {@link FailedException} if the rotation must not continue after a stage. */
  public void verify(Stage stage, String fingerprint) {
    KnownNodes known = saved.get();
    silent.addAll(
        SerfOnlyNodes.of(Catalog.of(client.members()), known, System.currentTimeMillis()));
    Map<String, MembershipReport> reports =
        MembershipReport.collect(client, silent, "", fingerprint);
    List<Member> members = client.members();
    requireAllNodes(stage, members, known, reports);
    requireKeyringFiles(stage, reports);
    Map<String, Set<String>> unverified = new TreeMap<>();
    for (Member member : members) {
      String name = member.name();
      MembershipReport report = reports.get(name);
      String doubt = member.status() == MemberStatus.ALIVE ? doubt(report) : "";
      if (!doubt.isEmpty() && warned.add(name)) {
        unverified.computeIfAbsent(doubt, none -> new TreeSet<>()).add(name);
      } else if (report == null) {
        silent.add(name);
      } else {
        silent.remove(name);
      }
    }
    unverified.forEach((doubt, names) ->
        warnings.accept(
            "cannot tell whether %s will keep the new key through a restart: %s; before Serf restarts there, make sure that it has a keyring_file with the same content as on this node, and no encrypt_key"
                .formatted(list(names), doubt)));
  }

  private void requireAllNodes(
      Stage stage, List<Member> members, KnownNodes known, Map<String, MembershipReport> reports) {
    Set<String> absent = new TreeSet<>();
    reports.values().forEach(report -> absent.addAll(report.absent()));
    String self = client.agentName();
    boolean hasDaemon = reports.containsKey(self);
    // The daemon's response takes precedence, because its file shows a removal only seconds later.
    if (Optional.ofNullable(reports.get(self)).flatMap(MembershipReport::keyring).isEmpty()) {
      absent.addAll(
          MembershipReport.absent(
                  known.afterAbsence(self, Catalog.of(members), System.currentTimeMillis()))
              .keySet());
    }
    absent.removeIf(known::isEphemeral); // Earlier releases report these too.
    Set<String> ephemeral = new TreeSet<>();
    for (Member member : members) {
      absent.remove(member.name());
      if (member.status() == MemberStatus.FAILED) {
        (Node.isEphemeral(member) ? ephemeral : absent).add(member.name());
      }
    }
    if (!absent.isEmpty()) {
      throw failure(
          stage,
          "%s %s; before you run this command again, %sstart each unavailable node, or remove it if it is gone or was renamed: serf-handler remove %s"
              .formatted(
                  list(absent),
                  stage.compareTo(Stage.SWITCHED) < 0
                      ? "would miss the new key and be locked out"
                      : "became unavailable",
                  hasDaemon ? "" : "start serf-handler on this node, and ",
                  absent.size() > 1 ? "--failed" : ShellWord.of(absent.iterator().next())));
    }
    ephemeral.removeIf(name -> !lockedOut.add(name));
    if (!ephemeral.isEmpty()) {
      warnings.accept(
          "failed ephemeral nodes do not receive the new key: %s; replace any that is still running, or join it with a new token"
              .formatted(list(ephemeral)));
    }
    List<String> withMore =
        reports.entrySet().stream()
            .filter(one -> one.getValue().hasMore())
            .map(Map.Entry::getKey)
            .toList();
    if (!withMore.isEmpty()) {
      throw failure(
          stage,
          "an unavailable node that is known only to %s would be locked out; to see its name, upgrade serf-handler on %s, or run there: serf-handler rotate-keys"
              .formatted(Names.of(withMore), withMore.get(0)));
    }
  }

  private void requireKeyringFiles(Stage stage, Map<String, MembershipReport> reports) {
    Map<String, Set<String>> faults = new TreeMap<>();
    reports.forEach((name, report) ->
        report
            .keyring()
            .map(state -> fault(stage, name, state))
            .filter(fault -> !fault.isEmpty())
            .ifPresent(fault -> faults.computeIfAbsent(fault, none -> new TreeSet<>()).add(name)));
    if (!faults.isEmpty()) {
      throw failure(
          stage,
          faults.entrySet().stream()
              .map(one ->
                  list(one.getValue())
                      + " could lose the new key at a restart, because "
                      + one.getKey())
              .collect(Collectors.joining("; ", "", "; then run: serf-handler rotate-keys")));
    }
  }

  /** Returns the cause and the remedy if a member could not keep the key; otherwise empty. */
  private String fault(Stage stage, String name, KeyringState state) {
    return switch (state.storage()) {
      case UNKNOWN -> "";
      case FIXED ->
          "Serf has no keyring file there; replace its encrypt_key with a keyring_file, and restart it";
      case UNREADABLE ->
          "the keyring file is missing, unreadable or damaged; restore it from another node";
      case DISK_FULL -> "the disk with the keyring file is full; free some space";
      case FILE ->
          follows(stage, name, state)
              ? ""
              : "the keyring file does not follow the rotation; make sure that Serf runs with the same keyring_file as serf-handler, and that no other program or rotation overwrites it";
    };
  }

  private boolean follows(Stage stage, String name, KeyringState state) {
    Long before = modified.put(name, state.modified());
    return switch (stage) {
      case NOTHING -> true;
      case REWRITTEN -> before == null || before != state.modified();
      case INSTALLED -> state.position() >= 0;
      case SWITCHED -> state.position() == 0;
      case REMOVED -> state.position() == 0 && state.keys() == 1;
    };
  }

  /** Returns why a member's keyring cannot be verified; empty if it can. */
  private static String doubt(@Nullable MembershipReport report) {
    if (report == null) {
      return "serf-handler does not run or respond there";
    }
    return report
        .keyring()
        .map(state ->
            state.storage() == Storage.UNKNOWN
                ? "serf-handler has no keyring_file setting there"
                : "")
        .orElse("serf-handler must be upgraded there");
  }

  private static String list(Set<String> names) {
    return Names.of(names.stream().map(SafeText::escape).toList(), ", ", MAX_NAMES);
  }

  private static FailedException failure(Stage stage, String reason) {
    return new FailedException(
        (stage.compareTo(Stage.INSTALLED) < 0
                ? "cannot rotate the keys: "
                : "cannot complete the key rotation: ")
            + reason);
  }
}
