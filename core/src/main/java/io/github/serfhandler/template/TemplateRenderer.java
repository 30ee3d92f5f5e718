package io.github.serfhandler.template;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.config.PublishedConfig;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.render.Renderer;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.util.Utf8Buffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Renders an operator's template written in Pebble, a language similar to Jinja. {@code
 * docs/reference/templates.md} lists the functions, fields and filters. Confined to one thread,
 * except for {@link #isStale}, {@link #requested} and {@link #wantsDistances}.
 */
public final class TemplateRenderer implements Renderer {
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  private final Path template;
  private final PublishedConfig config;
  private final KvReader pairs;
  private final Duration timeout;
  private volatile @Nullable TemplateFiles last;
  private final Tracked<Set<String>> requested = new Tracked<>(Set.of());
  private final Tracked<List<String>> warnings = new Tracked<>(List.of());
  private volatile boolean secret = true;

  /** Creates a renderer for a template that may read the given configuration. */
  public TemplateRenderer(Path template, PublishedConfig config) {
    this(template, config, TIMEOUT);
  }

  TemplateRenderer(Path template, PublishedConfig config, Duration timeout) {
    this.template = template.toAbsolutePath();
    this.config = config;
    this.pairs = new KvReader(config);
    this.timeout = timeout;
  }

  /** Returns the template's file name without its last extension. */
  @Override
  public String fileName() {
    return String.valueOf(template.getFileName()).replaceFirst("(?<=.)\\.[^.]*$", "");
  }

  /**
   * Parses the template and the files that it includes by literal names.
   *
   * @throws RenderException if the template is missing or one of the files is invalid
   */
  @Override
  public void prepare() {
    try (RenderTime time = new RenderTime(timeout)) {
      ParsedTemplate unused = parse(Snapshot.of(View.EMPTY), time);
    } finally {
      keepWarnings();
    }
  }

  /**
   * Publishes the warnings once a rendering has ended, so that they do not disappear while the
   * files are being reread.
   */
  private void keepWarnings() {
    TemplateFiles files = last;
    warnings.set(files == null ? List.of() : files.warnings());
  }

  private ParsedTemplate parse(Snapshot snapshot, RenderTime time) {
    config.begin();
    TemplateFiles files = new TemplateFiles();
    ParsedTemplate parsed = new ParsedTemplate(template, pairs, snapshot, time, files);
    // Set this even if parsing fails, so that isStale() notices when a file is corrected.
    last = files;
    parsed.parse();
    return parsed;
  }

  /**
   * {@inheritDoc}
   *
   * @throws RenderException if the template is missing, invalid or too slow, or its output is too
   *     large; the message is one line with the file and line number
   */
  @Override
  public void render(Snapshot snapshot, Utf8Buffer out) {
    config.readWhole(() -> {
      out.clear();
      renderOnce(snapshot, out);
    });
  }

  private void renderOnce(Snapshot snapshot, Utf8Buffer out) {
    ParsedTemplate parsed;
    try (RenderTime time = new RenderTime(timeout)) {
      parsed = parse(snapshot, time);
      requested.set(Set.copyOf(parsed.render(out)));
    } finally {
      keepWarnings();
    }
    // The output is secret even if this rendering did not reach the call that reads configuration,
    // because an existing file keeps its mode.
    secret = parsed.isSecret() || !config.used().isEmpty();
  }

  /** Returns whether the template, an included file or its configuration has changed. */
  @Override
  public boolean isStale() {
    TemplateFiles files = last;
    return files != null && !(files.areCurrent() && config.isCurrent());
  }

  @Override
  public List<String> inputWarnings() {
    return warnings.get();
  }

  public Input warningChanges() {
    return warnings;
  }

  @Override
  public Set<String> configuration() {
    return config.used();
  }

  @Override
  public Set<String> requested() {
    return requested.get();
  }

  /**
   * Returns whether the template or an included file outputs published configuration or has private
   * permissions.
   */
  @Override
  public boolean isSecret() {
    return secret;
  }

  /**
   * Returns whether the template or an included file uses distances; false before the template has
   * been read.
   */
  @Override
  public boolean wantsDistances() {
    TemplateFiles files = last;
    return files != null && files.readsDistances();
  }
}
