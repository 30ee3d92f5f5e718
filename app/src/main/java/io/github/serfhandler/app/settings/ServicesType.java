package io.github.serfhandler.app.settings;

import io.github.serfhandler.app.settings.Fields.Field;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.TagReader;
import io.github.serfhandler.config.metadata.CatalogMetadata;
import io.github.serfhandler.service.DrainTimeout;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.definition.GoDuration;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The settings type of a local service: an entry in the notation of the {@code svc} tag, where the
 * product is optional, or a mapping with more options. Immutable.
 */
final class ServicesType extends MappingType<LocalService> {
  static final class ServiceFields {
    static final List<Field<?>> ALL = new ArrayList<>();
    static final Field<String> NAME = Field.in(ALL, "name", ValueTypes.text("NAME"));
    static final Field<Integer> PORT =
        Field.in(ALL, "port", ValueTypes.integer(1, Addresses.MAX_PORT));
    static final Field<InetAddress> ADDRESS =
        Field.in(ALL, "address", ValueTypes.converted("IP", ServicesType::address));
    static final Field<List<String>> TAGS =
        Field.in(ALL, "tags", ValueTypes.longTexts("TAG", LocalService.MAX_ENTRY));
    static final Field<Map<String, String>> META = Field.in(ALL, "meta", new Metadata());
    static final Field<List<CheckSpec>> CHECKS =
        Field.in(ALL, "checks", new ListType<>(new ChecksType()));
    static final Field<Boolean> ACTIVE_STANDBY =
        Field.in(ALL, "active_standby", ValueTypes.onOff());
    static final Field<Integer> WEIGHT =
        Field.in(ALL, "weight", ValueTypes.integer(0, ServiceRegistration.MAX_WEIGHT));
    static final Field<String> HAPROXY_CHECK =
        Field.in(ALL, "haproxy_check", ValueTypes.converted("PATH", ServicesType::check));
    static final Field<Duration> DRAIN_TIMEOUT =
        Field.in(ALL, "drain_timeout", ValueTypes.duration("0s", "24h"));
  }

  ServicesType() {
    super("SERVICE[:PORT]", "shop/web:8080");
  }

  @Override
  List<Field<?>> fields() {
    return ServiceFields.ALL;
  }

  private static String check(String text) {
    if (!TagReader.isCheck(text)) {
      throw new IllegalArgumentException("is " + TagReader.CHECK_RULE);
    }
    return text;
  }

  private static InetAddress address(String text) {
    InetAddress address = Addresses.parse(text);
    if (address == null) {
      throw new IllegalArgumentException("is not an IP address; use, for example, 10.0.0.3");
    }
    return address;
  }

  @Override
  public LocalService parse(String text) {
    boolean hasProduct = text.indexOf('/') >= 0;
    try {
      ServiceRegistration service = ServiceTags.parse(hasProduct ? text : "product/" + text);
      return LocalService.configured(
          hasProduct ? service.product() : "",
          service.service(),
          service.port(),
          service.addr(),
          List.of(),
          Map.of(),
          List.of());
    } catch (IllegalArgumentException e) {
      return super.parse(text); // This throws an error that includes an example.
    }
  }

  @Override
  LocalService of(Fields fields) {
    String name = fields.require(ServiceFields.NAME, "name: web");
    int slash = name.indexOf('/');
    Map<String, String> meta = new TreeMap<>(fields.get(ServiceFields.META).orElse(Map.of()));
    fields
        .get(ServiceFields.ACTIVE_STANDBY)
        .ifPresent(isOn -> meta.put(ServiceMetadata.ACTIVE_STANDBY, isOn.toString()));
    fields.get(ServiceFields.WEIGHT).ifPresent(n -> meta.put(CatalogMetadata.WEIGHT, n.toString()));
    fields.get(ServiceFields.HAPROXY_CHECK).ifPresent(one -> meta.put(CatalogMetadata.CHECK, one));
    fields
        .get(ServiceFields.DRAIN_TIMEOUT)
        .ifPresent(time -> meta.put(DrainTimeout.KEY, GoDuration.text(time)));
    return LocalService.configured(
        name.substring(0, Math.max(0, slash)),
        name.substring(slash + 1),
        fields.get(ServiceFields.PORT).orElse(0),
        fields.get(ServiceFields.ADDRESS).orElse(null),
        fields.get(ServiceFields.TAGS).orElse(List.of()),
        meta,
        fields.get(ServiceFields.CHECKS).orElse(List.of()));
  }

  /** The settings type of a mapping from names to strings. */
  static final class Metadata extends ValueType<Map<String, String>> {
    Metadata() {
      super("{NAME: VALUE}");
    }

    @Override
    public Map<String, String> parse(String text) {
      throw new IllegalArgumentException(
          "must be a mapping of names to strings; use, for example, {team: x}");
    }

    @Override
    Map<String, String> read(YamlNode node) {
      if (node.fields() == null) {
        return parse("");
      }
      Map<String, String> values = new TreeMap<>();
      for (Map.Entry<String, YamlNode> value : node.fields().entrySet()) {
        String text = value.getValue().text();
        if (text == null) {
          throw new InvalidValueException(
              value.getValue().line(),
              value.getKey() + ": is not a string; specify a value, or \"\"");
        }
        values.put(value.getKey(), text);
      }
      return values;
    }
  }
}
