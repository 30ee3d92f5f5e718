package io.github.serfhandler.traefik;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.traefik.Conflict.Fault;
import io.github.serfhandler.traefik.ObjectId.Kind;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RoutePlanTest {
  private static final String BLOG = "routers.web.rule=Host(`blog`)";
  private static final String PAYROLL = "routers.web.rule=Host(`payroll`)";
  private static final String SERVICE = "services.web.loadbalancer.server.port=80";
  private static final String USES = "routers.web.middlewares=m";
  private static final String PASSWORD = "middlewares.m.basicauth.users=";
  private static final String COMPRESS = "middlewares.m.compress=true";

  private final Set<Variant> all = new HashSet<>();

  private Variant container(String service, String origin, String... labels) {
    return add(service, "node:name:80", origin, labels);
  }

  private Variant add(String service, String id, String origin, String... labels) {
    List<String> tags = new ArrayList<>(List.of(TraefikTags.ENABLE));
    Stream.of(labels)
        .forEach(
            label -> tags.add((label.startsWith("tcp.") ? "traefik." : "traefik.HTTP.") + label));
    Variant variant =
        Variant.of(service, id, new ServiceMetadata(tags, Map.of(Variant.ORIGIN, origin)));
    all.add(variant);
    return variant;
  }

  private Variant web(String... labels) {
    return container("web-app", "nginx", labels);
  }

  private TraefikTags served(Variant one) {
    return new TraefikTags(new RoutePlan(all).apply(one, one.tags(), 80))
        .withDefaults(one.service(), any -> 80);
  }

  private List<ObjectId> targets(Variant one) {
    TraefikTags tags = served(one);
    return tags.ids(Kind.ROUTER).stream()
        .map(id -> tags.serviceOf(id).orElseThrow())
        .distinct()
        .toList();
  }

  private Optional<Fault> conflict(Variant one) {
    return new RoutePlan(all).conflict(one).map(Conflict::fault);
  }

  private void assertSeparate(Variant one, Variant other) {
    assertThat(targets(one)).isNotEmpty().doesNotContainAnyElementsOf(targets(other));
    assertThat(served(one).ids(Kind.ROUTER))
        .doesNotContainAnyElementsOf(served(other).ids(Kind.ROUTER));
  }

  private void assertWithheld(Variant one, Fault fault) {
    assertThat(targets(one))
        .map(ObjectId::name)
        .isEqualTo(fault == Fault.UNPROTECTED ? List.of() : List.of(TraefikTags.PLACEHOLDER + 1));
    assertThat(served(one).ids(Kind.SERVICE))
        .allMatch(id -> id.name().startsWith(TraefikTags.PLACEHOLDER));
    assertThat(conflict(one)).contains(fault);
  }

  private void assertUnchanged(Variant... variants) {
    assertThat(variants)
        .noneMatch(new RoutePlan(all)::changes)
        .allMatch(one -> conflict(one).isEmpty());
  }

  @Test
  void leavesReplicasAlone() {
    assertUnchanged(
        web(BLOG, SERVICE),
        web(BLOG, SERVICE + 80),
        container("green", "nginx", BLOG, SERVICE),
        container("canary", "nginx", SERVICE),
        add("machine", "", "", BLOG, SERVICE),
        web(BLOG, SERVICE, "routers.extra.rule=Host(`extra`)"));
  }

  @Test
  void leavesConflictsWithoutAContainerToTraefik() {
    assertUnchanged(add("web", "a", "", BLOG), add("web", "b", "", PAYROLL));
  }

  @Test
  void separatesApplicationsThatShareAProjectName() {
    String redirect = "middlewares.https.redirectscheme.scheme=https";
    String rule = "routers.all.rule=HostRegexp(`.+`)";
    String use = "routers.all.middlewares=https";
    Variant blog = web(BLOG, redirect, rule, use);
    assertSeparate(blog, web(PAYROLL, redirect, rule, use, USES, PASSWORD + "a"));
    assertThat(conflict(blog)).contains(Fault.MIXED);
  }

  @Test
  void separatesApplicationsThatShareNamesInTraefik() {
    Variant blog = container("blog", "nginx", BLOG, SERVICE, USES, PASSWORD + "a");
    Variant payroll = container("payroll", "nginx", PAYROLL, SERVICE, USES, PASSWORD + "b");
    assertSeparate(blog, payroll);
    List<ObjectId> own = served(blog).ids(Kind.MIDDLEWARE);
    assertThat(own).isNotEqualTo(served(payroll).ids(Kind.MIDDLEWARE));
    assertThat(served(blog).options().flatMap(tag -> tag.references().stream())).containsAll(own);
    assertThat(conflict(blog)).contains(Fault.RENAMED);
    assertWithheld(
        container("wiki", "nginx", "routers.wiki.middlewares=m@consulcatalog"), Fault.UNRESOLVED);
  }

  @Test
  void tellsTcpRoutersApartByTheirEntryPoints() {
    String rule = "tcp.routers.db.rule=HostSNI(`*`)";
    assertSeparate(
        web(rule, "tcp.routers.db.entrypoints=a"), web(rule, "tcp.routers.db.entrypoints=b"));
  }

  @Test
  void takesACommonAuxiliaryRouterForNoSignOfReplicas() {
    String common = "routers.acme.rule=PathPrefix(`/.well-known`)";
    assertSeparate(
        container("a", "a", BLOG, SERVICE, common), container("b", "b", PAYROLL, SERVICE, common));
  }

  @Test
  void keepsTheOldPasswordAwayFromUpdatedReplicas() {
    assertSeparate(web(BLOG, USES, PASSWORD + "old"), web(BLOG, USES, PASSWORD + "new"));
  }

  @Test
  void tellsRoutersApartByTheirPaths() {
    assertSeparate(
        web("routers.web.rule=PathPrefix(`/a`)"),
        web("routers.web.rule=PathPrefix(`/b`)", USES, PASSWORD + "a"));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "Host(`blog`) && (PathPrefix(`/api`) || PathPrefix(`/ws`))",
        "PathPrefix(`/api`) && Host(`blog`)",
        "Host(`www.blog`, `blog`)",
        "Host(`blog`) && !Host(`payroll`)",
        "HostRegexp(`^(www\\.)?blog$`)"
      })
  void withholdsARouterOnlyIfAProtectedOneMayMatchItsRequests(String rule) {
    Variant blog = container("blog", "nginx", "routers.web.rule=" + rule);
    assertSeparate(blog, container("payroll", "nginx", PAYROLL, USES, PASSWORD + "a"));
    container("blog", "nginx", "routers.web.rule=Host(`BLOG.`)", USES, PASSWORD + "a");
    assertWithheld(blog, Fault.UNPROTECTED);
  }

  @Test
  void findsTheProtectedVersionOfARouterThroughAWildcard() {
    Variant exact = web("routers.web.rule=Host(`www.blog`)");
    Variant any = web("routers.web.rule=Host(`*`)");
    Variant elsewhere = web("routers.web.rule=Host(`*.wiki`)");
    web("routers.web.rule=Host(`*.blog`)", USES, PASSWORD + "a");
    assertThat(conflict(exact)).contains(Fault.UNPROTECTED);
    assertThat(conflict(any)).contains(Fault.UNPROTECTED);
    assertThat(conflict(elsewhere)).isNotEqualTo(Optional.of(Fault.UNPROTECTED));
  }

  @Test
  void findsARenamedRouterByOneOfItsPaths() {
    Variant old = web("routers.old.rule=Host(`blog`) && (Path(`/a`) || Path(`/b`))");
    web("routers.web.rule=Path(`/b`) && Host(`blog`)", USES, PASSWORD + "a");
    assertThat(conflict(old)).contains(Fault.UNPROTECTED);
  }

  @Test
  void keepsOtherSitesUpIfAProtectedRuleHasASyntaxError() {
    assertSeparate(
        container("blog", "nginx", BLOG),
        container("payroll", "nginx", "routers.web.rule=Host('payroll')", USES, PASSWORD + "a"));
  }

  @Test
  void mergesOtherImagesOnlyIfAllNamesAndRulesAreEqual() {
    Variant old = web(BLOG, SERVICE);
    assertThat(targets(container("next", "caddy", BLOG, SERVICE)))
        .isNotEmpty()
        .isEqualTo(targets(old));
    assertThat(conflict(old)).contains(Fault.MIXED);
    assertWithheld(container("wiki", "wiki", BLOG + " || Host(`wiki`)", SERVICE), Fault.AMBIGUOUS);
  }

  @Test
  void withholdsRoutersWhoseProjectsEachDefineTheService() {
    Variant blog =
        container(
            "front-blog",
            "x blog/front",
            BLOG,
            "routers.web.service=web",
            "services.own.loadbalancer.server.port=1");
    Variant wiki =
        container(
            "front-wiki",
            "x wiki/front",
            "routers.wiki.rule=Host(`wiki`)",
            "routers.wiki.service=web");
    assertUnchanged(blog, wiki, container("back-blog", "x blog/back", SERVICE));
    assertWithheld(
        container("front-blog", "x blog/front", PAYROLL, "routers.web.service=web"), Fault.SHARED);
    assertThat(conflict(container("back-wiki", "x wiki/back", SERVICE))).contains(Fault.RENAMED);
    assertWithheld(wiki, Fault.UNRESOLVED);
  }

  @Test
  void keepsAllReplicasWhileAnUpdateAddsAHostName() {
    Variant old = web(BLOG);
    Variant updated = web(BLOG + " || Host(`www`)", USES, COMPRESS);
    assertThat(targets(old)).isNotEmpty().isEqualTo(targets(updated));
    assertThat(served(old).ids(Kind.ROUTER)).isNotEqualTo(served(updated).ids(Kind.ROUTER));
    assertThat(conflict(old)).contains(Fault.DIFFERENT);
  }

  @Test
  void keepsTheSiteUpWhileAnOptionOfTheServiceChanges() {
    assertSeparate(
        web(BLOG, SERVICE), web(BLOG, SERVICE, "services.web.loadbalancer.sticky.cookie=true"));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        USES + " " + PASSWORD + "a",
        USES + "@file",
        USES + " middlewares.m.chain.middlewares=m,n middlewares.n.plugin.sso.a=b",
        "routers.web.tls.options=clients@file"
      })
  void withholdsTheVersionWithoutAuthentication(String labels) {
    Variant guarded = web((BLOG + " " + labels).split(" ", -1));
    assertWithheld(
        web(BLOG + " || Host(`www`)", "routers.other.rule=PathPrefix(`/`)"), Fault.UNPROTECTED);
    assertWithheld(web(BLOG, USES, COMPRESS), Fault.UNPROTECTED);
    assertWithheld(web("routers.former.rule=Host(`blog`)"), Fault.UNPROTECTED);
    assertThat(targets(guarded)).isNotEmpty();
  }

  @Test
  void withholdsApplicationsThatClaimTheSameRequests() {
    List<Variant> rivals =
        List.of(
            container("a", "nginx", BLOG),
            container("b", "nginx", BLOG),
            container("api", "python blog/web"),
            container("api", "python payroll/web"));
    rivals.forEach(one -> assertWithheld(one, Fault.AMBIGUOUS));
  }

  @Test
  void keepsOneVersionOfAHarmlessMiddlewareForOtherApplications() {
    Variant user = container("blog", "nginx", BLOG, USES);
    assertThat(conflict(user)).contains(Fault.UNDEFINED);
    assertThat(
            Stream.of(web(COMPRESS), web("middlewares.m.retry.attempts=2"))
                .flatMap(one -> served(one).ids(Kind.MIDDLEWARE).stream()))
        .map(ObjectId::name)
        .containsOnlyOnce("m");
    assertUnchanged(user);
  }

  @Test
  void omitsAHealthCheckWhosePortDiffersBetweenReplicas() {
    String check = "services.web.loadbalancer.healthcheck.";
    Variant first = web(BLOG, check + "path=/", check + "port=1");
    assertUnchanged(first);
    Variant second = web(BLOG, check + "path=/", check + "port=2");
    assertThat(served(first).texts(TraefikTag::text))
        .isEqualTo(served(second).texts(TraefikTag::text));
    assertThat(conflict(first)).contains(Fault.UNCHECKED);
  }

  @Test
  void findsTheProtectedVersionOfARouterAtAShorterOrLongerPath() {
    String rule = "routers.web.rule=Host(`blog`) && PathPrefix(`%s`)";
    Variant longer = web(rule.formatted("/admin/users"));
    Variant shorter = web(rule.formatted("/ad"));
    Variant elsewhere = web(rule.formatted("/adverts"));
    web(rule.formatted("/admin"), USES, PASSWORD + "a");
    web(rule.formatted("/admin/groups"), USES, PASSWORD + "a");
    assertThat(conflict(longer)).contains(Fault.UNPROTECTED);
    assertThat(conflict(shorter)).contains(Fault.UNPROTECTED);
    assertThat(conflict(elsewhere)).isNotEqualTo(Optional.of(Fault.UNPROTECTED));
  }

  /** A comparison of all pairs would not finish within the timeout. */
  @Tag("simulation")
  @Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  @Test
  void findsTheOneConflictAmongThousandsOfCopiesOfAComposeFile() {
    List<Variant> copies =
        IntStream.range(0, 10_000)
            .mapToObj(i ->
                container(
                    "site" + i,
                    "nginx site" + i + "/web",
                    "routers.web.rule=Host(`site" + i + "`)",
                    "routers.admin.rule=Host(`site" + i + "`) && PathPrefix(`/admin`)",
                    "routers.admin.middlewares=m",
                    "routers.acme.rule=PathPrefix(`/.well-known`)",
                    PASSWORD + "a",
                    SERVICE))
            .toList();
    Variant open = container("open", "nginx", "routers.admin.rule=Host(`site7`)");

    RoutePlan plan = new RoutePlan(all);

    assertThat(plan.conflict(open).map(Conflict::other)).contains(copies.get(7));
    assertThat(copies)
        .filteredOn(one -> plan.conflict(one).orElseThrow().fault() != Fault.RENAMED)
        .containsExactly(copies.get(7));
  }

  @Test
  void reportsEachRouterThatSharesItsRuleWithRoutersOfOtherNames() {
    List<Variant> sites =
        IntStream.range(0, 4)
            .mapToObj(i ->
                container(
                    "site" + i,
                    "nginx",
                    "routers.r" + i + ".rule=Host(`blog`)",
                    "services.s" + i + ".loadbalancer.server.port=80"))
            .toList();

    RoutePlan plan = new RoutePlan(all);

    List<Conflict> conflicts = sites.stream().map(one -> plan.conflict(one).orElseThrow()).toList();
    assertThat(conflicts).extracting(Conflict::fault).containsOnly(Fault.SAME_RULE);
    assertThat(conflicts)
        .extracting(Conflict::other)
        .containsExactly(sites.get(1), sites.get(0), sites.get(0), sites.get(0));
  }
}
