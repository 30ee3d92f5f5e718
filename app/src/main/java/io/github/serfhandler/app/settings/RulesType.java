package io.github.serfhandler.app.settings;

import io.github.serfhandler.app.settings.Fields.Field;
import io.github.serfhandler.config.validation.KeyPattern;
import io.github.serfhandler.config.validation.Rule;
import io.github.serfhandler.config.validation.Schema;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * The settings type of a rule for published configuration, which is always a mapping. Immutable.
 */
final class RulesType extends MappingType<Rule> {
  static final class RuleFields {
    static final List<Field<?>> ALL = new ArrayList<>();
    static final Field<String> MATCH = Field.in(ALL, "match", ValueTypes.text("PATTERN"));
    static final Field<Schema> SCHEMA =
        Field.in(ALL, "schema", ValueTypes.converted("FILE", RuleFields::schema));
    static final Field<List<String>> CHECK =
        Field.in(ALL, "check", new Fields.CommandType("[/usr/local/bin/check, \"{}\"]"));
    static final Field<List<String>> RUN =
        Field.in(ALL, "run", new Fields.CommandType("[/usr/local/bin/restart-app]"));
    static final Field<Duration> TIMEOUT =
        Field.in(ALL, "timeout", ValueTypes.duration("10ms", "10m"));
    static final Field<Duration> QUIET = Field.in(ALL, "quiet", ValueTypes.duration("0s", "1h"));
    static final Field<Duration> SPREAD = Field.in(ALL, "spread", ValueTypes.duration("0s", "24h"));
    static final Field<Boolean> LOG_OUTPUT = Field.in(ALL, "log_output", ValueTypes.onOff());
    static final Field<Boolean> ROLLING = Field.in(ALL, "rolling", ValueTypes.rolling());

    /**
     * Loads a schema. An unreadable file gives an unusable schema instead of an error, because it
     * may belong to an application, whose absence must not stop discovery.
     */
    private static Schema schema(String path) {
      Path file = ValueTypes.path("FILE").parse(path);
      String text;
      try {
        text = SmallFile.read(file, Schema.MAX_BYTES);
      } catch (SmallFile.UnusableException e) {
        return Schema.unusable(file, e.reason);
      }
      return Schema.parse(file, text);
    }
  }

  RulesType() {
    super("RULE", "a mapping with match: shop/* and schema: FILE");
  }

  @Override
  List<Field<?>> fields() {
    return RuleFields.ALL;
  }

  @Override
  Rule of(Fields fields) {
    KeyPattern match = KeyPattern.parse(fields.require(RuleFields.MATCH, "shop/*"));
    Duration timeout = fields.get(RuleFields.TIMEOUT).orElse(Rule.DEFAULT_TIMEOUT);
    return new Rule(
        match,
        fields.get(RuleFields.SCHEMA),
        fields.program(RuleFields.CHECK, timeout),
        fields.program(RuleFields.RUN, timeout),
        fields.get(RuleFields.QUIET).orElse(Rule.DEFAULT_QUIET),
        fields.get(RuleFields.SPREAD).orElse(Duration.ZERO),
        fields.get(RuleFields.LOG_OUTPUT).orElse(false),
        fields.get(RuleFields.ROLLING));
  }

  @Override
  public boolean hasText() {
    return false;
  }
}
