package io.github.serfhandler.app.settings;

import io.github.serfhandler.app.settings.Fields.Field;
import io.github.serfhandler.client.EventFilter;
import io.github.serfhandler.handler.ScriptSpec;
import io.github.serfhandler.handler.SerfHandlerProxy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * The settings type of an event handler script: a line as in Serf's {@code event_handlers}, or a
 * mapping with more options. Immutable.
 */
final class ScriptsType extends MappingType<ScriptSpec> {
  static final class ScriptFields {
    static final List<Field<?>> ALL = new ArrayList<>();
    static final Field<List<String>> ON = Field.in(ALL, "on", ValueTypes.texts("EVENT", ","));
    static final Field<List<String>> RUN = Field.in(ALL, "run", new Run());
    static final Field<String> ROLE = Field.in(ALL, "role", ValueTypes.text("ROLE"));
    static final Field<Duration> TIMEOUT =
        Field.in(ALL, "timeout", ValueTypes.duration("10ms", "24h"));
    static final Field<Path> DIR = Field.in(ALL, "dir", ValueTypes.path("DIR"));
    static final Field<String> NAME = Field.in(ALL, "name", ValueTypes.text("NAME"));
  }

  ScriptsType() {
    super("[FILTER=]SCRIPT", "user:deploy=/etc/serf/deploy.sh");
  }

  @Override
  List<Field<?>> fields() {
    return ScriptFields.ALL;
  }

  @Override
  public ScriptSpec parse(String text) {
    try {
      return ScriptSpec.parse(text);
    } catch (IllegalArgumentException e) {
      throw new InvalidValueException(text, "cannot be used: " + e.getMessage());
    }
  }

  @Override
  ScriptSpec of(Fields fields) {
    List<String> run = fields.require(ScriptFields.RUN, "run: /etc/serf/deploy.sh");
    EventFilter on = EventFilter.all();
    try {
      if (!fields.get(ScriptFields.ON).orElse(List.of()).isEmpty()) {
        on = ScriptSpec.filter(String.join(",", fields.get(ScriptFields.ON).get()));
      }
    } catch (IllegalArgumentException e) {
      throw fields.invalid(ScriptFields.ON, String.valueOf(e.getMessage()));
    }
    return new ScriptSpec(
        fields.get(ScriptFields.ROLE).orElse(SerfHandlerProxy.DEFAULT),
        on,
        run,
        fields.get(ScriptFields.TIMEOUT),
        fields.get(ScriptFields.DIR),
        fields.get(ScriptFields.NAME).orElse(""));
  }

  /** The type of the {@code run} field: a shell command, or a program with its arguments. */
  static final class Run extends ValueType<List<String>> {
    private final Fields.CommandType command = new Fields.CommandType("[/etc/serf/deploy.sh, -v]");

    Run() {
      super("SCRIPT");
    }

    @Override
    public List<String> parse(String text) {
      return ScriptSpec.shell(text);
    }

    @Override
    List<String> read(YamlNode node) {
      return node.text() == null ? command.read(node) : parse(node.text());
    }
  }
}
