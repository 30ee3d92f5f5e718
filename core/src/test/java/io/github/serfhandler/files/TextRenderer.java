package io.github.serfhandler.files;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.render.Renderer;
import io.github.serfhandler.util.Utf8Buffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** A renderer that writes the node name of a snapshot as the file content and counts its calls. */
public final class TextRenderer implements Renderer {
  public int rendered;
  public boolean stale;
  public boolean secret;
  private final Set<String> configuration;

  public TextRenderer() {
    this(Set.of());
  }

  /** Creates a renderer that declares a dependency on the given configuration keys. */
  public TextRenderer(Set<String> configuration) {
    this.configuration = configuration;
  }

  /** Creates a snapshot that is rendered as this text. */
  public static Snapshot snapshot(String text) {
    return new Snapshot(text, Catalog.EMPTY, View.EMPTY, Map.of());
  }

  public static Program program(String... argv) {
    return Program.of(List.of(argv), Duration.ofSeconds(20));
  }

  public static FileSpec.Builder file(Path path) {
    return FileSpec.of(path, new TextRenderer());
  }

  @Override
  public String fileName() {
    return "text";
  }

  @Override
  public void render(Snapshot snapshot, Utf8Buffer out) {
    rendered++;
    stale = false;
    if (snapshot.self().equals("impossible")) {
      throw new RenderException("cannot render text: impossible; say something else");
    }
    if (snapshot.self().equals("fault")) {
      throw new IllegalStateException("a renderer's fault");
    }
    out.ascii(snapshot.self());
  }

  @Override
  public Set<String> configuration() {
    return configuration;
  }

  @Override
  public boolean isStale() {
    return stale;
  }

  @Override
  public boolean isSecret() {
    return secret;
  }
}
