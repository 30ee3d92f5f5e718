package io.github.serfhandler.render;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.util.Utf8Buffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * One way to write what a node sees into a file. Equal snapshots give equal bytes, on every node;
 * the held instances of a view are rendered like the others. Those of this package are immutable;
 * any is confined to the thread of the file that it renders.
 */
public interface Renderer {
  /** A part of the comment in files of the formats that have comments. */
  String MARK = "ritten by serf-handler";

  /** The first line of files whose comments begin with {@code #}. */
  String HEADER = "# w" + MARK + "; changes are lost\n";

  /** Returns the default name of the file in the configuration directory. */
  String fileName();

  /**
   * Returns this renderer for the file at that path. Some formats keep parts of the present file.
   */
  default Renderer at(Path file) {
    return this;
  }

  /**
   * Reads further input, for example a template, so that errors in it are reported at the start.
   * Optional.
   *
   * @throws RenderException if the input is invalid
   */
  default void prepare() {}

  /**
   * Appends the file's bytes, UTF-8, to {@code out}.
   *
   * @throws RenderException if that is impossible; the content of {@code out} is then incomplete
   */
  void render(Snapshot snapshot, Utf8Buffer out);

  /**
   * Receives what {@link #memory} returned in an earlier process, before the first rendering; empty
   * for nothing.
   */
  default void restore(String memory) {}

  /** Returns what the next process must know in addition to the file, in a few bytes a service. */
  default String memory() {
    return "";
  }

  /** Returns why the file must not exist any more, a short sentence; empty if it must exist. */
  default Optional<String> obsolete(Snapshot snapshot) {
    return Optional.empty();
  }

  /** Returns what the file leaves out of the snapshot and why, one line each. */
  default List<String> warnings(Snapshot snapshot) {
    return List.of();
  }

  /**
   * Returns what is suspicious about the further input that was read last, for example a template
   * for another tool; one line each. Thread-safe.
   */
  default List<String> inputWarnings() {
    return List.of();
  }

  /**
   * Returns whether further input, for example a template, has changed since it was read.
   * Thread-safe.
   */
  default boolean isStale() {
    return false;
  }

  /**
   * Returns the published configuration that the last rendering read, as {@code PRODUCT/KEY}, and
   * {@code PRODUCT/*} for all keys of a product. Any thread may ask.
   */
  default Set<String> configuration() {
    return Set.of();
  }

  /**
   * Returns the products and services that the last rendering asked for by name, {@code shop} or
   * {@code shop/web}. Any thread may ask.
   */
  default Set<String> requested() {
    return Set.of();
  }

  /**
   * Returns whether the program that reads the file is known to connect to a service. Any thread
   * may ask.
   */
  default boolean uses(ServiceName service) {
    return requested().contains(service.toString());
  }

  /** Returns the name of the load balancer that reads the file; empty for other files. */
  default String balancer() {
    return "";
  }

  /**
   * Returns whether the last rendering may contain secrets. A new file is then for its owner alone,
   * unless it has a mode, and the output of its check and reload is not logged.
   */
  default boolean isSecret() {
    return false;
  }

  /** Returns whether each file contains the {@link #MARK}. */
  default boolean isMarked() {
    return false;
  }

  /** Returns whether it uses the distances of nodes, which are expensive to collect. */
  default boolean wantsDistances() {
    return false;
  }
}
