package io.github.serfhandler.render;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Fixtures;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.Utf8Buffer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;
import net.jqwik.api.EdgeCasesMode;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import net.jqwik.api.Tag;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.schema.CoreSchema;
import org.snakeyaml.engine.v2.schema.FailsafeSchema;
import org.snakeyaml.engine.v2.schema.JsonSchema;
import org.snakeyaml.engine.v2.schema.Schema;

/** Checks that other parsers read exactly the content of a view. JSON is read as YAML too. */
class RoundTripTest {
  private static String render(Renderer renderer, View view) {
    Utf8Buffer out = new Utf8Buffer();
    renderer.render(Snapshot.of(view), out);
    return UTF_8.decode(out.bytes()).toString();
  }

  private static Object parse(String text, Schema schema) {
    return new Load(LoadSettings.builder().setSchema(schema).setAllowDuplicateKeys(false).build())
        .loadFromString(text);
  }

  private static Map<String, Object> plain(View view, boolean portsAsText) {
    Map<String, Object> products = new LinkedHashMap<>();
    view.products()
        .forEach((product, services) -> {
          Map<String, Object> byService = new LinkedHashMap<>();
          services.forEach((service, instances) -> {
            List<Object> list = new ArrayList<>();
            for (Instance instance : instances) {
              Map<String, Object> map = new LinkedHashMap<>();
              map.put("addr", Addresses.text(instance.addr()));
              ServiceMetadata registered = instance.source().metadata().labels();
              if (!registered.tags().isEmpty()) {
                map.put("labels", registered.tags());
              }
              if (!registered.meta().isEmpty()) {
                map.put("meta", registered.meta());
              }
              map.put("name", instance.node());
              map.put(
                  "port", portsAsText ? (Object) String.valueOf(instance.port()) : instance.port());
              list.add(map);
            }
            byService.put(service, list);
          });
          products.put(product, byService);
        });
    return products;
  }

  @Property(edgeCases = EdgeCasesMode.NONE)
  @Tag("slow")
  void jsonContainsTheWholeView(@ForAll("views") View view) {
    String text = render(new JsonRenderer(), view);
    assertThat(parse(text, new JsonSchema())).isEqualTo(plain(view, false));
    assertThat(text).endsWith("}\n").doesNotContain("\t", "\r");
    // JSON has only these escapes; YAML would accept more.
    assertThat(text.replaceAll("\\\\(\\\\|\"|n|r|t|u[0-9a-f]{4})", "")).doesNotContain("\\");
  }

  @Property(edgeCases = EdgeCasesMode.NONE)
  @Tag("slow")
  void yamlContainsTheWholeView(@ForAll("views") View view) {
    String text = render(new YamlRenderer(), view);
    assertThat(parse(text, new JsonSchema())).isEqualTo(plain(view, false));
    assertThat(parse(text, new CoreSchema())).isEqualTo(plain(view, false));
    assertThat(parse(text, new FailsafeSchema())).isEqualTo(plain(view, true));
  }

  /** YAML parsers allow 1024 characters before a colon, including escape sequences. */
  @Example
  void yamlMayHaveLongNames() {
    String name = "\u0001".repeat(512);
    Instance one = Fixtures.instance("a", "10.0.0.1", 80);
    InstanceMetadata metadata =
        new InstanceMetadata(new ServiceMetadata(List.of(), Map.of(name, "x")));
    Instance registered = new Instance("a", one.addr(), 80, one.source().with(metadata));
    View view =
        new View(
            new TreeMap<>(Map.of("p", new TreeMap<>(Map.of("web", List.of(registered))))),
            List.of());
    assertThat(parse(render(new YamlRenderer(), view), new JsonSchema()))
        .isEqualTo(plain(view, false));
  }

  @Property(edgeCases = EdgeCasesMode.NONE)
  @Tag("slow")
  void hostsHaveOneValidLineForEachSlot(@ForAll("views") View view) {
    String text = render(new HostsRenderer(3), view);
    int services = view.products().values().stream().mapToInt(Map::size).sum();
    assertThat(text.lines())
        .hasSize(3 * services)
        .allMatch(line -> line.matches("[0-9a-f.:]+\tsvc-[A-Za-z0-9._-]+-[A-Za-z0-9._-]+-[012]"));
  }

  @Provide
  Arbitrary<View> views() {
    Arbitrary<String> nodes =
        Arbitraries.oneOf(
            Arbitraries.strings().ofMaxLength(12),
            Arbitraries.strings()
                .withChars(
                    " :-#'\"\\\n\t\r,[]{}&*!|>%@`?~=<.\u0085\u2028\ufeff\uD800\uDC00x1"
                        .toCharArray())
                .ofMinLength(1)
                .ofMaxLength(8),
            Arbitraries.of(
                "no", "null", "1.0", "12:30", "0x1", "-", "~", ".inf", "2026-01-01", "<<"));
    Arbitrary<String> names =
        Arbitraries.oneOf(
            Arbitraries.of(
                "no", "null", "1.0", "0x1", "y", "true", "1e3", "2026-01-01", "0", "web"),
            Arbitraries.strings().withCharRange('a', 'z').numeric().ofMinLength(1).ofMaxLength(5));
    Arbitrary<String> addresses =
        Arbitraries.of("10.0.0.1", "::1", "2001:db8::7", "1:2:3:4:5:6:7:8");
    Arbitrary<ServiceMetadata> registered =
        Combinators.combine(
                nodes.list().ofMaxSize(2),
                Arbitraries.maps(Arbitraries.oneOf(nodes, Arbitraries.of("k".repeat(512))), nodes)
                    .ofMaxSize(2))
            .as(ServiceMetadata::new);
    Arbitrary<Instance> instances =
        Combinators.combine(nodes, addresses, Arbitraries.integers().between(1, 65_535), registered)
            .as((node, addr, port, labels) -> {
              Instance one = Fixtures.instance(node, addr, port);
              return new Instance(
                  node, one.addr(), port, one.source().with(new InstanceMetadata(labels)));
            });
    Arbitrary<SortedMap<String, List<Instance>>> services =
        Arbitraries.maps(names, instances.list().ofMinSize(1).ofMaxSize(4))
            .ofMaxSize(3)
            .map(TreeMap::new);
    return Arbitraries.maps(names, services)
        .ofMaxSize(3)
        .map(products -> new View(new TreeMap<>(products), List.of()));
  }
}
