package io.github.serfhandler.source;

import io.github.serfhandler.config.Key;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** An in-memory configuration source, with or without etcd-style revisions. */
public final class InMemorySource implements ConfigSource {
  private final boolean numbered;
  private final Map<String, SourceEntry> entries = new TreeMap<>();
  private final List<SourceEntry> log = new ArrayList<>();
  private long revision = 1;
  String id = "one";
  public boolean away;
  public boolean complete = true;

  /** Whether reading a key fails with an exception that no source may throw. */
  public boolean faulty;

  /** Runs after all entries were reported, before the listing ends. */
  public Change duringList = () -> {};

  /** Runs while the source is being watched. */
  public Change duringWatch = () -> {};

  /** Runs after a key was read, before its entry is returned. */
  public Change duringRead = () -> {};

  public interface Change {
    void make() throws InterruptedException;
  }

  public InMemorySource() {
    this(true);
  }

  public InMemorySource(boolean numbered) {
    this.numbered = numbered;
  }

  /** Puts a JSON text and returns the change. */
  public SourceEntry put(String name, String json) {
    return put(name, ValueFormat.JSON, json);
  }

  public SourceEntry put(String name, ValueFormat format, String text) {
    Key configKey = Key.parse(name);
    byte[] value = text.getBytes(StandardCharsets.UTF_8);
    SourceEntry entry = SourceEntry.of(configKey, next(), format, value);
    entries.put(name, entry);
    log.add(entry);
    return entry;
  }

  public SourceEntry delete(String name) {
    Key configKey = Key.parse(name);
    entries.remove(name);
    SourceEntry entry = SourceEntry.deleted(configKey, next());
    log.add(entry);
    return entry;
  }

  private long next() {
    revision++;
    return numbered ? revision : 0;
  }

  /** Deletes all entries and restarts the revision numbers. */
  public void rebuild(String newId) {
    entries.clear();
    log.clear();
    revision = 1;
    id = newId;
  }

  /** Returns all changes since the source was created or rebuilt. */
  public List<SourceEntry> log() {
    return List.copyOf(log);
  }

  @Override
  public String name() {
    return "memory";
  }

  @Override
  public SourceListing list(SourceFeed feed) throws SourceException, InterruptedException {
    if (away) {
      throw new SourceException("memory is away");
    }
    feed.found(List.copyOf(entries.values()));
    duringList.make();
    return new SourceListing(id, numbered ? revision : 0, complete);
  }

  @Override
  public void watch(SourceListing from, SourceFeed feed) throws InterruptedException {
    duringWatch.make();
  }

  @Override
  public Optional<SourceEntry> read(Key key) throws SourceException, InterruptedException {
    if (faulty) {
      throw new IllegalStateException("a bug");
    }
    if (away) {
      throw new SourceException("memory is away");
    }
    Optional<SourceEntry> entry = Optional.ofNullable(entries.get(key.toString()));
    duringRead.make();
    return entry;
  }
}
