package io.github.serfhandler.client;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A change of one or more members. Immutable. Treat it only as a hint: Serf coalesces member events
 * for one to three seconds, omits a failure that is followed by a recovery within that time, and
 * repeats updates in later batches. Read {@link SerfClient#members()} for the current state.
 *
 * @param type the kind of change
 * @param members the members after the change; a real Serf agent never sends an empty list
 */
public record MemberEvent(Type type, List<Member> members) implements SerfEvent {

  public MemberEvent {
    members = List.copyOf(members);
  }

  /** The kind of change of a member. */
  public enum Type {
    JOIN("member-join"),
    /** The member left gracefully. */
    LEAVE("member-leave"),
    /** The member stopped responding. */
    FAILED("member-failed"),
    /** The member's tags changed. */
    UPDATE("member-update"),
    /**
     * The Serf agent removed the member from its list, by default a day after it failed or left.
     */
    REAP("member-reap");

    private final String word;

    Type(String word) {
      this.word = word;
    }

    /** Returns Serf's name for this type, for example {@code member-join}. */
    public String word() {
      return word;
    }

    /** Returns the type with the given Serf name, or null if the name is unknown. */
    public static @Nullable Type ofWord(String word) {
      for (Type type : values()) {
        if (type.word.equals(word)) {
          return type;
        }
      }
      return null;
    }
  }
}
