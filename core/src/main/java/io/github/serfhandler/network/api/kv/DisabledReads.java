package io.github.serfhandler.network.api.kv;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.kv.KvMapping;
import io.github.serfhandler.problem.Incident;
import io.github.serfhandler.problem.IncidentLimiter;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Scheduler;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Reports reads of the key-value API while it is disabled, because clients take the response for a
 * missing key and continue with their defaults. Thread-safe.
 *
 * <p>The report is a warning if the request names published configuration. Otherwise it is a note,
 * because clients such as fabio read keys that most users never write.
 */
final class DisabledReads {
  private final IncidentLimiter reports;
  private final Logger log;
  private final Set<String> names = ConcurrentHashMap.newKeySet();

  DisabledReads(Scheduler scheduler, Logger log) {
    this.reports = new IncidentLimiter(scheduler::nanoTime);
    this.log = log;
  }

  /** Records whether the API would serve a key. */
  void published(Key key, boolean isServed) {
    for (String name : List.of(key.toString(), KvMapping.ALIAS_FOLDER + key)) {
      boolean unused = isServed ? names.add(name) : names.remove(name);
    }
  }

  /** Reports a request for a key, or for all keys that begin with it. */
  void report(String key, boolean isPrefix) {
    // Spring begins with the folder of a profile, and exits before it requests another.
    String name = key.replaceFirst(",[^/]*/", "/");
    boolean exists =
        names.stream().anyMatch(one -> isPrefix ? one.startsWith(name) : one.equals(name));
    if (reports.tryAcquire(exists)) {
      String summary =
          "an application has requested %s, but the key-value API is disabled; set api.kv: on"
              .formatted(exists ? "published configuration" : "a key");
      String message =
          "cannot serve the key %s: the key-value API is disabled; set api.kv: on"
              .formatted(SafeText.quote(key));
      log.log(Level.WARNING, new Incident(ProblemCode.KV_DISABLED, exists, summary, message));
    }
  }
}
