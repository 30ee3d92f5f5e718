package io.github.serfhandler.app.settings;

import io.github.serfhandler.app.settings.Fields.Field;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.service.check.CheckKind;
import io.github.serfhandler.service.check.CheckOptions;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.check.HealthStatus;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * The settings type of a health check, which is always a mapping with exactly one {@link
 * CheckKind}. Immutable.
 */
final class ChecksType extends MappingType<CheckSpec> {
  private static final Duration PROGRAM_TIMEOUT = Duration.ofSeconds(10);

  static final class CheckFields {
    static final List<Field<?>> ALL = new ArrayList<>();
    static final Map<CheckKind, Field<String>> PROBING = probing();
    static final Field<List<String>> RUN =
        Field.in(ALL, "run", new Fields.CommandType("[/usr/local/bin/ok]"));
    static final Field<Duration> TTL = Field.in(ALL, "ttl", ValueTypes.duration("1s", "24h"));
    static final Field<String> NAME = Field.in(ALL, "name", ValueTypes.freeText("NAME"));
    static final Field<Duration> INTERVAL =
        Field.in(ALL, "interval", ValueTypes.duration("1s", "24h"));
    static final Field<Duration> TIMEOUT =
        Field.in(ALL, "timeout", ValueTypes.duration("10ms", "1h"));
    static final Field<Integer> RISE = Field.in(ALL, "rise", ValueTypes.integer(1, 100));
    static final Field<Integer> FALL = Field.in(ALL, "fall", ValueTypes.integer(1, 100));
    static final Field<Boolean> WARNING_FAILS =
        Field.in(ALL, "warning", ValueTypes.oneOf(List.of("works", "fails"), List.of(false, true)));
    static final Field<String> METHOD = Field.in(ALL, "method", ValueTypes.text("METHOD"));
    static final Field<Map<String, String>> HEADER =
        Field.in(ALL, "header", new ServicesType.Metadata());
    static final Field<String> BODY = Field.in(ALL, "body", ValueTypes.freeText("TEXT"));
    static final Field<Boolean> TLS = Field.in(ALL, "tls", ValueTypes.onOff());
    static final Field<Boolean> TLS_VERIFY = Field.in(ALL, "tls_verify", ValueTypes.onOff());
    static final Field<String> TLS_SERVER_NAME =
        Field.in(ALL, "tls_server_name", ValueTypes.text("NAME"));

    private static Map<CheckKind, Field<String>> probing() {
      Map<CheckKind, Field<String>> fields = new TreeMap<>();
      for (CheckKind kind : CheckKind.PROBING) {
        fields.put(kind, Field.in(ALL, kind.type(), ValueTypes.text(kind.form())));
      }
      return fields;
    }
  }

  ChecksType() {
    super("CHECK", "{http: \"http://127.0.0.1:8080/health\"}");
  }

  @Override
  List<Field<?>> fields() {
    return CheckFields.ALL;
  }

  @Override
  CheckSpec of(Fields fields) {
    NavigableMap<CheckKind, List<String>> targets = new TreeMap<>();
    CheckFields.PROBING.forEach(
        (one, field) -> fields.get(field).ifPresent(target -> targets.put(one, List.of(target))));
    fields.get(CheckFields.RUN).ifPresent(argv -> targets.put(CheckKind.RUN, argv));
    fields.get(CheckFields.TTL).ifPresent(ttl -> targets.put(CheckKind.TTL, List.of()));
    if (targets.size() != 1) {
      List<String> names = CheckKind.PROBING.stream().map(CheckKind::type).toList();
      throw new IllegalArgumentException(
          "a check must have exactly one of %s, run and ttl".formatted(String.join(", ", names)));
    }
    Map.Entry<CheckKind, List<String>> target = targets.firstEntry();
    CheckKind kind = target.getKey();
    Duration timeout = kind == CheckKind.RUN ? PROGRAM_TIMEOUT : CheckSpec.DEFAULT_TIMEOUT;
    return new CheckSpec(
        "check",
        fields.get(CheckFields.NAME).orElse(""),
        kind,
        target.getValue(),
        fields
            .get(CheckFields.TTL)
            .or(() -> fields.get(CheckFields.INTERVAL))
            .orElse(CheckSpec.DEFAULT_INTERVAL),
        fields.get(CheckFields.TIMEOUT).orElse(timeout),
        fields.get(CheckFields.RISE).orElse(CheckSpec.DEFAULT_RISE),
        fields.get(CheckFields.FALL).orElse(CheckSpec.DEFAULT_FALL),
        Duration.ZERO,
        HealthStatus.PENDING,
        options(fields, kind));
  }

  private static CheckOptions options(Fields fields, CheckKind kind) {
    for (Field<?> field : List.of(CheckFields.METHOD, CheckFields.HEADER, CheckFields.BODY)) {
      if (kind != CheckKind.HTTP && fields.get(field).isPresent()) {
        throw fields.invalid(field, "applies only to an http check");
      }
    }
    if (kind != CheckKind.GRPC && fields.get(CheckFields.TLS).isPresent()) {
      throw fields.invalid(
          CheckFields.TLS, "applies only to a grpc check; for an http check, use an https:// URL");
    }
    // An http check can be redirected to HTTPS.
    boolean hasTls = kind == CheckKind.HTTP || fields.get(CheckFields.TLS).orElse(false);
    for (Field<?> field : List.of(CheckFields.TLS_VERIFY, CheckFields.TLS_SERVER_NAME)) {
      if (!hasTls && fields.get(field).isPresent()) {
        throw fields.invalid(field, "applies only to an http check, or a grpc check with tls: on");
      }
    }
    Map<String, List<String>> header = new TreeMap<>();
    fields
        .get(CheckFields.HEADER)
        .orElse(Map.of())
        .forEach((name, value) -> header.put(name, List.of(value)));
    return new CheckOptions(
        "",
        new CheckOptions.Request(
            fields.get(CheckFields.METHOD).orElse("GET").toUpperCase(Locale.ROOT),
            header,
            fields.get(CheckFields.BODY).orElse("")),
        fields.get(CheckFields.TLS).orElse(false),
        fields.get(CheckFields.TLS_SERVER_NAME).orElse(""),
        fields.get(CheckFields.WARNING_FAILS).orElse(false),
        0,
        /* separate= */ false,
        JsonObject.EMPTY,
        fields.get(CheckFields.TLS_VERIFY).orElse(false),
        /* hasExplicitFall= */ fields.get(CheckFields.FALL).orElse(0) == CheckSpec.DEFAULT_FALL);
  }
}
