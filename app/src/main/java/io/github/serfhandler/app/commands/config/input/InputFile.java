package io.github.serfhandler.app.commands.config.input;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.source.ValueFormat;
import io.github.serfhandler.util.TextDecoder;
import io.github.serfhandler.util.advice.ForeignFile;
import io.github.serfhandler.util.advice.SuspectText;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.regex.Pattern;

/**
 * Reads the file of {@code config publish} in the format that its name shows. The format is never
 * guessed from the content, because the error message of a failed program is valid YAML and valid
 * properties, too. A JSON object is accepted under any name. Stateless.
 */
public final class InputFile {
  private static final Pattern PROPERTIES = Pattern.compile("(?is).*\\.properties");

  /**
   * Matches names such as {@code .env}, {@code app.env}, {@code .env.production} and {@code
   * .env-test}.
   */
  private static final Pattern DOTENV = Pattern.compile("(?is).*\\.env(?:[._-].*)?");

  private static final Pattern JSON_START = Pattern.compile("\\s*\\{(?![{%])");
  private static final Pattern OTHER_FORMAT_START = Pattern.compile("\\s*[\\w#!-]");

  /** Bytes that do not occur in ISO 8859-1 text, or that form a character of UTF-8. */
  private static final Pattern NOT_LATIN_1 =
      Pattern.compile("[\\x00-\\x08\\x80-\\x9f]|[\\xc2-\\xef][\\xa0-\\xbf]");

  private InputFile() {}

  /**
   * Returns the content of a file.
   *
   * @param warn receives what may surprise the user, without any part of a value
   * @throws RejectedException with the reason and the remedy
   */
  public static JsonObject parse(String path, byte[] bytes, Consumer<String> warn) {
    String name = path.substring(path.lastIndexOf('/') + 1);
    String text = new String(TextDecoder.withoutUtf16(bytes), UTF_8).replaceFirst("^\ufeff", "");
    ValueFormat format =
        ValueFormat.ENDINGS.get(name.substring(Math.max(0, name.lastIndexOf('.'))));
    boolean isProperties = PROPERTIES.matcher(name).matches();
    boolean hasAssignments = format == null && (isProperties || DOTENV.matcher(name).matches());
    try {
      JsonObject content =
          hasAssignments && bytes.length <= Update.MAX_FILE_BYTES && !isJsonObject(bytes)
              ? assignments(bytes, text, isProperties, warn)
              : (format == null ? ValueFormat.JSON : format).parse(bytes, warn);
      ForeignFile.acceptedData(text)
          .or(() -> isProperties ? ForeignFile.unquotedTags(text) : Optional.empty())
          .ifPresent(found -> warn.accept("the file " + found));
      return content;
    } catch (RejectedException e) {
      boolean mayBeMisnamed =
          !hasAssignments
              && format != ValueFormat.YAML
              && OTHER_FORMAT_START.matcher(text).lookingAt()
              && !isJson(bytes)
              && SuspectText.confusing(text, 0).isEmpty();
      String otherwise =
          mayBeMisnamed
              ? "; other formats must come from a file whose name ends in .yml, .yaml, .env or .properties"
              : "";
      throw new RejectedException(
          ForeignFile.unreadable(text)
              .or(() -> ForeignFile.rejectedData(text).map(it -> e.reason() + ". The file " + it))
              .orElse(e.reason() + otherwise));
    }
  }

  private static JsonObject assignments(
      byte[] bytes, String text, boolean isProperties, Consumer<String> warn) {
    // Properties would otherwise accept a Git LFS pointer file.
    if (ForeignFile.unreadable(text).isPresent()) {
      throw new RejectedException("has no values");
    }
    try {
      return isProperties
          ? PropertiesReader.read(decode(bytes, true, warn), warn)
          : DotenvReader.read(decode(bytes, false, warn), warn);
    } catch (RejectedException e) {
      if (JSON_START.matcher(text).lookingAt()) {
        // The text looks like JSON, so the JSON parser's error is the relevant one.
        return Update.readObject(bytes);
      }
      throw e;
    }
  }

  private static String decode(byte[] bytes, boolean allowsLatin1, Consumer<String> warn) {
    try {
      return TextDecoder.decode(bytes);
    } catch (TextDecoder.EncodingException e) {
      String text = new String(bytes, ISO_8859_1);
      if (!allowsLatin1 || NOT_LATIN_1.matcher(text).find()) {
        throw Assignments.invalid(e.line(), e.reason());
      }
      warn.accept(
          "line %d: not UTF-8, so the file is read as ISO 8859-1, as in Java; if it has another encoding, save it as UTF-8"
              .formatted(e.line()));
      return text;
    }
  }

  private static boolean isJsonObject(byte[] bytes) {
    return isJson(bytes) && JsonValue.parseWritten(bytes) instanceof JsonObject;
  }

  private static boolean isJson(byte[] bytes) {
    try {
      JsonValue unused = JsonValue.parseWritten(bytes);
      return true;
    } catch (JsonException e) {
      return false;
    }
  }
}
