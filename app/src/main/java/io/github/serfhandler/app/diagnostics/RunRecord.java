package io.github.serfhandler.app.diagnostics;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.files.FileAccess;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * The state file in which {@code event} or {@code members} records its last runs for {@link
 * DaemonlessNode}. Not thread-safe.
 *
 * <p>Each line has a name, a tab and a value. The file is written without fsync, and lines that a
 * crash has damaged are ignored. Every event pays for this class, so it uses neither JSON nor
 * lambdas.
 */
public final class RunRecord {
  private static final int MAX_RUNS = 6;
  private static final int MAX_FAILURES = 8;
  private static final int MAX_TEXT = 300;
  private static final int MAX_BYTES = 64 * 1024;
  private static final String RUN = "run\t";
  private static final String FAILED = "failed\t";
  private static final String NEW_METADATA = "metadata\tnew";

  final Path file;

  /** When the last runs ended, in epoch milliseconds, oldest first. */
  final List<Long> times = new ArrayList<>();

  /** The reason for each subject whose last run failed, oldest first. */
  final Map<String, String> failures = new LinkedHashMap<>();

  private final FileStore store = Factories.store(new Ignored());
  private boolean hasNewMetadata;
  private String error = "";

  private RunRecord(Settings settings, String name) {
    file = settings.stateDir().resolve(name);
    try {
      for (String line :
          new String(store.read(file, MAX_BYTES).orElse(new byte[0]), UTF_8).split("\n", -1)) {
        String[] fields = line.split("\t", -1);
        if (line.startsWith(RUN)) {
          times.add(Long.parseLong(fields[1]));
        } else if (line.startsWith(FAILED) && fields.length == 3) {
          failures.put(fields[1], fields[2]);
        }
        hasNewMetadata |= line.equals(NEW_METADATA);
      }
    } catch (NumberFormatException e) {
      times.clear();
    } catch (StoreException e) {
      error = String.valueOf(e.getMessage());
    }
  }

  /** Reads the record of {@code event}. */
  public static RunRecord ofEvent(Settings settings) {
    return new RunRecord(settings, "event.runs");
  }

  /** Reads the record of {@code members}. */
  public static RunRecord ofMembers(Settings settings) {
    return new RunRecord(settings, "members.runs");
  }

  /** Adds a run that ended at the given time, in epoch milliseconds. */
  public void addRun(long time) {
    times.add(time);
    if (times.size() > MAX_RUNS) {
      times.remove(0);
    }
  }

  /**
   * Sets the result of the last run for a subject, such as {@code user event deploy}.
   *
   * @param failure the reason, which other users and nodes will see; empty after a success
   */
  public void setResult(String subject, String failure) {
    if (!failures.isEmpty()) {
      failures.remove(field(subject));
    }
    if (!failure.isEmpty()) {
      failures.put(field(subject), field(failure));
    }
    if (failures.size() > MAX_FAILURES) {
      failures.remove(failures.keySet().iterator().next());
    }
  }

  /**
   * Sets whether metadata of services has arrived, which the next member event adds to the files.
   */
  public void setNewMetadata(boolean isNew) {
    hasNewMetadata = isNew;
  }

  boolean hasNewMetadata() {
    return hasNewMetadata;
  }

  /**
   * Writes the file. An error does not fail the run; {@code status} reports it or the missing runs.
   */
  public void save() {
    StringBuilder text = new StringBuilder();
    for (Map.Entry<String, String> one : failures.entrySet()) {
      text.append(FAILED).append(one.getKey()).append('\t').append(one.getValue()).append('\n');
    }
    text.append(hasNewMetadata ? NEW_METADATA + "\n" : "");
    for (long time : times) {
      text.append(RUN).append(time).append('\n');
    }
    try {
      var unused = store.writeUnsynced(file, text.toString().getBytes(UTF_8), FileAccess.AS_IT_IS);
    } catch (StoreException e) {
      error = String.valueOf(e.getMessage());
    }
  }

  /** Returns why the file could not be read or written; empty if it could. */
  String error() {
    return error;
  }

  /** Returns whether the command has ever run with this directory. */
  public boolean exists() {
    return !times.isEmpty() || (!error.isEmpty() && Files.exists(file));
  }

  private static String field(String text) {
    return SafeText.shorten(text, MAX_TEXT).replace('\t', ' ').replace('\n', ' ');
  }

  /** Drops the store's warnings, which the same run also gets for the generated files. */
  private static final class Ignored implements Consumer<String> {
    @Override
    public void accept(String warning) {}
  }
}
