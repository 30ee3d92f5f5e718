package io.github.serfhandler.handler;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.files.StoreException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * A {@code LocalNode} whose discovery results are set by the test. Confined to the test's thread,
 * except for the log.
 */
public final class StubNode implements LocalNode {
  private static final Path FOLDER = Path.of("conf");

  private final Self self;
  private final Path folder;

  /** The log lines. */
  public final List<String> logged = Collections.synchronizedList(new ArrayList<>());

  int passes;
  boolean isOneShot;
  private PassResult next = pass(View.EMPTY, List.of(), List.of());
  private Optional<RuntimeException> fault = Optional.empty();

  /** Creates a node with these roles, separated by {@code :}. */
  public StubNode(String roles) {
    this(roles, FOLDER);
  }

  /** Creates a node with these roles and a folder for its files. */
  StubNode(String roles, Path folder) {
    this(Self.of("node1", Map.of("role", roles)), folder);
  }

  private StubNode(Self self, Path folder) {
    this.self = self;
    this.folder = folder;
  }

  /** Creates the node {@code n1} with these tags. */
  static StubNode withTags(Map<String, String> tags) {
    return withTags("n1", tags);
  }

  /** Creates a node with this name and these tags. */
  static StubNode withTags(String name, Map<String, String> tags) {
    return new StubNode(Self.of(name, tags), FOLDER);
  }

  /** Sets the result that {@code refreshFiles()} returns from then on. */
  void passes(PassResult result) {
    next = result;
    fault = Optional.empty();
  }

  /** Makes {@code refreshFiles()} throw the given exception. */
  void fails(RuntimeException e) {
    fault = Optional.of(e);
  }

  /** Creates the result of a pass that found {@code view} and wrote these files. */
  static PassResult pass(View view, List<String> updated, List<StoreException> failures) {
    List<Path> files = updated.stream().map(FOLDER::resolve).toList();
    return new PassResult(
        Snapshot.of(view),
        List.of(),
        files,
        failures.stream().map(failure -> String.valueOf(failure.getMessage())).toList(),
        List.of(),
        Optional.empty());
  }

  /** Creates a view with one service. */
  static View view(Instance... instances) {
    return new View(
        new TreeMap<>(Map.of("p", new TreeMap<>(Map.of("web", List.of(instances))))), List.of());
  }

  @Override
  public boolean isOneShot() {
    return isOneShot;
  }

  @Override
  public Self self() {
    return self;
  }

  @Override
  public List<Member> members() {
    return List.of();
  }

  @Override
  public PassResult refreshFiles() {
    passes++;
    if (fault.isPresent()) {
      throw fault.get();
    }
    return next;
  }

  @Override
  public Path confDir() {
    return folder;
  }

  @Override
  public ProductSubscription subscription() {
    return ProductSubscription.NONE;
  }

  @Override
  public void log(System.Logger.Level level, String text) {
    logged.add(level + " " + text);
  }
}
