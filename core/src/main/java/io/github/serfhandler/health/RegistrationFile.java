package io.github.serfhandler.health;

import io.github.serfhandler.health.CheckSpec.Kind;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.Addresses;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * The text of {@code registrations.json}, the file with the services of the HTTP API. Stateless.
 *
 * <p>Earlier versions read the members beside {@link #ALL}, and must lose no service after a
 * downgrade: one entry that they reject costs them all. They know neither headers nor grpc checks;
 * such a check connects to the port there. The checks of the node are in a file of their own.
 */
final class RegistrationFile {
  private static final String PRODUCT = "Product";
  private static final String ADDRESS = "Address";
  private static final String WITHOUT_TOKEN = "WithoutToken";
  private static final String USER = "User";
  private static final String UNVERIFIED = "Unverified";
  private static final String UNRESOLVED = "Unresolved";

  /** The checks that follow other services. Earlier versions reject a registration with them. */
  private static final String ALIASES = "Aliases";

  /** The whole registration, if the other members are not enough. */
  private static final String ALL = "Registration";

  /** The longest tag or metadata entry of earlier versions. */
  private static final int MAX_ENTRY = 512;

  /** The longest interval that earlier versions accept. */
  private static final Duration MAX_INTERVAL = Duration.ofDays(1);

  /**
   * A service and who has registered it. Immutable.
   *
   * @param isUnverified whether that was before the products of the node were known
   */
  record Entry(LocalService service, Owner owner, boolean isUnverified) {
    Entry(LocalService service, Owner owner) {
      this(service, owner, false);
    }
  }

  private RegistrationFile() {}

  static String text(Entry entry) {
    return json(entry).indented();
  }

  /**
   * Reads an entry.
   *
   * @throws IllegalArgumentException if it is not valid
   * @throws JsonException if it is not valid
   */
  static Entry read(JsonObject json) {
    RegistrationBody place = new RegistrationBody(json);
    RegistrationBody all = new RegistrationBody(json.member(ALL).orElse(json).asObject());
    Owner owner = new Owner(!place.isSet(WITHOUT_TOKEN), place.text(USER));
    LocalService service =
        place.text("ID").equals(LocalService.NODE)
            ? LocalService.node(all.checks("", ""), owner)
            : all.service(place.text(PRODUCT), Addresses.parse(place.text(ADDRESS)));
    if (place.isSet(ALIASES)) {
      List<CheckSpec> checks = new ArrayList<>(service.checks());
      checks.addAll(
          new RegistrationBody(JsonObject.EMPTY.with("Checks", json.required(ALIASES)))
              .checks("", ""));
      service = service.with(checks);
    }
    return new Entry(
        place.isSet(UNRESOLVED) ? service.unresolved() : service, owner, place.isSet(UNVERIFIED));
  }

  private static JsonObject json(Entry one) {
    LocalService service = one.service();
    Map<Boolean, List<CheckSpec>> byAlias =
        service.checks().stream()
            .collect(Collectors.partitioningBy(check -> check.kind() == Kind.ALIAS));
    List<CheckSpec> aliases = byAlias.getOrDefault(true, List.of());
    List<CheckSpec> others = byAlias.getOrDefault(false, List.of());
    JsonObject all = ServiceJson.service(service).with("Checks", checks(others));
    JsonObject entry =
        all.with(PRODUCT, JsonValue.of(service.product()))
            .with(WITHOUT_TOKEN, JsonValue.of(!one.owner().isTrusted()))
            .with(USER, JsonValue.of(one.owner().user()));
    if (one.isUnverified()) {
      entry = entry.with(UNVERIFIED, JsonValue.of(true));
    }
    if (service.details().isUnresolved()) {
      entry = entry.with(UNRESOLVED, JsonValue.of(true));
    }
    if (!aliases.isEmpty()) {
      entry = entry.with(ALIASES, checks(aliases));
    }
    if (service.isNode()) { // Earlier versions know one ID, and read the first entry.
      return entry.with("ID", JsonValue.of(LocalService.NODE));
    }
    JsonObject.Builder meta = JsonObject.builder();
    service
        .meta()
        .forEach(
            (name, value) -> {
              if (name.length() <= MAX_ENTRY && value.length() <= MAX_ENTRY) {
                meta.put(name, value);
              }
            });
    JsonObject known =
        entry
            .with(
                ADDRESS, JsonValue.of(service.addr() == null ? "" : Addresses.text(service.addr())))
            .with(
                "Tags",
                JsonArray.ofTexts(
                    service.tags().stream().filter(tag -> tag.length() <= MAX_ENTRY).toList()))
            .with("Name", JsonValue.of(service.name()))
            .with("Meta", meta.build())
            .with("Checks", JsonArray.of(others.stream().map(RegistrationFile::earlier).toList()));
    return read(known).equals(one) ? known : known.with(ALL, all);
  }

  private static JsonArray checks(List<CheckSpec> checks) {
    List<JsonObject> all = new ArrayList<>();
    checks.forEach(check -> all.add(ServiceJson.check(check, /* hasSecrets= */ true)));
    return JsonArray.of(all);
  }

  /** Returns the nearest check that earlier versions know, with its durations in nanoseconds. */
  private static JsonObject earlier(CheckSpec check) {
    CheckOptions.Request request = check.options().request();
    String target = check.target().isEmpty() ? "" : HttpCheck.escaped(check.target().get(0));
    boolean isPort = check.kind() == Kind.GRPC || !request.equals(CheckOptions.Request.GET);
    if (isPort) {
      InetSocketAddress place =
          check.kind() == Kind.GRPC
              ? GrpcCheck.of(target, false).place()
              : HttpCheck.place(HttpCheck.parse(target));
      target = place.getHostString() + ":" + place.getPort();
    }
    Kind kind = isPort ? Kind.TCP : check.kind();
    long interval = Math.min(check.period().toNanos(), MAX_INTERVAL.toNanos());
    JsonObject.Builder json =
        JsonObject.builder()
            .put("CheckID", check.id())
            .put("Name", check.name())
            .put("Interval", interval)
            .put("Timeout", check.timeout().toNanos())
            .put("SuccessBeforePassing", check.rise())
            .put("FailuresBeforeCritical", check.fall())
            .put("DeregisterCriticalServiceAfter", check.deregisterAfter().toNanos());
    if (check.first() != HealthStatus.PENDING) {
      json.put("Status", check.first().word());
    }
    return kind == Kind.TTL
        ? json.put("TTL", interval).build()
        : json.put(kind.name(), target).build();
  }
}
