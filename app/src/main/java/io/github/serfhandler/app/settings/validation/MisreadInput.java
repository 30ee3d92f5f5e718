package io.github.serfhandler.app.settings.validation;

import io.github.serfhandler.app.settings.DropIns;
import io.github.serfhandler.app.settings.Secret;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.definition.ConsulFile;
import io.github.serfhandler.service.definition.GoDuration;
import io.github.serfhandler.service.definition.LocalService;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Finds valid input that is probably ignored or read differently than it was meant. Stateless. */
final class MisreadInput {
  /**
   * Matches "v1, prod", "env=prod; v1", and a list whose dashes lack a space or are indented
   * unevenly. The tags for Traefik and Fabio contain commas and spaces too, but also a dot before
   * the equals sign, or a slash.
   */
  private static final Pattern SEVERAL_TAGS =
      Pattern.compile("\\[?(?:[\\w-]+[=:])?[\\w.-]+(?:[,;\\s]+(?:[\\w-]+[=:])?[\\w.-]+)+]?");

  /** Matches what was meant as a drop-in, but no backup such as {@code web.yml.bak}. */
  private static final Pattern LIKE_DROP_IN =
      Pattern.compile("(?i)[^.]+|[^.].*\\.(ya?ml|json|conf)");

  private MisreadInput() {}

  static List<String> of(Settings settings) {
    List<String> warnings = new ArrayList<>();
    for (LocalService service : settings.value(SettingsTable.SERVICES)) {
      String place = settings.origin(SettingsTable.SERVICES) + ": the service " + service;
      tags(service, place, warnings);
      for (CheckSpec check : service.checks()) {
        if (check.interval().toMillis() == 0) {
          warnings.add(
              place
                  + " has a check with an interval or TTL of %s, because a number means nanoseconds; add a unit, as in \"10s\""
                      .formatted(GoDuration.text(check.interval())));
        }
      }
    }
    secrets(settings, warnings);
    settings.get(SettingsTable.CONFIG).ifPresent(file -> ignoredFiles(file, warnings));
    return warnings;
  }

  private static void tags(LocalService service, String place, List<String> warnings) {
    for (String tag : service.tags()) {
      if (SEVERAL_TAGS.matcher(tag).matches() && !tag.startsWith("urlprefix-")) {
        String list = tag.replaceAll("^[\\[-]|]$", "").replaceAll("[,;\\s]+(- ?)?", ", ");
        warnings.add(
            "%s has the single tag %s; for several, write: tags: [%s]"
                .formatted(place, SafeText.quote(tag), list));
      }
    }
  }

  /** Finds a secret that is the name of its file or variable, which anyone can guess. */
  private static void secrets(Settings settings, List<String> warnings) {
    for (Map.Entry<Setting<Secret>, Setting<Path>> pair : SettingsTable.SECRET_FILES) {
      String text = settings.get(pair.getKey()).map(Secret::reveal).orElse("");
      if (text.matches("\\$\\{\\w+}|\\$[A-Z_]+|/(etc|run|var|root|home|opt|srv)/.+")) {
        warnings.add(
            "%s: %s looks like a path or a variable, but this text itself is the secret; to read the secret from a file, set %s"
                .formatted(settings.origin(pair.getKey()), pair.getKey(), pair.getValue()));
      }
    }
  }

  private static void ignoredFiles(Path file, List<String> warnings) {
    Path dropIns = DropIns.directory(file);
    for (String name : names(dropIns)) {
      if (!name.endsWith(".yml")
          && !name.startsWith("README")
          && LIKE_DROP_IN.matcher(name).matches()) {
        warnings.add(
            SafeText.escape(dropIns.resolve(name).toString())
                + ": is ignored, because only files whose names end with .yml are drop-ins; rename or remove it");
      }
    }
    String base = String.valueOf(file.getFileName()).replaceFirst("\\.yml$", "");
    for (String name : List.of(base + ".yaml", base + ".yaml.d", base + ".d")) {
      Path other = file.resolveSibling(name);
      if (Files.exists(other) && !other.equals(dropIns) && !isServicesDir(other)) {
        warnings.add(
            SafeText.escape(
                "%s: is ignored, because the settings are in %s and %s; move its content there"
                    .formatted(other, file, dropIns)));
      }
    }
  }

  /** Returns whether a directory has service definitions, as one that is named like consul.d. */
  private static boolean isServicesDir(Path directory) {
    return names(directory).stream().anyMatch(ConsulFile::hasExtension);
  }

  private static List<String> names(Path directory) {
    return Stream.of(Objects.requireNonNullElse(directory.toFile().list(), new String[0]))
        .sorted()
        .toList();
  }
}
