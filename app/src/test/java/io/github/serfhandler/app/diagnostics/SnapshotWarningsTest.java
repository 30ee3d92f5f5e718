package io.github.serfhandler.app.diagnostics;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.FileSetting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.template.TemplateRenderer;
import io.github.serfhandler.util.Utf8Buffer;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SnapshotWarningsTest {
  @Test
  void reportsATemplateForAnotherToolUntilItIsCorrected(@TempDir Path directory)
      throws IOException {
    Path template = Files.writeString(directory.resolve("app.conf.erb"), "port <%= @port %>\n");
    Settings given = SettingsLoader.load(Map.of(), Map.of("--file", "template=" + template));
    List<FileSpec> specs = FileSetting.specs(given);
    SnapshotWarnings checked = new SnapshotWarnings(given, specs);
    specs.forEach(spec -> spec.renderer().prepare());
    assertThat(checked.omissions()).singleElement().asString().contains("ERB template");
    Files.writeString(template, "port 80\n");
    specs.forEach(spec -> spec.renderer().prepare());
    assertThat(checked.omissions()).isEmpty();
  }

  @TempDir Path temp;

  private static Member member(String name, String svc, String products) {
    return new Member(
        name,
        InetAddress.getLoopbackAddress(),
        1,
        Map.of("svc", svc, "products", products, "role", "web:db"),
        MemberStatus.ALIVE);
  }

  private static Member down(String name, String svc) {
    return new Member(
        name,
        InetAddress.getLoopbackAddress(),
        1,
        Map.of("svc", svc, "products", "shop", "down", svc),
        MemberStatus.ALIVE);
  }

  private static Snapshot snapshot(Settings settings, Member... members) {
    Catalog catalog = Catalog.of(List.of(members));
    ProductSubscription subscription =
        Factories.products(settings).subscription(catalog, "n1", Set.of());
    return new Snapshot(
        "n1", catalog, catalog.view(subscription), Map.of(), Map.of(), subscription);
  }

  private List<String> warnings(String yaml, String svc, String products) throws IOException {
    Path file = Files.writeString(temp.resolve("conf.yml"), yaml);
    Settings settings =
        SettingsLoader.load(Map.of("SERF_HANDLER_CONFIG", file.toString()), Map.of());
    Snapshot snapshot =
        snapshot(settings, member("n1", svc, products), member("n2", "shop/web:80", "shop"));
    List<FileSpec> files = FileSetting.specs(settings);
    for (FileSpec spec : files) {
      if (spec.renderer() instanceof TemplateRenderer template) {
        template.render(snapshot, new Utf8Buffer());
      }
    }
    return new SnapshotWarnings(settings, files)
        .apply(snapshot).stream().map(line -> line.replace(file + ":", "")).toList();
  }

  @Test
  void findsRulesThatMatchNothing() throws IOException {
    Path conf = Files.createDirectories(temp.resolve("conf/shop")).getParent();
    Files.writeString(conf.resolve("shop/limits.json"), "{}");
    String rules = "conf_dir: " + conf + "\nconfig.rules:\n";
    for (String good : List.of("shop/*", "'*/limits'", "shop/limits", "shop/mail", "sh*/db-*")) {
      assertThat(warnings(rules + "  - {match: " + good + ", run: [x]}", "", "shop")).isEmpty();
    }
    assertThat(warnings(rules + "  - {match: shpo/*, run: [x]}", "", "shop"))
        .containsExactly(
            "2: the rule for shpo/*: no node belongs to a matching product; did you mean"
                + " shop?");
    assertThat(warnings(rules + "  - {match: shop/db.json, run: [x]}", "", "shop"))
        .containsExactly(
            "2: the rule for shop/db.json: key names do not end in .json; use shop/db");
    assertThat(warnings(rules + "  - {match: shop/limit, run: [x]}", "", "shop"))
        .containsExactly(
            "2: the rule for shop/limit: there is no such key; did you mean shop/limits?");
    String files = "conf_dir: " + conf + "\nfiles.render:\n  - {path: /x.env, config: shop/";
    assertThat(warnings(files + "limit}", "", "shop"))
        .containsExactly(
            "2: config=/x.env: there is no configuration key shop/limit; did you mean"
                + " shop/limits?");
    assertThat(warnings(files + "mail}", "", "shop")).isEmpty();
  }

  @Test
  void takesNoNameForATypoThatANodeHadBefore() throws IOException {
    String yaml =
        "handlers.scripts: [{run: /x, role: db}]\nproducts: crm\nobserve: mail\n"
            + "config.rules: [{match: crm/*, run: [x]}]";
    Path file = Files.writeString(temp.resolve("conf.yml"), yaml);
    Settings settings = SettingsLoader.load(Map.of(), Map.of("--config", file.toString()));
    SnapshotWarnings warnings = new SnapshotWarnings(settings, List.of());
    Member stays = down("n1", "shop/web:80");
    assertThat(
            warnings.apply(
                snapshot(
                    settings, stays, member("n2", "crm/db:1", "crm"), down("n3", "mail/public:1"))))
        .isEmpty();
    assertThat(warnings.apply(snapshot(settings, stays))).isEmpty(); // The master has failed.
    assertThat(new SnapshotWarnings(settings, List.of()).apply(snapshot(settings, stays)))
        .hasSize(4);
  }

  @Test
  void warnsOfAServiceWhoseProductIsProbablyMisspelt() throws IOException {
    assertThat(warnings("services: [{name: shpo/web, port: 1}]", "", "shop"))
        .containsExactly("1: shpo/web:1: no node has the product shpo; did you mean shop?");
    assertThat(warnings("services: [{name: mail/web, port: 1}]", "", "shop")).isEmpty();
  }

  @Test
  void acceptsExistingProductsAndServices() throws IOException {
    assertThat(warnings("products: [shop]\nobserve: '*'", "", "edge")).isEmpty();
    assertThat(warnings("files.render: [{format: haproxy, bind: 'shop/web=*:80'}]", "", "shop"))
        .isEmpty();
  }

  @Test
  void warnsOfMisspelledNamesInATemplate() throws IOException {
    Path template =
        Files.writeString(
            temp.resolve("a.conf.peb"),
            "{{ instances('shpo', 'web') }}{{ instances('shop', 'wbe') }}"
                + "{{ instances('shop', 'beta') }}{{ services('shop') }}");
    assertThat(warnings("files.render: ['template=" + template + "']", "", "shop"))
        .satisfiesExactly(
            line -> assertThat(line).endsWith("no node runs shop/wbe; did you mean web?"),
            line -> assertThat(line).contains("product shpo").endsWith("; did you mean shop?"));
  }

  @Test
  void warnsOfUnknownProducts() throws IOException {
    assertThat(warnings("products: shpo:edge\nobserve: crm,shop", "", "edge"))
        .containsExactly(
            "1: no node belongs to the product shpo; did you mean shop?",
            "2: no node belongs to the product crm; check the name",
            "2: the product shop has no service named public, the only service that"
                + " observers see; to see all its services, subscribe to it with --products");
  }

  @Test
  void warnsOfFilesForServicesThatTheNodeDoesNotSee() throws IOException {
    String file = "files.render: [{format: haproxy, path: /x, bind: '%s=*:80'}]";
    assertThat(warnings(file.formatted("shop/web"), "", "edge"))
        .containsExactly(
            "1: haproxy=/x: this node does not subscribe to the product shop; add it to"
                + " this node's Serf tag products, or to --products");
    assertThat(warnings(file.formatted("shop/wbe"), "", "shop"))
        .containsExactly("1: haproxy=/x: no node runs shop/wbe; did you mean web?");
    assertThat(warnings("observe: shop\n" + file.formatted("shop/web"), "", "edge"))
        .anyMatch(line -> line.contains("only observes shop and does not see shop/web"));
    assertThat(warnings("files.render: [{format: nginx, path: /x, product: shp}]", "", "edge"))
        .containsExactly(
            "1: nginx=/x: no node belongs to the product shp; did" + " you mean shop?");
  }

  @Test
  void acceptsAServiceWhoseLastInstanceHasLeft() throws IOException {
    Path file =
        Files.writeString(
            temp.resolve("conf.yml"),
            "products: shop\nfiles.render: [{format: nginx, path: /x, services: [shop/web]}]");
    Settings settings =
        SettingsLoader.load(Map.of("SERF_HANDLER_CONFIG", file.toString()), Map.of());
    SnapshotWarnings warnings = new SnapshotWarnings(settings, List.of());
    ProductSubscription shop = ProductSubscription.of(List.of("shop"), List.of());
    Catalog with = Catalog.of(List.of(member("n1", "shop/web:80", "shop")));
    Catalog without = Catalog.of(List.of(member("n1", "shop/wep:80", "shop")));
    assertThat(warnings.apply(new Snapshot("n1", with, with.view(shop), Map.of(), Map.of(), shop)))
        .isEmpty();
    assertThat(
            warnings.apply(
                new Snapshot("n1", without, without.view(shop), Map.of(), Map.of(), shop)))
        .singleElement()
        .asString()
        .endsWith("no node runs shop/web; start an instance, or correct the name");
  }

  @Test
  void warnsIfAllInstancesOfAServiceAreDown() {
    Settings settings = SettingsLoader.load(Map.of(), Map.of());
    ProductSubscription shop = ProductSubscription.of(List.of("shop"), List.of());
    List<Member> members = List.of(down("a", "shop/web:1,shop/db:2"), down("b", "shop/web:1"));
    Catalog catalog = Catalog.of(members);
    assertThat(
            new SnapshotWarnings(settings, List.of())
                .apply(new Snapshot("a", catalog, catalog.view(shop), Map.of(), Map.of(), shop)))
        .containsExactly(
            "all instances of shop/web are unhealthy or drained, so they stay in"
                + " rotation (fail-open); for details, run: serf-handler services shop");
  }

  @Test
  void warnsOfScriptsForUnknownRoles() throws IOException {
    assertThat(
            warnings(
                "handlers.scripts: [{run: /x, role: wbe}, {run: /y, role: web}, /z]", "", "shop"))
        .containsExactly("1: no node has the role wbe, so /x never runs; did you mean web?");
  }

  @Test
  void warnsOfServicesWithoutAHostName() throws IOException {
    assertThat(
            warnings(
                "products: '*'\nfiles.defaults: off\nfiles.render: [hosts=/x]",
                "shop/eu-api:80,shop-eu/api:80",
                ""))
        .containsExactly("/x: shop-eu/api is left out: shop/eu-api has the same host name");
  }

  @Test
  void suggestsTheProductForAMisspelledTag() throws IOException {
    assertThat(warnings("", "", "Shop"))
        .containsExactly(
            "this node's Serf tag products: no other node belongs to the product Shop;"
                + " did you mean shop?");
    assertThat(warnings("", "shops/web:80", "shops")).isEmpty();
  }

  @Test
  void suggestsTheNamesOfTheTagsOfANode() {
    assertThat(warnings(Map.of("service", "shop/db:5432", "Products", "shop", "role", "web")))
        .containsExactly(
            "the tag Products of this node has no effect; did you mean products?",
            "the tag service of this node has no effect; did you mean svc?");
    assertThat(warnings(Map.of("svc", "shop/db:5432", "service", "a/b", "src", "git"))).isEmpty();
  }

  @Test
  void suggestsTheTagForAMisspelledService() {
    Map<String, String> tags = new HashMap<>();
    tags.put("svc", "shop/web:80,shop/db:1");
    for (String tag : List.of("web.wieght", "web.chekc", "db.weight", "db.wieght", "api.weight")) {
      tags.put("shop." + tag, "1");
    }
    tags.putAll(Map.of("shop.web.owner", "x", "shop.wieght", "1", "crm.web.wieght", "1"));
    assertThat(warnings(tags))
        .containsExactly(
            "the tag shop.web.chekc of this node has no effect; did you mean shop.web.check?",
            "the tag shop.web.wieght of this node has no effect; did you mean shop.web.weight?");
  }

  private static List<String> warnings(Map<String, String> tags) {
    Member self = new Member("n1", InetAddress.getLoopbackAddress(), 1, tags, MemberStatus.ALIVE);
    Catalog catalog = Catalog.of(List.of(self));
    ProductSubscription none = ProductSubscription.of(List.of(), List.of());
    Snapshot snapshot = new Snapshot("n1", catalog, catalog.view(none), Map.of(), Map.of(), none);
    return new SnapshotWarnings(Settings.defaults(), List.of()).apply(snapshot);
  }

  @Test
  void warnsOfProductsLostThroughAnInvalidTag() {
    Catalog catalog = Catalog.of(List.of(member("n1", "", "")));
    ProductSubscription last = ProductSubscription.of(List.of("crm", "shop"), List.of());
    Snapshot snapshot = new Snapshot("n1", catalog, catalog.view(last), Map.of(), Map.of(), last);
    assertThat(new SnapshotWarnings(Settings.defaults(), List.of()).apply(snapshot))
        .containsExactly(
            "this node's Serf tag products is missing or empty, so the generated files"
                + " still include crm:shop; set the tag again, or use --products= if this node"
                + " needs no product");
  }
}
