package io.github.serfhandler.template;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.config.PublishedConfig;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.render.Renderer;
import io.github.serfhandler.util.Utf8Buffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Renders a template that an operator wrote, in the language of Pebble, which is much like Jinja.
 * {@code docs/reference/templates.md} lists the functions, fields and filters. Confined to one
 * thread, except {@link #isStale}, {@link #requested} and {@link #wantsDistances}.
 */
public final class TemplateRenderer implements Renderer {
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  private final Path template;
  private final PublishedConfig config;
  private final Duration timeout;
  private volatile @Nullable TemplateFiles last;
  private volatile Set<String> requested = Set.of();
  private volatile List<String> warnings = List.of();
  private volatile boolean secret = true;

  /** For a template without configuration. */
  public TemplateRenderer(Path template) {
    this(template, PublishedConfig.none());
  }

  /** For a template that may use this configuration. */
  public TemplateRenderer(Path template, PublishedConfig config) {
    this(template, config, TIMEOUT);
  }

  TemplateRenderer(Path template, PublishedConfig config, Duration timeout) {
    this.template = template.toAbsolutePath();
    this.config = config;
    this.timeout = timeout;
  }

  /** Returns the template's name without its last ending. */
  @Override
  public String fileName() {
    return String.valueOf(template.getFileName()).replaceFirst("(?<=.)\\.[^.]*$", "");
  }

  /**
   * Parses the template and the files that it includes by names in quotes.
   *
   * @throws RenderException if the template is missing or one of the files is wrong
   */
  @Override
  public void prepare() {
    try (RenderTime time = new RenderTime(timeout)) {
      ParsedTemplate unused = parse(Snapshot.of(View.EMPTY), time);
    } finally {
      keepWarnings();
    }
  }

  /** Copies the warnings at the end, so that they do not vanish while the files are read again. */
  private void keepWarnings() {
    TemplateFiles files = last;
    warnings = files == null ? List.of() : files.warnings();
  }

  private ParsedTemplate parse(Snapshot snapshot, RenderTime time) {
    config.begin();
    TemplateFiles files = new TemplateFiles();
    ParsedTemplate parsed = new ParsedTemplate(template, config, snapshot, time, files);
    last = files; // Also if parsing fails: isStale() then notices when a file is corrected.
    parsed.parse();
    return parsed;
  }

  /**
   * {@inheritDoc}
   *
   * @throws RenderException if the template is missing, wrong, too slow or its result too large;
   *     one line with the file and the line
   */
  @Override
  public void render(Snapshot snapshot, Utf8Buffer out) {
    ParsedTemplate parsed;
    try (RenderTime time = new RenderTime(timeout)) {
      parsed = parse(snapshot, time);
      requested = Set.copyOf(parsed.render(out));
    } finally {
      keepWarnings();
    }
    // Also if this rendering did not get to the call: an existing file keeps its mode.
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
    return warnings;
  }

  @Override
  public Set<String> configuration() {
    return config.used();
  }

  @Override
  public Set<String> requested() {
    return requested;
  }

  /**
   * Returns whether the template or a file that it includes shows published configuration, or is
   * private itself.
   */
  @Override
  public boolean isSecret() {
    return secret;
  }

  /** Returns whether the template or a file that it includes uses distances; false if unread. */
  @Override
  public boolean wantsDistances() {
    TemplateFiles files = last;
    return files != null && files.readsDistances();
  }
}
