package io.github.serfhandler.template;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.files.FileAccess;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.render.MissingInputException;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.util.TextDecoder;
import io.github.serfhandler.util.Utf8Buffer;
import io.github.serfhandler.util.advice.ForeignFile;
import io.pebbletemplates.pebble.PebbleEngine;
import io.pebbletemplates.pebble.cache.tag.NoOpTagCache;
import io.pebbletemplates.pebble.error.AttributeNotFoundException;
import io.pebbletemplates.pebble.error.LoaderException;
import io.pebbletemplates.pebble.error.PebbleException;
import io.pebbletemplates.pebble.loader.FileLoader;
import java.io.IOException;
import java.io.Reader;
import java.io.StringReader;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A template with the files that it includes, read again for each rendering. Confined to one
 * thread.
 */
final class ParsedTemplate {
  private static final Pattern TOKENS =
      Pattern.compile(
          "Unexpected token of value \"(.*)\" and type (\\w+), expected token of type (\\w+).*",
          Pattern.DOTALL);

  private static final Pattern VALUE =
      Pattern.compile("Unexpected token \"(\\w+)\" of value \"(.*)\"", Pattern.DOTALL);

  private static final Map<String, String> TOKEN_SYMBOLS =
      Map.of(
          "EOF", "the end of the file",
          "PRINT_START", "{{",
          "PRINT_END", "}}",
          "EXECUTE_START", "{%",
          "EXECUTE_END", "%}",
          "NAME", "a name");

  private static final int MAX_FILE_BYTES = 1 << 20;
  static final int MAX_CHARS = 16 << 20;
  private static final int MAX_ERROR = 500;

  private final Path path;
  private final String name;
  private final RenderTime time;
  private final Functions functions;
  private final PebbleEngine engine;

  private final TemplateFiles files;

  /** The concatenated text of all files that were read. */
  private final StringBuilder source = new StringBuilder();

  /** The text of each file, used to recognize the syntax of other template engines. */
  private final Map<Path, String> texts = new HashMap<>();

  private boolean secret;

  ParsedTemplate(
      Path path, KvReader pairs, Snapshot snapshot, RenderTime time, TemplateFiles files) {

    Model model = new Model(snapshot);
    this.path = path;
    this.name = String.valueOf(path.getFileName());
    this.time = time;
    this.files = files;
    this.functions = new Functions(pairs, model, time);
    this.engine =
        new PebbleEngine.Builder()
            .loader(new Loader(path.resolveSibling("")))
            .extension(functions)
            .autoEscaping(false)
            .newLineTrimming(false)
            .strictVariables(true)
            .defaultLocale(Locale.ROOT)
            .maxRenderedSize(MAX_CHARS)
            .tagCache(new NoOpTagCache())
            .build();
    // Macros see only global variables.
    engine.getExtensionRegistry().getGlobalVariables().put("self", model.safe(snapshot.self()));
  }

  /**
   * Loads the template and its included files, which must all be in or below the template's
   * directory.
   */
  private final class Loader extends FileLoader {
    private final Path folder;

    Loader(Path folder) {
      super(folder.toString());
      this.folder = folder;
    }

    @Override
    public Reader getReader(String included) {
      Path file = folder.resolve(included);
      files.add(file);
      if (!resourceExists(included)) {
        throw new LoaderException(null, "there is no file " + file);
      }
      try {
        if (!Files.isRegularFile(file) || Files.size(file) > MAX_FILE_BYTES) {
          throw new LoaderException(null, file + " is not a regular file of at most 1 MiB");
        }
        String text = TextDecoder.withUnixLines(TextDecoder.decode(Files.readAllBytes(file)));
        Optional<String> placeholder = ForeignFile.unreadable(text);
        if (placeholder.isPresent()) {
          throw new LoaderException(null, file + " " + placeholder.get());
        }
        source.append(text);
        texts.put(file, text);
        files.read(file, text);
        secret |= Stream.of("config(", "keys(", "kv_get(", "kv_list(").anyMatch(text::contains);
        secret |= FileAccess.isPrivate(file);
        return new StringReader(text);
      } catch (TextDecoder.EncodingException e) {
        throw new LoaderException(null, file + ":" + e.line() + ": is " + e.reason());
      } catch (IOException e) {
        throw new LoaderException(null, "cannot read " + file + ": " + e.getMessage());
      }
    }
  }

  /** Parses the template, but not the files that it includes. */
  void parse() {
    try {
      engine.getTemplate(name);
    } catch (RuntimeException | StackOverflowError e) {
      throw failure(e);
    }
  }

  /** Renders the template, and returns the products and services that it asked for. */
  Set<String> render(Utf8Buffer out) {
    try {
      engine.getTemplate(name).evaluate(writer(out), new HashMap<>());
      return functions.requested();
    } catch (IOException | RuntimeException | StackOverflowError e) {
      throw failure(e);
    }
  }

  private Writer writer(Utf8Buffer out) {
    return new Writer() {
      @Override
      public void write(char[] text, int from, int count) {
        time.checkPeriodically();
        out.text(text, from, count);
      }

      @Override
      public void flush() {}

      @Override
      public void close() {}
    };
  }

  /**
   * Converts an error to a one-line message with the file, the line number if Pebble reports one,
   * and the cause.
   */
  private RenderException failure(Throwable problem) {
    Throwable root = problem;
    Path file = path;
    String location = path.toString();
    for (Throwable cause = problem; cause != null; cause = cause.getCause()) {
      root = cause;
      if (cause instanceof PebbleException known
          && known.getLineNumber() != null
          && known.getLineNumber() > 0) {
        file = path.resolveSibling(known.getFileName());
        location = file + ": line " + known.getLineNumber();
      }
    }
    String text = root.getMessage();
    if (root instanceof StackOverflowError) {
      text = "its macros or includes recurse endlessly";
    } else if (root instanceof PebbleException known) {
      text =
          found(
              known
                  .getPebbleMessage()
                  .replaceFirst("( and strict variables is set to true)?\\.$", ""));
    } else if (root instanceof ClassCastException
        || root instanceof NullPointerException
        || text == null) {
      text = "a function, filter or operator got a value of the wrong type";
    }
    if (!(root instanceof Functions.MissingConfigException)) {
      text = functions.withoutValues(text, source);
    }
    Optional<String> foreign =
        root instanceof RenderException || root instanceof StoreException
            ? Optional.empty()
            : ForeignFile.rejectedTemplate(texts.getOrDefault(file, ""));
    if (root instanceof AttributeNotFoundException) {
      // Remove the name of the Java class.
      text = text.replaceFirst(" of \\[[\\w.$]+] does", " does");
    }
    if (foreign.isPresent()) {
      text = SafeText.shorten(text, MAX_ERROR / 2) + ". The file " + foreign.get();
    } else if (root instanceof AttributeNotFoundException) {
      text += "; correct the name, or append | default(\"\") if the value is optional";
    } else if (!(root instanceof RenderException || root instanceof StoreException)) {
      text += "; correct the template";
    }
    String message =
        "cannot render "
            + location
            + ": "
            + SafeText.replace(SafeText.shorten(text, MAX_ERROR), '_');
    return root instanceof Functions.MissingConfigException
        ? new MissingInputException(message)
        : new RenderException(message, problem);
  }

  /**
   * Rewrites a syntax error to show the symbols that users type instead of Pebble's token names.
   */
  private static String found(String text) {
    Matcher value = VALUE.matcher(text);
    if (value.matches()) {
      return "found %s where a value is expected"
          .formatted(TOKEN_SYMBOLS.getOrDefault(value.group(1), value.group(2)));
    }
    Matcher tokens = TOKENS.matcher(text);
    if (!tokens.matches()) {
      return text;
    }
    String found = TOKEN_SYMBOLS.getOrDefault(tokens.group(2), tokens.group(1));
    String expected = TOKEN_SYMBOLS.getOrDefault(tokens.group(3), "something else");
    return "found %s where %s is expected".formatted(found, expected);
  }

  /**
   * Returns whether any file that was read has private permissions or may output published
   * configuration.
   */
  boolean isSecret() {
    return secret;
  }
}
