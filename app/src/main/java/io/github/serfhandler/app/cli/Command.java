package io.github.serfhandler.app.cli;

import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.SettingsTable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The definition of a command: its help texts, its flags and its action. A command is created only
 * when it is run or its help is printed, so that no command loads the classes of another. Confined
 * to its caller's thread.
 */
public final class Command {
  private final String name;
  private final String summary;
  private final Work work;
  private String arguments = "";
  private final List<Setting<?>> options = new ArrayList<>();
  private List<Setting<?>> settings = List.of();
  private @Nullable Setting<?> isolatedBy;
  private boolean acceptsInsecureSettings;
  private boolean isOptional;
  private @Nullable BiConsumer<Command, Invocation> preamble;
  private WrongSettings wrongSettings = WrongSettings.FAIL;

  /** What a command does if the settings file has an error. */
  public enum WrongSettings {
    /** The command fails. */
    FAIL,
    /**
     * The command prints a warning and continues with the valid settings. Meant for read-only
     * commands.
     */
    WARN,
    /** The command continues and includes the error in its output. */
    REPORT
  }

  public interface Work {
    /**
     * Runs the command.
     *
     * @return an exit status, see {@link ExitStatus}
     * @throws FailedException if the command fails; the message is one line
     * @throws UsageException if the arguments conflict
     * @throws IOException if I/O fails; reported like a {@link FailedException}
     * @throws InterruptedException if the process is stopped
     */
    int run(Invocation invocation) throws IOException, InterruptedException;
  }

  /**
   * Creates a command without arguments, options or settings. Its help text is a resource file, see
   * {@link Cli}.
   *
   * @param name the name that the user types, including the group name if there is one
   * @param summary one line without a full stop
   */
  public Command(String name, String summary, Work work) {
    this.name = name;
    this.summary = summary;
    this.work = work;
  }

  /**
   * Sets the argument names for the usage line, such as {@code PRODUCT [KEY]}. Arguments in
   * brackets are optional, and the last one may be repeated if {@code ...} follows it.
   */
  public Command arguments(String names) {
    arguments = names;
    return this;
  }

  /** Adds options that are not settings. */
  public Command options(Setting<?>... more) {
    return options(List.of(more));
  }

  public Command options(List<Setting<?>> more) {
    options.addAll(more);
    return this;
  }

  /**
   * Declares the settings that this command uses in addition to the common ones. The argument is a
   * space-separated list of keys and groups, such as {@code rpc products}, or {@code *} for all.
   * Settings that have a text form become flags.
   *
   * @throws IllegalArgumentException if there is no such setting
   */
  public Command settings(String names) {
    settings = new ArrayList<>();
    for (String name : names.split(" ", -1)) {
      boolean exists = names.isEmpty();
      for (Setting<?> setting : SettingsTable.ALL) {
        String key = setting.key();
        if (name.equals("*") || key.equals(name) || key.startsWith(name + ".")) {
          add(setting);
          exists = true;
        }
      }
      if (!exists) {
        throw new IllegalArgumentException(this.name + " uses an unknown setting: " + name);
      }
    }
    add(SettingsTable.CONFIG);
    add(SettingsTable.LOG_LEVEL);
    return this;
  }

  private void add(Setting<?> setting) {
    if (setting.type().hasText() && !settings.contains(setting)) {
      settings.add(setting);
    }
  }

  /**
   * Makes the command ignore the environment and the default settings file when this option is
   * given.
   */
  public Command isolatedBy(Setting<?> option) {
    isolatedBy = option;
    return this;
  }

  /** Allows root to run this command with a settings file that other users can modify. */
  public Command acceptInsecureSettings() {
    acceptsInsecureSettings = true;
    return this;
  }

  /** Sets how the command reacts to an invalid settings file. By default it fails. */
  public Command ifSettingsAreWrong(WrongSettings reaction) {
    wrongSettings = reaction;
    return this;
  }

  /**
   * Makes the command exit with status 0 despite invalid settings or options when it runs in an
   * application's systemd unit.
   */
  public Command optionalInUnits() {
    isOptional = true;
    return this;
  }

  /** Sets an action that runs before the command, once its settings are loaded. */
  public Command precededBy(BiConsumer<Command, Invocation> action) {
    preamble = action;
    return this;
  }

  public String name() {
    return name;
  }

  public String summary() {
    return summary;
  }

  public String arguments() {
    return arguments;
  }

  /**
   * Returns whether the command takes a program after {@code --}. If so, {@code --} is kept in the
   * argument list.
   */
  public boolean takesProgram() {
    return arguments.contains(" -- ");
  }

  public List<Setting<?>> options() {
    return options;
  }

  public List<Setting<?>> settings() {
    return settings;
  }

  /**
   * Returns whether settings come from the command line only, ignoring the environment and the
   * default file.
   */
  boolean isIsolated(Map<Setting<?>, Object> given) {
    return settings.isEmpty() || (isolatedBy != null && given.containsKey(isolatedBy));
  }

  WrongSettings wrongSettings() {
    return wrongSettings;
  }

  boolean acceptsInsecureSettings() {
    return acceptsInsecureSettings;
  }

  /** Returns whether usage and settings errors must not fail the application's systemd unit. */
  boolean isOptional(Map<String, String> environment) {
    return isOptional && UnitCommand.isInUnit(environment);
  }

  int run(Invocation invocation) throws IOException, InterruptedException {
    if (preamble != null) {
      preamble.accept(this, invocation);
    }
    return work.run(invocation);
  }
}
