package io.github.serfhandler.app.cli;

import java.util.List;
import java.util.Optional;

/**
 * The commands of a program. The name of a command in a group starts with the group name, as in
 * {@code config publish}.
 */
public interface CommandTable {
  /** Returns the command names in help order, with the commands of a group listed together. */
  List<String> names();

  /** Creates only the command with this name; empty if there is none. */
  Optional<Command> find(String name);

  /** Returns the summary of a group, a line without a full stop; empty if there is none. */
  default Optional<String> group(String name) {
    return Optional.empty();
  }
}
