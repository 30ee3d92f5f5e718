package io.github.serfhandler.app.settings.validation;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.config.PublicKey;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * Finds the keys in {@code config.trusted} that cannot verify any signature. Stateless.
 *
 * <p>The daemon starts with such a key, because discovery must continue, and records the key in a
 * file. {@code agent --check} and a reload reject only keys that are not recorded, so that an old
 * mistake does not block unrelated changes, such as a renewed certificate.
 */
public final class UnusableKeys {
  private static final int MAX_BYTES = 64 * 1024;

  private UnusableKeys() {}

  /** Records the unusable keys with which the daemon runs, and returns a problem for each. */
  public static List<Problem> tolerate(
      Settings settings, FileStore store, Consumer<String> warnings) {
    List<PublicKey> keys = of(settings);
    if (!keys.isEmpty()) {
      try {
        String text = keys.stream().map(key -> key.text() + "\n").collect(Collectors.joining());
        var unused = store.write(file(settings), text.getBytes(UTF_8));
      } catch (StoreException e) {
        warnings.accept(String.valueOf(e.getMessage()));
      }
    }
    return keys.stream()
        .map(key ->
            Problem.warning(
                    ProblemCode.TRUSTED_KEY_INVALID,
                    "the trusted key " + key.name() + " is invalid")
                .because("it is not an Ed25519 public key, so it cannot verify any signature")
                .fix(
                    "correct config.trusted, or give all valid keys to: serf-handler join --trust KEY"))
        .toList();
  }

  /** Rejects an unusable key in the option {@code --trusted} of a command that publishes. */
  public static void rejectOption(Settings settings) {
    if (settings.isFlag(SettingsTable.CONFIG_TRUSTED)) {
      List<String> messages = of(settings).stream().map(key -> message(settings, key)).toList();
      if (!messages.isEmpty()) {
        throw new SettingsException(messages);
      }
    }
  }

  static void review(Settings settings, List<String> failures, List<String> warnings) {
    for (PublicKey key : of(settings)) {
      (isTolerated(settings, key) ? warnings : failures).add(message(settings, key));
    }
  }

  private static boolean isTolerated(Settings settings, PublicKey key) {
    try {
      return Factories.store(notice -> {})
          .read(file(settings), MAX_BYTES)
          .filter(bytes -> new String(bytes, UTF_8).contains(key.text()))
          .isPresent();
    } catch (StoreException e) {
      return false; // The key is then reported as a failure.
    }
  }

  private static String message(Settings settings, PublicKey key) {
    return settings.origin(SettingsTable.CONFIG_TRUSTED) + ": " + key.unusableMessage();
  }

  private static List<PublicKey> of(Settings settings) {
    return settings.value(SettingsTable.CONFIG_TRUSTED).stream()
        .filter(key -> !key.isUsable())
        .toList();
  }

  private static Path file(Settings settings) {
    return settings.stateDir().resolve("unusable-keys");
  }
}
