package io.github.serfhandler.render;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.util.Utf8Buffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Renders a snapshot in one file format. Equal snapshots produce equal bytes on every node.
 * Instances that the mass-loss guard retains are rendered like all others.
 *
 * <p>An implementation may keep state, so it is confined to the thread of the file that it renders.
 * Most renderers in this package are immutable.
 */
public interface Renderer {
  /**
   * The text by which a generated file is recognized, in formats that support comments. It omits
   * the first letter, whose case varies.
   */
  String MARK = "ritten by serf-handler";

  /** The first line of files whose comments begin with {@code #}. */
  String HEADER = "# w" + MARK + "; changes are lost\n";

  /** Returns the default name of the file in the configuration directory. */
  String fileName();

  /**
   * Returns a renderer for the file at the given path. Some formats preserve parts of the existing
   * file.
   */
  default Renderer at(Path file) {
    return this;
  }

  /**
   * Loads additional input, such as a template, so that errors in it are reported at startup.
   * Optional.
   *
   * @throws RenderException if the input is invalid
   */
  default void prepare() {}

  /**
   * Appends the file's content to {@code out} in UTF-8.
   *
   * @throws RenderException if rendering fails; the content of {@code out} is then incomplete
   */
  void render(Snapshot snapshot, Utf8Buffer out);

  /**
   * Restores the state that {@link #memory} returned in an earlier process. Called before the first
   * rendering, with an empty string if there is no saved state.
   */
  default void restore(String memory) {}

  /**
   * Returns the state to persist for the next process in addition to the file. It should take only
   * a few bytes per service.
   */
  default String memory() {
    return "";
  }

  /**
   * Returns a short sentence that says why the file must be removed; empty if the file must exist.
   */
  default Optional<String> obsolete(Snapshot snapshot) {
    return Optional.empty();
  }

  /** Returns one line for each item of the snapshot that the file omits, with the reason. */
  default List<String> warnings(Snapshot snapshot) {
    return List.of();
  }

  /**
   * Returns one line for each suspicious finding in the additional input that was last read, for
   * example a template written for another tool. Thread-safe.
   */
  default List<String> inputWarnings() {
    return List.of();
  }

  /**
   * Returns whether additional input, such as a template, has changed since it was read. If it has
   * not, the input is tracked with {@link io.github.serfhandler.schedule.FileEvents}. Thread-safe.
   */
  default boolean isStale() {
    return false;
  }

  /**
   * Returns the configuration keys that the last rendering read, as {@code PRODUCT/KEY}, or {@code
   * PRODUCT/*} for all keys of a product. Thread-safe.
   */
  default Set<String> configuration() {
    return Set.of();
  }

  /**
   * Returns the products and services that the last rendering requested by name, such as {@code
   * shop} or {@code shop/web}. Thread-safe.
   */
  default Set<String> requested() {
    return Set.of();
  }

  /**
   * Returns whether the program that reads the file is known to be a consumer of a service.
   * Thread-safe.
   */
  default boolean uses(ServiceName service) {
    return requested().contains(service.toString());
  }

  /** Returns the name of the load balancer that reads the file; empty for other files. */
  default String balancer() {
    return "";
  }

  /**
   * Returns whether the last rendering may contain secrets. If so, a new file is accessible only to
   * its owner unless a mode is configured, and the output of its check and reload commands is not
   * logged.
   */
  default boolean isSecret() {
    return false;
  }

  /** Returns whether the output always contains the {@link #MARK}. */
  default boolean isMarked() {
    return false;
  }

  /**
   * Returns whether this renderer uses the distances to other nodes, which are expensive to
   * collect.
   */
  default boolean wantsDistances() {
    return false;
  }
}
