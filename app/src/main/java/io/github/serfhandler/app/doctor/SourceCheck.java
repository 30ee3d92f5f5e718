package io.github.serfhandler.app.doctor;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.schedule.DaemonThreads;
import io.github.serfhandler.source.Checkout;
import io.github.serfhandler.source.ConfigSource;
import io.github.serfhandler.source.SourceEntry;
import io.github.serfhandler.source.SourceException;
import io.github.serfhandler.source.SourceFeed;
import io.github.serfhandler.source.watch.Sources;
import io.github.serfhandler.util.Names;
import io.github.serfhandler.util.advice.NameSuggestions;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Lists a configuration source once and validates its values. Confined to the listing thread. */
final class SourceCheck implements SourceFeed {
  private static final String SUBJECT = "watch";
  private static final int SECONDS = 15;
  private static final int MAX_LISTED = 5;

  private final List<String> problems = new ArrayList<>();

  /** The entries that are not keys, each with the reason. */
  private final List<String> others = new ArrayList<>();

  /**
   * The ignored files, each with the reason. They are shown only to explain why no key was found.
   */
  private final List<String> ignored = new ArrayList<>();

  private final Set<String> products = new TreeSet<>();

  /** Keys whose files changed very recently and were not read by the listing. */
  private final List<Key> unread = new ArrayList<>();

  private int keys;
  private Optional<Checkout> checkout = Optional.empty();

  /**
   * Checks a source with the configured credentials, and closes it.
   *
   * @param known the products that nodes belong to; empty if unknown
   */
  static void run(ConfigSource source, Set<String> known, Findings found) {
    if (found.isReported(source.name() + " ")) {
      source.close();
      return; // The daemon syncs from this source and has already reported its problem.
    }
    FutureTask<SourceCheck> task = new FutureTask<>(() -> new SourceCheck().list(source));
    Thread thread = DaemonThreads.create("doctor-watch", task);
    // Libraries in a user's jar load their classes through the context class loader.
    thread.setContextClassLoader(source.getClass().getClassLoader());
    thread.start();
    String problem;
    try (source) {
      task.get(SECONDS, TimeUnit.SECONDS).report(source.name(), known, found);
      return;
    } catch (ExecutionException e) {
      problem =
          e.getCause() instanceof SourceException failed
              ? String.valueOf(failed.getMessage())
              : source.name() + " cannot be read: " + e.getCause();
    } catch (TimeoutException e) {
      problem = source.name() + " did not respond within " + SECONDS + " s";
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      problem = source.name() + " was not read";
    }
    found.fail(
        SUBJECT,
        problem,
        "the nodes keep their current configuration until the source can be read");
  }

  private SourceCheck list(ConfigSource source) throws SourceException, InterruptedException {
    var unused = source.list(this);
    for (Key key : unread) {
      source.read(key).ifPresent(entry -> found(List.of(entry)));
    }
    return this;
  }

  private void report(String store, Set<String> known, Findings found) {
    checkout
        .filter(git -> !git.problem().isEmpty())
        .ifPresent(
            git -> found.warn(SUBJECT, store + " is out of date: " + git.problem(), git.remedy()));
    List<String> shown = keys == 0 && others.isEmpty() ? ignored : others;
    String notRead = shown.isEmpty() ? "" : "; not read: " + Names.of(shown, "; ", MAX_LISTED);
    String keysFound =
        "%s: %d %s%s%s".formatted(store, keys, keys == 1 ? "key" : "keys", git(), notRead);
    List<String> names = List.copyOf(known);
    Optional<String> unknown = // Prefer a product whose name looks misspelt.
        products.stream()
            .filter(product -> !known.isEmpty() && !known.contains(product))
            .min(Comparator.comparing(product -> NameSuggestions.hint(product, names).isEmpty()));
    String nobody =
        unknown.map(product -> "; no node belongs to the product " + product).orElse("");
    String hint = unknown.map(product -> NameSuggestions.hint(product, names)).orElse("");
    if (!problems.isEmpty()) {
      found.warn(
          SUBJECT,
          "%s; %d cannot be used: %s"
              .formatted(
                  keysFound,
                  problems.size(),
                  String.join("; ", problems.subList(0, Math.min(MAX_LISTED, problems.size())))),
          "correct them in the configuration source");
    } else if (keys == 0) {
      found.warn(SUBJECT, store + ": no configuration found" + notRead, Sources.KEY_RULE);
    } else if (!hint.isEmpty()) {
      found.warn(SUBJECT, keysFound + nobody, hint.substring(2));
    } else {
      found.ok(SUBJECT, keysFound + nobody);
    }
  }

  /** Describes the Git commit and the time of the last fetch, with a leading comma. */
  private String git() {
    return checkout
        .filter(git -> !git.commit().isEmpty())
        .map(git ->
            ", "
                + git
                + (git.fetched() == 0
                    ? ""
                    : ", fetched "
                        + Instant.ofEpochMilli(git.fetched()).truncatedTo(ChronoUnit.SECONDS)))
        .orElse("");
  }

  @Override
  public void found(List<SourceEntry> entries) {
    for (SourceEntry entry : entries) {
      if (entry.isEmpty()) {
        skipped(entry.key().toString(), "it is empty");
        continue;
      }
      try {
        entry.value().ifPresent(value -> entry.format().parse(value.bytes()));
        products.add(entry.key().product());
        keys++;
      } catch (RejectedException e) {
        unusable(entry.key(), e.reason());
      }
    }
  }

  @Override
  public void present(Key key) {
    unread.add(key);
  }

  @Override
  public void unusable(Key key, String reason) {
    problems.add(key + ": " + reason);
  }

  @Override
  public void unreadable(String product, String reason) {
    problems.add(product + ": " + reason);
  }

  @Override
  public void checkout(Checkout found) {
    checkout = Optional.of(found);
  }

  @Override
  public void ignored(String path, String reason) {
    ignored.add(path + ": " + reason);
  }

  @Override
  public void skipped(String name, String reason) {
    others.add(name + ": " + reason);
  }
}
