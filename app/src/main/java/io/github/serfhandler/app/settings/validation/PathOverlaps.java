package io.github.serfhandler.app.settings.validation;

import io.github.serfhandler.app.settings.FileSetting;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.validation.Rule;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.service.definition.ConsulFile;
import io.github.serfhandler.source.ValueFormat;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Finds settings whose files and directories conflict. {@link Conflict} lists all harmful
 * combinations; any other is allowed. Symbolic links and {@code ..} are resolved.
 *
 * <p>For example, if {@code conf_dir} is inside a Git checkout that is used as {@code watch.dir},
 * the files that serf-handler writes are published as configuration.
 *
 * @param faults conflicts that would destroy a file; they prevent startup
 * @param warnings conflicts that cause unexpected behaviour
 */
public record PathOverlaps(List<String> faults, List<String> warnings) {
  /** How serf-handler uses a path. */
  private enum Use {
    /** A file of {@code files.render}. */
    RENDERED,
    /** Any other configured file or socket that serf-handler writes. */
    WRITTEN,
    /** A default file, such as {@code services.json}. */
    USUAL,
    /**
     * A file that serf-handler reads. An entry of {@code files.render} may generate it for another
     * setting.
     */
    READ,
    /** A template that its own output would overwrite. */
    REPLACED,
    /** {@code conf_dir}, with {@code PRODUCT/KEY.json} for each key. */
    KEPT,
    /** serf-handler's state directory. */
    STATE,
    /** {@code watch.dir}, from which each {@code PRODUCT/KEY.json} or {@code .yml} is published. */
    FOLLOWED,
    /** {@code services_dir}, from which each JSON and HCL file is read. */
    DEFINITIONS
  }

  /** How one path is positioned relative to another. */
  private enum Relation {
    SAME,
    WITHIN,
    /** The path is where a product's directory would be in the other path. */
    PRODUCT,
    /** The path is where a key's file would be in the other path. */
    KEY,
    /** The path is a JSON or HCL file directly in the other path. */
    DEFINITION;

    /**
     * Tests this relation. Returns the product or key name, or an empty string for the other
     * relations; an empty Optional if the relation does not hold.
     */
    Optional<String> of(Path path, Path other) {
      Path parent = path.getParent();
      String name = String.valueOf(path.getFileName());
      boolean isChild = parent != null && parent.equals(other);
      return switch (this) {
        case SAME -> Optional.of("").filter(any -> path.equals(other));
        case WITHIN -> Optional.of("").filter(any -> path.startsWith(other));
        case PRODUCT -> Optional.of(name).filter(any -> isChild && NameRules.isLegal(name));
        case DEFINITION -> Optional.of("").filter(any -> isChild && ConsulFile.hasExtension(name));
        case KEY -> {
          int dot = Math.max(0, name.lastIndexOf('.'));
          yield parent != null && ValueFormat.ENDINGS.containsKey(name.substring(dot))
              ? PRODUCT
                  .of(parent, other)
                  .filter(product -> NameRules.isLegal(name.substring(0, dot)))
                  .map(product -> product + "/" + name.substring(0, dot))
              : Optional.empty();
        }
      };
    }
  }

  /**
   * The harmful combinations. In a message, the first {@code %s} is the other setting and the
   * second is the key or product name.
   */
  // The sets are created by Set.of, so they are immutable.
  @SuppressWarnings("ImmutableEnumChecker")
  private enum Conflict {
    TWO_WRITERS(
        Set.of(Use.RENDERED, Use.WRITTEN),
        Relation.SAME,
        Set.of(Use.RENDERED, Use.WRITTEN, Use.USUAL),
        /* isFault= */ true,
        "is also written for %s; use another path"),
    LOST_INPUT(
        Set.of(Use.WRITTEN),
        Relation.SAME,
        Set.of(Use.READ),
        /* isFault= */ true,
        "is the file of %s, which would be overwritten; use another path"),
    LOST_TEMPLATE(
        Set.of(Use.RENDERED),
        Relation.SAME,
        Set.of(Use.REPLACED),
        /* isFault= */ true,
        "would overwrite its own template; use another path"),
    IN_STATE(
        Set.of(Use.RENDERED, Use.WRITTEN, Use.FOLLOWED),
        Relation.WITHIN,
        Set.of(Use.STATE),
        /* isFault= */ false,
        "is in the directory .serf-handler of %s, which is reserved for serf-handler's state; use another path"),
    LOST_FILES(
        Set.of(Use.FOLLOWED),
        Relation.SAME,
        Set.of(Use.KEPT),
        /* isFault= */ true,
        "is the same as %s, which serf-handler writes to; watch another directory"),
    WRITTEN_KEY(
        Set.of(Use.RENDERED, Use.WRITTEN),
        Relation.KEY,
        Set.of(Use.KEPT),
        /* isFault= */ false,
        "is where %s stores the configuration key %s, so publishing that key would overwrite it; use another path"),
    FOLLOWED_PRODUCT(
        Set.of(Use.FOLLOWED),
        Relation.PRODUCT,
        Set.of(Use.KEPT),
        /* isFault= */ false,
        "is in %s, where serf-handler writes the configuration of the product %s; watch another directory"),
    PUBLISHED_FILE(
        Set.of(Use.RENDERED, Use.WRITTEN, Use.READ),
        Relation.KEY,
        Set.of(Use.FOLLOWED),
        /* isFault= */ false,
        "is in %s, so it would be published as the configuration key %s; use another directory"),
    PUBLISHED_FILES(
        Set.of(Use.KEPT, Use.DEFINITIONS),
        Relation.PRODUCT,
        Set.of(Use.FOLLOWED),
        /* isFault= */ false,
        "is in %s, so its files would be published as configuration of the product %s; use another directory"),
    MIXED_SERVICES(
        Set.of(Use.DEFINITIONS),
        Relation.SAME,
        Set.of(Use.KEPT, Use.FOLLOWED),
        /* isFault= */ false,
        "is the same as %s, whose files are not service definitions; use another directory"),
    READ_AS_SERVICES(
        Set.of(Use.RENDERED),
        Relation.DEFINITION,
        Set.of(Use.DEFINITIONS),
        /* isFault= */ false,
        "is in %s, so it would be read as a service definition; use another path");

    final Set<Use> uses;
    final Relation relation;
    final Set<Use> others;
    final boolean isFault;
    final String text;

    Conflict(Set<Use> uses, Relation relation, Set<Use> others, boolean isFault, String text) {
      this.uses = uses;
      this.relation = relation;
      this.others = others;
      this.isFault = isFault;
      this.text = text;
    }

    boolean isBetween(Used one, Used other) {
      return uses.contains(one.use) && others.contains(other.use);
    }
  }

  /** A setting's path with links resolved. {@code typed} is the original form, for messages. */
  private record Used(Setting<?> setting, String typed, Path path, Use use) {}

  public PathOverlaps {
    faults = List.copyOf(faults);
    warnings = List.copyOf(warnings);
  }

  /**
   * Compares all paths in the settings.
   *
   * @param files the files to write
   * @param watchedDir the watched directory; empty for none
   */
  public static PathOverlaps of(
      Settings settings, List<FileSpec> files, Optional<Path> watchedDir) {
    List<Used> all = new ArrayList<>();
    watchedDir.ifPresent(path -> add(all, SettingsTable.WATCH_DIR, path, Use.FOLLOWED));
    for (FileSpec file : files) {
      add(
          all,
          file.isPlain() ? SettingsTable.FILES_DEFAULTS : SettingsTable.FILES_RENDER,
          file.path(),
          file.isPlain() ? Use.USUAL : Use.RENDERED);
    }
    for (Setting<Path> written : List.of(SettingsTable.METRICS_FILE, SettingsTable.API_SOCKET)) {
      settings.get(written).ifPresent(path -> add(all, written, path, Use.WRITTEN));
    }
    Path confDir = settings.confDir();
    add(all, SettingsTable.CONF_DIR, confDir, Use.KEPT);
    add(all, SettingsTable.CONF_DIR, confDir.resolve(StateFile.FOLDER), Use.STATE);
    settings
        .get(SettingsTable.SERVICES_DIR)
        .ifPresent(path -> add(all, SettingsTable.SERVICES_DIR, path, Use.DEFINITIONS));
    for (Setting<?> setting : SettingsTable.ALL) {
      if (settings.get(setting).orElse(null) instanceof Path path
          && setting.type().placeholder().equals("FILE")
          && !setting.equals(SettingsTable.METRICS_FILE)) {
        add(all, setting, path, Use.READ);
      }
    }
    for (FileSetting file : settings.value(SettingsTable.FILES_RENDER)) {
      Path output = real(file.path(settings));
      for (Path input : file.inputs()) {
        boolean isOwn = real(input).equals(output);
        add(all, SettingsTable.FILES_RENDER, input, isOwn ? Use.REPLACED : Use.READ);
      }
    }
    for (Rule rule : settings.value(SettingsTable.CONFIG_RULES)) {
      rule.schema()
          .ifPresent(schema -> add(all, SettingsTable.CONFIG_RULES, schema.file(), Use.READ));
    }
    settings
        .value(SettingsTable.HANDLERS_JARS)
        .forEach(path -> add(all, SettingsTable.HANDLERS_JARS, path, Use.READ));
    settings
        .get(SettingsTable.HANDLERS_DIR)
        .ifPresent(path -> add(all, SettingsTable.HANDLERS_DIR, path, Use.READ));
    return compare(settings, all);
  }

  private static void add(List<Used> all, Setting<?> setting, Path typed, Use use) {
    Path path = real(typed);
    // Paths in /dev and /proc are not regular files, or are private to the process.
    if (!path.startsWith("/dev") && !path.startsWith("/proc")) {
      all.add(new Used(setting, SafeText.escape(typed.toString()), path, use));
    }
  }

  private static PathOverlaps compare(Settings settings, List<Used> all) {
    List<String> faults = new ArrayList<>();
    List<String> warnings = new ArrayList<>();
    for (Conflict harm : Conflict.values()) {
      for (int i = 0; i < all.size(); i++) {
        Used one = all.get(i);
        for (int j = 0; j < all.size(); j++) {
          Used other = all.get(j);
          boolean isCounted = j < i && harm.isBetween(other, one);
          if (i != j && !isCounted && harm.isBetween(one, other)) {
            harm.relation
                .of(one.path, other.path)
                .map(name -> message(settings, harm, one, other, name))
                .ifPresent((harm.isFault ? faults : warnings)::add);
          }
        }
      }
    }
    return new PathOverlaps(faults, warnings);
  }

  private static String message(
      Settings settings, Conflict harm, Used one, Used other, String name) {
    String text = harm.text.formatted(other.setting, name);
    return "%s: %s: %s %s".formatted(settings.origin(one.setting), one.setting, one.typed, text);
  }

  /** Resolves the links in a path, even if its last components do not exist. */
  static Path real(Path path) {
    Path absolute = path.toAbsolutePath();
    Path real = absolute.getRoot();
    for (Path name : absolute) {
      Path next = real.resolve(name).normalize();
      try {
        real = Files.exists(next) ? next.toRealPath() : next;
      } catch (IOException e) {
        real = next; // The file is being removed, or this user may not access it.
      }
    }
    return real;
  }
}
