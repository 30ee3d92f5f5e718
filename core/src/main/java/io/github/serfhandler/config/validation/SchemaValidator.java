package io.github.serfhandler.config.validation;

import dev.harrel.jsonschema.Dialects;
import dev.harrel.jsonschema.InvalidSchemaException;
import dev.harrel.jsonschema.JsonSchemaException;
import dev.harrel.jsonschema.Validator;
import dev.harrel.jsonschema.ValidatorFactory;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.regex.PatternSyntaxException;

/**
 * Validates JSON documents with the schema library, within limits on time and memory. Thread-safe:
 * the process runs one validation at a time, because each may need a lot of memory.
 */
final class SchemaValidator {
  private static final Object LOCK = new Object();
  private static final Duration TIMEOUT = Duration.ofSeconds(2);

  private final Validator validator;
  private final URI uri;
  private final SchemaLimits limits;
  private final SchemaErrors errors;

  private SchemaValidator(Validator validator, URI uri, SchemaLimits limits, JsonValue schema) {
    this.validator = validator;
    this.uri = uri;
    this.limits = limits;
    this.errors = SchemaErrors.redacting(schema, uri);
  }

  /**
   * Compiles a schema.
   *
   * @throws SchemaException if it is not a valid JSON Schema
   */
  static SchemaValidator compile(Path file, JsonValue schema) {
    SchemaLimits limits = new SchemaLimits();
    Validator validator =
        new ValidatorFactory()
            .withDefaultDialect(new Dialects.Draft2020Dialect())
            .withEvaluatorFactory(limits::evaluator)
            .withJsonNodeFactory(SchemaNode.FACTORY)
            .withMessageProvider(SchemaErrors::missingNames)
            .createValidator();
    String problem;
    Throwable cause;
    try {
      URI uri = validator.registerSchema(SchemaNode.of(schema, "", limits));
      return new SchemaValidator(validator, uri, limits, schema);
    } catch (InvalidSchemaException e) {
      problem = "not a valid JSON Schema: " + SchemaErrors.ofSchemas().line(e.getErrors(), schema);
      cause = e;
    } catch (PatternSyntaxException e) {
      problem =
          "a pattern is not a valid Java regular expression ("
              + e.getDescription()
              + " near character "
              + e.getIndex()
              + ")";
      cause = e;
    } catch (JsonSchemaException | SchemaLimits.LimitException | IllegalArgumentException e) {
      problem = "it cannot be used: " + cause(e);
      cause = e;
    } catch (StackOverflowError e) {
      problem = "nested too deeply";
      cause = null;
    }
    throw new SchemaException(file, problem + "; correct the schema file", cause);
  }

  /** Returns why the library cannot use a schema. */
  private static String cause(RuntimeException e) {
    if (e instanceof SchemaLimits.LimitException limit) {
      return limit.reason;
    }
    return e instanceof JsonSchemaException
        ? "a $ref, $schema or $id cannot be resolved; its target must be in this file"
        : String.valueOf(e.getMessage());
  }

  /** See {@link Schema#violation}. */
  Optional<String> violation(JsonObject content, boolean forAuthor) throws InterruptedException {
    SchemaErrors shown = forAuthor ? errors.forAuthor() : errors;
    synchronized (LOCK) {
      limits.start(TIMEOUT);
      try {
        Validator.Result result = validator.validate(uri, SchemaNode.of(content, "", limits));
        return result.isValid()
            ? Optional.empty()
            : Optional.of(shown.line(result.getErrors(), content));
      } catch (SchemaLimits.LimitException e) {
        if (e.reason.isEmpty()) {
          boolean unused = Thread.interrupted();
          throw new InterruptedException("interrupted during validation");
        }
        return Optional.of(
            e.pointer == null
                ? e.reason
                : shown.redactedPointer(e.pointer, content) + ": " + e.reason);
      } catch (StackOverflowError e) {
        return Optional.of("validation exceeds the maximum stack depth");
      } catch (JsonSchemaException e) {
        return Optional.of("the schema refers to a missing definition");
      }
    }
  }
}
