package io.github.serfhandler.app.diagnostics;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.kv.PlainPair;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.problem.Problem;
import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Replaces the hashed keys of {@link PlainPair}s in messages with the names that Consul's clients
 * use. Confined to one thread.
 *
 * <p>A name is part of the pair's content, so the hash stays if this node lacks the pair or this
 * user cannot read it.
 */
public final class PairLabels {
  /** Matches a key with or without its product, but not as part of a path. */
  private static final Pattern KEY =
      Pattern.compile("(?<![^ (])(?:[\\w.-]+/)?(kv\\.[0-9a-f]{32})(?![\\w.])");

  private final Supplier<LocalStore> configuration;
  private final Map<String, Optional<String>> names = new HashMap<>();

  /** Creates labels that open the store only if a message has a hashed key. */
  public PairLabels(Supplier<LocalStore> configuration) {
    this.configuration = configuration;
  }

  /** Leaves the remedy and the subject unchanged, because only the hashed key is unambiguous. */
  public Problem apply(Problem one) {
    return new Problem(
        one.severity(),
        one.kind(),
        apply(one.text()),
        apply(one.reason()),
        one.remedy(),
        one.about(),
        one.nodes(),
        one.since(),
        one.code(),
        one.instances());
  }

  /** Returns the text with the names of the pairs. */
  public String apply(String text) {
    return text.contains("kv.")
        ? KEY.matcher(text).replaceAll(key -> Matcher.quoteReplacement(label(key)))
        : text;
  }

  private String label(MatchResult key) {
    return names
        .computeIfAbsent(key.group(1), this::name)
        .map(name -> "KV key \"" + SafeText.escape(name) + "\"")
        .orElse(key.group());
  }

  private Optional<String> name(String hashed) {
    try {
      LocalStore store = configuration.get();
      for (String product : store.products()) {
        Optional<String> name = PlainPair.name(store, new Key(product, hashed));
        if (name.isPresent()) {
          return name;
        }
      }
    } catch (StoreException | UncheckedIOException e) {
      return Optional.empty(); // This user cannot read the directory.
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return Optional.empty();
  }
}
