package io.github.serfhandler.service.registry;

import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Incident;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.service.check.CheckKind;
import io.github.serfhandler.service.check.CheckOptions;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.check.HttpCheck;
import io.github.serfhandler.service.check.Probe;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.definition.RegistrationBody;
import io.github.serfhandler.service.definition.ServiceJson;
import io.github.serfhandler.util.Addresses;
import java.lang.System.Logger.Level;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The text of {@code registrations.json}, the file with the services of the HTTP API. Stateless.
 *
 * <p>Earlier versions read the members beside {@link #ALL}, and must lose no service after a
 * downgrade: one entry that they reject costs them all. They know neither headers nor grpc checks;
 * such a check connects to the port there. A kind of check that they do not know at all is in a
 * member that they do not read, so its service goes on without it. The checks of the node are in a
 * file of their own.
 */
final class RegistrationFile {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.health");
  private static final String CHECKS = "Checks";
  private static final String PRODUCT = "Product";
  private static final String ADDRESS = "Address";
  private static final String WITHOUT_TOKEN = "WithoutToken";
  private static final String USER = "User";
  private static final String UNVERIFIED = "Unverified";
  private static final String UNRESOLVED = "Unresolved";

  /** The checks that follow other services. Earlier versions reject a registration with them. */
  private static final String ALIASES = "Aliases";

  /** The checks of all kinds that are newer than the aliases. */
  private static final String NEWER = "NewerChecks";

  /** What the member {@code Checks} can have. A new kind never belongs here. */
  private static final Set<CheckKind> EARLIER_KINDS =
      Set.of(CheckKind.HTTP, CheckKind.TCP, CheckKind.GRPC, CheckKind.TTL);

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
    List<CheckSpec> checks = new ArrayList<>(service.checks());
    for (String member : List.of(ALIASES, NEWER)) {
      for (JsonValue check : json.member(member).orElse(JsonArray.EMPTY).asArray()) {
        try {
          checks.add(new RegistrationBody(check.asObject()).check("", ""));
        } catch (IllegalArgumentException e) { // A kind of a later version.
          LOG.log(
              Level.WARNING,
              Incident.loss(
                  ProblemCode.CHECK_LOST,
                  "a saved check could not be restored",
                  "ignoring a saved check of %s: %s".formatted(service, e.getMessage())));
        }
      }
    }
    service = service.with(checks);
    return new Entry(
        place.isSet(UNRESOLVED) ? service.unresolved() : service, owner, place.isSet(UNVERIFIED));
  }

  private static JsonObject json(Entry one) {
    LocalService service = one.service();
    Map<String, List<CheckSpec>> byMember =
        service.checks().stream().collect(Collectors.groupingBy(RegistrationFile::member));
    List<CheckSpec> others = byMember.getOrDefault(CHECKS, List.of());
    JsonObject all = ServiceJson.service(service).with(CHECKS, checks(others));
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
    for (String member : List.of(ALIASES, NEWER)) {
      if (byMember.containsKey(member)) {
        entry = entry.with(member, checks(byMember.get(member)));
      }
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
            .with(CHECKS, JsonArray.of(others.stream().map(RegistrationFile::earlier).toList()));
    return read(known).equals(one) ? known : known.with(ALL, all);
  }

  /** Returns the member of an entry that has a check. */
  private static String member(CheckSpec check) {
    return EARLIER_KINDS.contains(check.kind())
        ? CHECKS
        : check.kind() == CheckKind.ALIAS ? ALIASES : NEWER;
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
    CheckKind kind = check.kind();
    Probe probe = check.probe();
    if (probe != null && (kind == CheckKind.GRPC || !request.equals(CheckOptions.Request.GET))) {
      kind = CheckKind.TCP;
      InetSocketAddress place = probe.place();
      target = place.getHostString() + ":" + place.getPort();
    }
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
    return kind == CheckKind.TTL
        ? json.put("TTL", interval).build()
        : json.put(kind.name(), target).build();
  }
}
