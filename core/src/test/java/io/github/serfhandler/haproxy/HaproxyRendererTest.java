package io.github.serfhandler.haproxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.haproxy.HaproxySettings.ServiceSettings;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.render.Renderer;
import io.github.serfhandler.render.ServiceName;
import io.github.serfhandler.util.Utf8Buffer;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HaproxyRendererTest {
  private static final HaproxySettings ALL =
      HaproxySettings.builder()
          .socket(Path.of("/run/haproxy/serf-handler.sock"))
          .slots(2)
          .binds(
              List.of(
                  Bind.parse("shop/web=*:80", Optional.empty()),
                  Bind.parse("blog/site=[2001:DB8:0::1]:81", Optional.empty()),
                  Bind.parse("shop/web=10.0.0.1:82", Optional.empty())))
          .build();

  private static final HaproxySettings ONE =
      HaproxySettings.builder()
          .product("shop")
          .mode(HaproxySettings.Mode.HTTP)
          .balance(Balance.SOURCE)
          .build();

  private static String golden(String name) throws IOException {
    try (InputStream in = HaproxyRendererTest.class.getResourceAsStream(name)) {
      return new String(Objects.requireNonNull(in, name).readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  @Test
  void writesTheGoldenFileOfAllProducts() throws IOException {
    assertThat(new HaproxyRenderer(ALL).fileName()).isEqualTo("haproxy.cfg");
    assertThat(HaproxySnapshots.render(ALL, HaproxySnapshots.mixed()))
        .isEqualTo(golden("haproxy.cfg"));
  }

  @Test
  void writesTheGoldenFileOfOneProduct() throws IOException {
    assertThat(new HaproxyRenderer(ONE).fileName()).isEqualTo("haproxy_shop.cfg");
    assertThat(HaproxySnapshots.render(ONE, HaproxySnapshots.mixed()))
        .isEqualTo(golden("haproxy_shop.cfg"));
  }

  @Test
  void asksForTheHostOfTheApplication() {
    ServiceSettings own =
        new ServiceSettings(Optional.empty(), Optional.empty(), Optional.of("shop.example.com"));
    for (HaproxySettings settings :
        List.of(
            HaproxySettings.builder().host("shop.example.com").build(),
            HaproxySettings.builder()
                .services(Map.of(new ServiceName("shop", "web"), own))
                .build())) {
      assertThat(HaproxySnapshots.render(settings, HaproxySnapshots.mixed()))
          .contains("uri /health ver HTTP/1.1 hdr Host shop.example.com\n");
    }
  }

  @Test
  void readsTheHeadAgainWhenItChanges(@TempDir Path folder) throws IOException {
    Path head = folder.resolve("head");
    HaproxySettings settings = HaproxySettings.builder().head(head).build();
    HaproxyRenderer renderer = new HaproxyRenderer(settings);
    Snapshot snapshot = Snapshot.of(View.EMPTY);
    String message =
        "there is no file " + head + " to use as the head of the HAProxy configuration; create it";
    assertThatThrownBy(renderer::prepare)
        .isInstanceOf(RenderException.class)
        .hasMessageStartingWith(message);
    assertThatThrownBy(() -> renderer.render(snapshot, new Utf8Buffer()))
        .isInstanceOf(RenderException.class)
        .hasMessageStartingWith(message);
    Files.writeString(head, "global\n    user mine");
    renderer.prepare();
    assertThat(render(renderer, snapshot)).contains("    user mine\n");
    Files.writeString(head, "\ufeffglobal\r\n    user other\r\n");
    assertThat(renderer.isStale()).isTrue();
    assertThat(render(renderer, snapshot)).contains("    user other\n");
    assertThat(renderer.isStale()).isFalse();
  }

  @Test
  void isSecretIfTheHeadIsPrivate(@TempDir Path folder) throws IOException {
    Path head = Files.createFile(folder.resolve("head"));
    HaproxyRenderer renderer = new HaproxyRenderer(HaproxySettings.builder().head(head).build());
    Files.setPosixFilePermissions(head, PosixFilePermissions.fromString("rw-r--r--"));
    assertThat(renderer.isSecret()).isFalse();
    Files.setPosixFilePermissions(head, PosixFilePermissions.fromString("rw-r-----"));
    assertThat(renderer.isSecret()).isTrue();
  }

  @Test
  void keepsTheShapeIfOnlyServersChange() {
    String before =
        shape(HaproxySnapshots.of(HaproxySnapshots.alive("a", "10.0.0.1", "svc=shop/web:80")));
    assertThat(
            shape(
                HaproxySnapshots.of(
                    HaproxySnapshots.alive("b", "::1", "svc=shop/web:81", "shop.web.weight=3"))))
        .isEqualTo(before);
    // The service has a frontend, so its backend is kept.
    assertThat(shape(HaproxySnapshots.of())).isEqualTo(before);
  }

  /**
   * The file was written by commit 67d2ff01. Users' own files and dashboards refer to its sections
   * by name.
   */
  @Test
  void keepsAllNamesOfTheFirstFormat(@TempDir Path folder) throws IOException {
    Path file = Files.writeString(folder.resolve("a.cfg"), golden("first-haproxy.cfg"));
    Renderer renderer =
        new HaproxyRenderer(
                HaproxySettings.builder()
                    .binds(List.of(Bind.parse("shop/web=127.0.0.1:8002", Optional.empty())))
                    .build())
            .at(file);
    List<String> names =
        Files.readAllLines(file).stream()
            .filter(line -> line.matches("(frontend|backend) .*"))
            .map(line -> line.substring(line.indexOf(' ')))
            .distinct()
            .toList();
    assertThat(names).hasSize(12);
    assertThat(
            render(renderer, HaproxySnapshots.of())
                .lines()
                .filter(line -> line.matches("(listen|backend) .*"))
                .map(line -> line.substring(line.indexOf(' '))))
        .containsExactlyInAnyOrderElementsOf(names);
  }

  @Test
  void keepsTheBackendOfARemovedService(@TempDir Path folder) throws IOException {
    Path file = folder.resolve("a.cfg");
    Renderer renderer =
        new HaproxyRenderer(HaproxySettings.builder().product("shop").build()).at(file);
    Snapshot all =
        HaproxySnapshots.of(
            HaproxySnapshots.alive("a", "10.0.0.1", "svc=shop/web:80,shop/my_Api:81"));
    Files.writeString(file, "backend shop_users\n"); // This file was not written by serf-handler.
    Files.writeString(file, render(renderer, all));
    assertThat(
            render(renderer, HaproxySnapshots.of())
                .lines()
                .filter(line -> line.startsWith("backend")))
        .containsExactly("backend shop_my__Api", "backend shop_web");
  }

  @Test
  void writesOneServerForEachAddressWithOnePort() {
    assertThat(
            HaproxySnapshots.render(
                    ONE,
                    HaproxySnapshots.of(
                        HaproxySnapshots.alive(
                            "a", "10.0.0.1", "svc=shop/web:10.0.0.2:80,shop/web:[2001:db8::1]:80")))
                .lines()
                .filter(line -> line.startsWith("    server ")))
        .containsExactly(
            "    server a:80 10.0.0.2:80 id 141902 weight 100 check",
            "    server a:80-2001_db8__1 [2001:db8::1]:80 id 218937 weight 100 check");
  }

  private static String render(Renderer renderer, Snapshot snapshot) {
    Utf8Buffer out = new Utf8Buffer();
    renderer.render(snapshot, out);
    return StandardCharsets.UTF_8.decode(out.bytes()).toString();
  }

  @Test
  void changesTheShapeWithServicesAndChecks() {
    String before =
        shape(HaproxySnapshots.of(HaproxySnapshots.alive("a", "10.0.0.1", "svc=shop/web:80")));
    assertThat(
            shape(
                HaproxySnapshots.of(
                    HaproxySnapshots.alive("a", "10.0.0.1", "svc=shop/web:80,shop/db:1"))))
        .isNotEqualTo(before);
    assertThat(
            shape(
                HaproxySnapshots.of(
                    HaproxySnapshots.alive(
                        "a", "10.0.0.1", "svc=shop/web:80", "shop.web.check=/health"))))
        .isNotEqualTo(before);
  }

  @Test
  void checksThePathThatMostServersDefine() {
    // A check path set by only one node would take all other servers out of rotation, because they
    // do not serve that path.
    assertThat(paths("/no/such", "tcp", "tcp")).isEmpty();
    assertThat(paths("/no/such", "/health", "tcp")).isEmpty();
    assertThat(paths("/no/such", "/health")).isEmpty();
    assertThat(paths("/no/such", "/health", "/health")).contains("/health");
    assertThat(paths("tcp", "/health", "off", "/health")).contains("/health");
    assertThat(paths("off", "off", "/health")).contains("/health");
    assertThat(paths("off", "off")).isEmpty();
  }

  private static Optional<String> paths(String... checks) {
    List<Member> members = new ArrayList<>();
    for (String check : checks) {
      int number = members.size() + 1;
      members.add(
          HaproxySnapshots.alive(
              "web" + number, "10.0.0." + number, "svc=shop/web:80", "shop.web.check=" + check));
    }
    return Backend.all(ONE, HaproxySnapshots.of(members), kept -> {}).get(0).path();
  }

  @Test
  void writesAnAddressOnceIfTwoNodesHaveIt() {
    assertThat(
            HaproxySnapshots.render(
                    ONE,
                    HaproxySnapshots.of(
                        HaproxySnapshots.alive("a", "10.0.0.1", "svc=shop/web:80"),
                        HaproxySnapshots.alive("b", "10.0.0.1", "svc=shop/web:80")))
                .lines()
                .filter(line -> line.startsWith("    server ")))
        .containsExactly("    server a:80 10.0.0.1:80 id 141902 weight 100 check");
  }

  @Test
  void disablesTheServerOfAServiceThatIsDown() {
    Member up =
        HaproxySnapshots.alive("b", "10.0.0.2", "svc=shop/web:80", "shop.web.check=/health");
    assertThat(
            servers(
                HaproxySnapshots.alive(
                    "a", "10.0.0.1", "svc=shop/web:80,shop/worker", "down=shop/web,shop/worker"),
                up))
        .containsExactly(
            "    server a:80 10.0.0.1:80 id 141902 weight 0 check disabled",
            "    server b:80 10.0.0.2:80 id 748687 weight 100 check");
    // Another node has a healthy instance with the same address.
    assertThat(
            servers(
                HaproxySnapshots.alive(
                    "a", "10.0.0.1", "svc=shop/web:10.0.0.2:80", "down=shop/web"),
                up))
        .containsExactly("    server a:80 10.0.0.2:80 id 141902 weight 100 check");
  }

  @Test
  void keepsTheShapeWhileServicesAreDown() {
    Member check = HaproxySnapshots.alive("a", "10.0.0.1", "svc=shop/db:1");
    for (String tags : List.of("shop.db.check=off", "shop.db.check=/health")) {
      assertThat(
              shape(
                  HaproxySnapshots.of(
                      check,
                      HaproxySnapshots.alive("b", "::1", "svc=shop/db:1", tags, "down=shop/db"))))
          .isEqualTo(
              shape(
                  HaproxySnapshots.of(
                      check, HaproxySnapshots.alive("b", "::1", "svc=shop/db:1", tags))));
    }
    // The shape also stays the same if the only instance is down.
    assertThat(
            shape(
                HaproxySnapshots.of(
                    HaproxySnapshots.alive("a", "10.0.0.1", "svc=shop/db:1", "down=shop/db"))))
        .isEqualTo(shape(HaproxySnapshots.of(check)));
  }

  private static List<String> servers(Member... members) {
    return HaproxySnapshots.render(ONE, HaproxySnapshots.of(members))
        .lines()
        .filter(line -> line.startsWith("    server "))
        .toList();
  }

  private static String shape(io.github.serfhandler.catalog.Snapshot snapshot) {
    return HaproxySnapshots.render(ALL, snapshot)
        .lines()
        .filter(line -> line.startsWith("    setenv "))
        .findFirst()
        .orElseThrow();
  }
}
