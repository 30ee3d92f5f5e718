package io.github.serfhandler.app.cli;

import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.SettingsTable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A command: the texts of its help, the flags that it takes, and its work. It is created only when
 * it is called or its help is printed, so that no command loads the classes of another. Confined to
 * its caller's thread.
 */
public final class Command {
  private final String name;
  private final String summary;
  private final Work work;
  private String arguments = "";
  private List<Setting<?>> options = List.of();
  private List<Setting<?>> settings = List.of();
  private @Nullable Setting<?> isolatedBy;
  private boolean acceptsOpenSettings;
  private boolean isOptional;
  private WrongSettings wrongSettings = WrongSettings.FAIL;

  /** What a command does if the settings file has an error. */
  public enum WrongSettings {
    /** It ends. */
    FAIL,
    /** It goes on with the others, after a warning: it only looks. */
    WARN,
    /** It goes on, and shows the error in its result. */
    REPORT
  }

  public interface Work {
    /**
     * Does the work.
     *
     * @return an exit status, see {@link ExitStatus}
     * @throws FailedException if it fails; the message is one line
     * @throws UsageException if arguments do not fit together
     * @throws IOException as {@link FailedException}
     * @throws InterruptedException if the process is stopped
     */
    int run(Invocation invocation) throws IOException, InterruptedException;
  }

  /**
   * Creates a command without arguments, options and settings. Its help is a file, see {@link Cli}.
   *
   * @param name what the user types; with the group's name if it belongs to one
   * @param summary one line without a full stop
   */
  public Command(String name, String summary, Work work) {
    this.name = name;
    this.summary = summary;
    this.work = work;
  }

  /**
   * Sets the names of the arguments for the usage line, as {@code PRODUCT [KEY]}. Those in brackets
   * are optional; the last one may be repeated if {@code ...} follows.
   */
  public Command arguments(String names) {
    arguments = names;
    return this;
  }

  /** Sets the options that are not settings. */
  public Command options(Setting<?>... all) {
    options = List.of(all);
    return this;
  }

  /**
   * Sets the settings that it uses besides those of every command: keys and groups with blanks
   * between them, as {@code rpc products}, or {@code *} for all. Those that a flag can hold become
   * flags.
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

  /** Ignores the environment and the settings file of the service if this option is given. */
  public Command isolatedBy(Setting<?> option) {
    isolatedBy = option;
    return this;
  }

  /** Lets root run it with a settings file that other users can change. */
  public Command acceptOpenSettings() {
    acceptsOpenSettings = true;
    return this;
  }

  /** Sets what it does if the settings file has an error; it ends unless this is called. */
  public Command ifSettingsAreWrong(WrongSettings reaction) {
    wrongSettings = reaction;
    return this;
  }

  /** Makes invalid settings and options a warning in the systemd unit of an application. */
  public Command optionalInUnits() {
    isOptional = true;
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

  /** Returns whether a program follows {@code --}, which then stays among the arguments. */
  public boolean takesProgram() {
    return arguments.contains(" -- ");
  }

  public List<Setting<?>> options() {
    return options;
  }

  public List<Setting<?>> settings() {
    return settings;
  }

  /** Whether only the command line counts for its settings. */
  boolean isIsolated(Map<Setting<?>, Object> given) {
    return settings.isEmpty() || (isolatedBy != null && given.containsKey(isolatedBy));
  }

  WrongSettings wrongSettings() {
    return wrongSettings;
  }

  boolean acceptsOpenSettings() {
    return acceptsOpenSettings;
  }

  /** Returns whether an application must run without it. */
  boolean isOptional(Map<String, String> environment) {
    // systemd sets these for the commands beside the main process of a service.
    return isOptional
        && environment.containsKey("INVOCATION_ID")
        && (environment.containsKey("MAINPID") || environment.containsKey("SERVICE_RESULT"));
  }

  int run(Invocation invocation) throws IOException, InterruptedException {
    return work.run(invocation);
  }
}
