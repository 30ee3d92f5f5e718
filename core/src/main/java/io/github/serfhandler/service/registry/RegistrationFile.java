package io.github.serfhandler.service.registry;

import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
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
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * The format of {@code registrations.json}, which stores the services registered through the HTTP
 * API. Stateless.
 *
 * <p>Older releases read the fields other than {@link #ALL}. They must not lose services after a
 * downgrade, and a single entry that they reject would make them discard the whole file. They
 * support neither headers nor grpc checks, so such a check is written for them as a tcp check of
 * the same port. A kind of check that they do not know is stored in a field that they ignore, so
 * the service continues without that check. Node checks are in a separate file.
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

  /**
   * The field for alias checks. Older releases reject a registration that has them among its
   * regular checks.
   */
  private static final String ALIASES = "Aliases";

  /** The field for all kinds of check that were introduced after alias checks. */
  private static final String NEWER = "NewerChecks";

  /** The kinds of check allowed in the field {@code Checks}. Never add a new kind here. */
  private static final Set<CheckKind> LEGACY_KINDS =
      Set.of(CheckKind.HTTP, CheckKind.TCP, CheckKind.GRPC, CheckKind.TTL);

  /**
   * The field for the complete registration, written if the backward-compatible fields cannot
   * represent it.
   */
  private static final String ALL = "Registration";

  /** Maximum length of a tag or metadata entry in older releases. */
  private static final int MAX_ENTRY = 512;

  /** The longest interval that earlier versions accept. */
  private static final Duration MAX_INTERVAL = Duration.ofDays(1);

  /**
   * A service and its owner. Immutable.
   *
   * @param isUnverified whether the service was registered before the node's products were known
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
    RegistrationBody body = new RegistrationBody(json);
    RegistrationBody all = new RegistrationBody(json.member(ALL).orElse(json).asObject());
    Owner owner = new Owner(!body.isSet(WITHOUT_TOKEN), body.text(USER));
    LocalService service =
        body.text("ID").equals(LocalService.NODE)
            ? LocalService.node(all.checks("", ""), owner)
            : all.service(body.text(PRODUCT), Addresses.parse(body.text(ADDRESS)));
    List<CheckSpec> checks = new ArrayList<>(service.checks());
    for (String member : List.of(ALIASES, NEWER)) {
      for (JsonValue check : Json.array(json, member)) {
        try {
          checks.add(new RegistrationBody(check.asObject()).check("", ""));
        } catch (IllegalArgumentException e) { // The check is of a kind from a newer release.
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
        body.isSet(UNRESOLVED) ? service.unresolved() : service, owner, body.isSet(UNVERIFIED));
  }

  private static JsonObject json(Entry one) {
    LocalService service = one.service();
    Map<String, List<CheckSpec>> byField =
        service.checks().stream().collect(Collectors.groupingBy(RegistrationFile::member));
    List<CheckSpec> others = byField.getOrDefault(CHECKS, List.of());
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
      if (byField.containsKey(member)) {
        entry = entry.with(member, checks(byField.get(member)));
      }
    }
    // Older releases know only one ID for node checks, and read the first entry.
    if (service.isNode()) {
      return entry.with("ID", JsonValue.of(LocalService.NODE));
    }
    Map<String, String> meta = new TreeMap<>(service.meta());
    meta.entrySet()
        .removeIf(
            pair -> pair.getKey().length() > MAX_ENTRY || pair.getValue().length() > MAX_ENTRY);
    JsonObject known =
        entry
            .with(
                ADDRESS, JsonValue.of(service.addr() == null ? "" : Addresses.text(service.addr())))
            .with(
                "Tags",
                JsonArray.ofTexts(
                    service.tags().stream().filter(tag -> tag.length() <= MAX_ENTRY).toList()))
            .with("Name", JsonValue.of(service.name()))
            .with("Meta", Json.toObject(meta, JsonValue::of))
            .with(CHECKS, Json.toArray(others, RegistrationFile::legacyCheck));
    return read(known).equals(one) ? known : known.with(ALL, all);
  }

  /** Returns the JSON field in which a check is stored. */
  private static String member(CheckSpec check) {
    return LEGACY_KINDS.contains(check.kind())
        ? CHECKS
        : check.kind() == CheckKind.ALIAS ? ALIASES : NEWER;
  }

  private static JsonArray checks(List<CheckSpec> checks) {
    return Json.toArray(
        checks,
        check ->
            ServiceJson.check(check, /* hasSecrets= */ true)
                .with("FailuresBeforeCritical", JsonValue.of(storedFall(check))));
  }

  /** Returns {@code fall} as it was registered, which is 0 for the default. */
  private static int storedFall(CheckSpec check) {
    return check.hasExplicitFall() ? check.fall() : 0;
  }

  /**
   * Returns the closest equivalent of a check that older releases support, with durations in
   * nanoseconds.
   */
  private static JsonObject legacyCheck(CheckSpec check) {
    CheckOptions.Request request = check.options().request();
    String target = check.target().isEmpty() ? "" : HttpCheck.escaped(check.target().get(0));
    CheckKind kind = check.kind();
    Probe probe = check.probe();
    if (probe != null && (kind == CheckKind.GRPC || !request.equals(CheckOptions.Request.GET))) {
      kind = CheckKind.TCP;
      InetSocketAddress endpoint = probe.endpoint();
      target = endpoint.getHostString() + ":" + endpoint.getPort();
    }
    long interval = Math.min(check.period().toNanos(), MAX_INTERVAL.toNanos());
    JsonObject.Builder json =
        JsonObject.builder()
            .put("CheckID", check.id())
            .put("Name", check.name())
            .put("Interval", interval)
            .put("Timeout", check.timeout().toNanos())
            .put("SuccessBeforePassing", check.rise())
            .put("FailuresBeforeCritical", storedFall(check))
            .put("DeregisterCriticalServiceAfter", check.deregisterAfter().toNanos());
    if (check.first() != HealthStatus.PENDING) {
      json.put("Status", check.first().word());
    }
    return kind == CheckKind.TTL
        ? json.put("TTL", interval).build()
        : json.put(kind.name(), target).build();
  }
}
