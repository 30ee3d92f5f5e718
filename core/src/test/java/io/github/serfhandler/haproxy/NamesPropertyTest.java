package io.github.serfhandler.haproxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Fixtures;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.haproxy.HaproxySettings.ServiceSettings;
import io.github.serfhandler.render.ServiceName;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import net.jqwik.api.constraints.IntRange;
import net.jqwik.api.constraints.Size;

/**
 * Checks that no character in a name or tag can change the structure of the HAProxy configuration
 * file.
 */
class NamesPropertyTest {
  @Property
  void createsValidAndUniqueServerNames(
      @ForAll String one,
      @ForAll @IntRange(min = 1, max = 65535) int first,
      @ForAll String other,
      @ForAll @IntRange(min = 1, max = 65535) int second) {
    String name = Backend.serverName(Fixtures.instance(one, "::1", first));
    assertThat(name).matches("[A-Za-z0-9.:_-]{1,206}").contains(":");
    assertThat(name.equals(Backend.serverName(Fixtures.instance(other, "::1", second))))
        .isEqualTo(utf8(one).equals(utf8(other)) && first == second);
  }

  /** Names arrive as UTF-8, which has no unpaired surrogates. */
  private static String utf8(String text) {
    return new String(text.getBytes(StandardCharsets.UTF_8), StandardCharsets.UTF_8);
  }

  /** HAProxy 3.3 and newer reject a file in which a frontend and a backend share a name. */
  @Property
  void writesNoSectionNameTwice(
      @ForAll("services") Set<ServiceName> bound, @ForAll("services") Set<ServiceName> named) {
    List<Bind> binds = new ArrayList<>();
    bound.forEach(service -> binds.add(new Bind(service, "*", 1024 + binds.size())));
    Map<ServiceName, ServiceSettings> services = new HashMap<>();
    named.forEach(name ->
        services.put(
            name, new ServiceSettings(Optional.empty(), Optional.empty(), Optional.empty())));
    HaproxySettings settings = HaproxySettings.builder().binds(binds).services(services).build();
    List<String> sections =
        HaproxySnapshots.render(settings, HaproxySnapshots.of())
            .lines()
            .filter(line -> line.matches("(frontend|backend|listen) .*"))
            .map(line -> line.substring(line.indexOf(' ') + 1))
            .toList();
    assertThat(sections)
        .hasSize(settings.declared().size())
        .doesNotHaveDuplicates()
        .allMatch(name -> name.matches("[A-Za-z0-9._:-]+"));
  }

  @Provide
  Arbitrary<Set<ServiceName>> services() {
    Arbitrary<String> name =
        Arbitraries.of("a", "a_", "a__", "a_b", "a-b", "frontend", "backend", "a_frontend", "A");
    return Combinators.combine(name, name).as(ServiceName::new).set().ofMaxSize(12);
  }

  @Property
  void writesOnlyTheExpectedLines(
      @ForAll @Size(max = 5) Set<String> names, @ForAll String weight, @ForAll String check) {
    List<Member> members = new ArrayList<>();
    for (String name : names) {
      members.add(
          HaproxySnapshots.alive(
              name,
              "10.0.0." + (members.size() + 1),
              "svc=shop/web:80",
              "shop.web.weight=" + weight,
              "shop.web.check=" + check));
    }
    List<String> lines =
        HaproxySnapshots.render(HaproxySettings.builder().build(), HaproxySnapshots.of(members))
            .lines()
            .toList();
    assertThat(lines.stream().filter(line -> !line.isEmpty() && line.charAt(0) != ' '))
        .containsExactlyElementsOf(
            names.isEmpty()
                ? List.of(lines.get(0), "global", "defaults", "global")
                : List.of(lines.get(0), "global", "defaults", "global", "backend shop_web"));
    assertThat(lines.stream().filter(line -> line.startsWith("    server ")))
        .hasSize(names.size())
        .allMatch(line ->
            line.matches(
                "    server [A-Za-z0-9.:_-]+ 10\\.0\\.0\\.[1-5]:80 weight [0-9]{1,3}"
                    + "( check)?"));
  }
}
