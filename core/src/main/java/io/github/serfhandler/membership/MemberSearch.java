package io.github.serfhandler.membership;

import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.util.Names;
import java.net.InetSocketAddress;
import java.util.List;

/**
 * The result of {@link JoinClient#findMembers}. Immutable.
 *
 * @param members the gossip ports of the members that have responded, which may include this node
 * @param assumed the probable gossip ports at the addresses that have not named a member
 * @param rejecting the addresses that have other keys
 * @param failures the reason for each other name or address that has led to no member
 */
public record MemberSearch(
    List<InetSocketAddress> members,
    List<InetSocketAddress> assumed,
    List<String> rejecting,
    List<String> failures) {
  /** The state before the first search. */
  static final MemberSearch NONE =
      new MemberSearch(List.of(), List.of(), List.of(), List.of("no seed has responded yet"));

  private static final int MAX_SHOWN = 3;

  /** Sorts the texts, so that a repeated search gives the same problem. */
  public MemberSearch {
    members = List.copyOf(members);
    assumed = List.copyOf(assumed);
    rejecting = rejecting.stream().sorted().toList();
    failures = failures.stream().sorted().toList();
  }

  /** Describes why a node that has made this search is not yet with its cluster. */
  public Problem problem() {
    if (!rejecting.isEmpty()) {
      return Problem.critical(ProblemCode.NODE_ISOLATED, "the secret of this node is rejected")
          .because(
              "it differs from the secret of %s, or the keys have been rotated"
                  .formatted(Names.of(rejecting)))
          .fix(
              "on the machine with the wrong secret, run serf-handler join again with the right one, or after a rotation with a token from serf-handler invite");
    }
    return Problem.warning(ProblemCode.NODE_ISOLATED, "this node is waiting for other machines")
        .because(
            failures.isEmpty()
                ? "its seeds have led to no other member"
                : Names.of(failures, "; ", MAX_SHOWN))
        .fix("it keeps trying; if the other machines are running, check --seed and the firewalls");
  }
}
