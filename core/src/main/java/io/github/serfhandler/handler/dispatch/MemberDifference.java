package io.github.serfhandler.handler.dispatch;

import io.github.serfhandler.catalog.NaturalOrder;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberEvent;
import io.github.serfhandler.client.MemberStatus;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Computes the member events that lead from one member list to another.
 *
 * <p>There is at most one event of each type, in this order: join, update, leave, failed, reap.
 * Joins come first, so that a list of servers does not become empty when one node replaces another.
 * The members of an event are sorted by name and have their new state. A member that the Serf agent
 * no longer lists has its old data and the status {@link MemberStatus#NONE}.
 */
public final class MemberDifference {
  private static final List<MemberEvent.Type> ORDER =
      List.of(
          MemberEvent.Type.JOIN,
          MemberEvent.Type.UPDATE,
          MemberEvent.Type.LEAVE,
          MemberEvent.Type.FAILED,
          MemberEvent.Type.REAP);

  private static final Comparator<Member> BY_NAME =
      Comparator.comparing(Member::name, NaturalOrder.INSTANCE);

  private enum Presence {
    ALIVE,
    LEFT,
    FAILED,
    UNKNOWN
  }

  private MemberDifference() {}

  /** Returns the events between two member lists, which are keyed by node name. */
  public static List<MemberEvent> between(Map<String, Member> before, Map<String, Member> after) {
    Map<MemberEvent.Type, List<Member>> changed = new EnumMap<>(MemberEvent.Type.class);
    for (Member now : after.values()) {
      MemberEvent.Type type = type(before.get(now.name()), now);
      if (type != null) {
        changed.computeIfAbsent(type, t -> new ArrayList<>()).add(now);
      }
    }
    for (Member was : before.values()) {
      MemberEvent.Type type = after.containsKey(was.name()) ? null : type(was, null);
      if (type != null) {
        changed.computeIfAbsent(type, t -> new ArrayList<>()).add(forgotten(was));
      }
    }
    List<MemberEvent> events = new ArrayList<>(changed.size());
    for (MemberEvent.Type type : ORDER) {
      List<Member> members = changed.get(type);
      if (members != null) {
        members.sort(BY_NAME);
        events.add(new MemberEvent(type, members));
      }
    }
    return events;
  }

  private static MemberEvent.@Nullable Type type(@Nullable Member before, @Nullable Member after) {
    Presence was = presence(before);
    return switch (presence(after)) {
      case ALIVE -> {
        if (was != Presence.ALIVE) {
          yield MemberEvent.Type.JOIN;
        }
        yield before != null && after != null && same(before, after)
            ? null
            : MemberEvent.Type.UPDATE;
      }
      case LEFT -> was == Presence.ALIVE || was == Presence.FAILED ? MemberEvent.Type.LEAVE : null;
      case FAILED -> was == Presence.ALIVE ? MemberEvent.Type.FAILED : null;
      case UNKNOWN ->
          switch (was) {
            case ALIVE -> MemberEvent.Type.FAILED;
            case LEFT, FAILED -> MemberEvent.Type.REAP;
            case UNKNOWN -> null;
          };
    };
  }

  private static Presence presence(@Nullable Member member) {
    if (member == null) {
      return Presence.UNKNOWN;
    }
    return switch (member.status()) {
      case ALIVE -> Presence.ALIVE;
      case LEAVING, LEFT -> Presence.LEFT;
      case FAILED -> Presence.FAILED;
      // NONE also stands for an unknown status from a newer Serf version.
      case NONE -> Presence.UNKNOWN;
    };
  }

  private static boolean same(Member a, Member b) {
    return a.port() == b.port() && Objects.equals(a.addr(), b.addr()) && a.tags().equals(b.tags());
  }

  private static Member forgotten(Member was) {
    return new Member(was.name(), was.addr(), was.port(), was.tags(), MemberStatus.NONE);
  }
}
