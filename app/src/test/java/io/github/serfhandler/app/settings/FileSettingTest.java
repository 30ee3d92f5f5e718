package io.github.serfhandler.app.settings;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.managed.ManagedFiles;
import io.github.serfhandler.util.Utf8Buffer;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests several entries of {@code files.render} together. */
class FileSettingTest {
  @TempDir Path temp;

  private List<FileSpec> files(String... entries) throws IOException {
    StringBuilder yaml = new StringBuilder("files:\n  defaults: off\n  render:\n");
    for (String entry : entries) {
      yaml.append("    - {format: haproxy, ").append(entry).append("}\n");
    }
    return files(Files.writeString(temp.resolve("conf.yml"), yaml));
  }

  private static List<FileSpec> files(Path file) {
    return FileSetting.specs(
        SettingsLoader.load(Map.of("SERF_HANDLER_CONFIG", file.toString()), Map.of()));
  }

  /**
   * In a reload command, {@code {}} is replaced with the file, as in a check command. The
   * exceptions are find and xargs, for which it has its own meaning.
   */
  @Test
  void passesTheFileToTheReloadCommand() throws IOException {
    List<FileSpec> files =
        files(
            "path: /a.cfg, reload: [load, '{}']",
            "path: /b.cfg, reload: [sh, -c, 'load {} | log']",
            "path: /c.cfg, reload: [find, /x, -exec, touch, '{}', ;]");
    assertThat(files.stream().map(file -> file.reload().orElseThrow().argv()).toList())
        .containsExactly(
            List.of("load", "/a.cfg"),
            List.of("sh", "-c", "load /b.cfg | log"),
            List.of("find", "/x", "-exec", "touch", "{}", ";"));
  }

  /**
   * A process that has named its block because another block was in the file finds it again after a
   * restart.
   */
  @Test
  void findsTheBlockOfItsDirectory() throws IOException {
    Path hosts =
        Files.writeString(temp.resolve("hosts"), "# BEGIN serf-handler " + temp + "/two\n");
    for (String name : List.of("one", "two")) {
      Path conf =
          Files.writeString(
              temp.resolve(name + ".yml"),
              "conf_dir: %s/%s\nfiles: {defaults: off, render: [hosts=%s]}\n"
                  .formatted(temp, name, hosts));
      assertThat(files(conf).get(0).block()).contains(name.equals("two") ? temp + "/two" : "");
    }
  }

  /** Returns the sections of each file, for a product with the services web, mysql and api. */
  private static List<List<String>> sections(List<FileSpec> files) throws IOException {
    SortedMap<String, List<Instance>> services = new TreeMap<>();
    for (String service : List.of("web", "mysql", "api")) {
      services.put(
          service,
          List.of(
              new Instance(
                  "n",
                  InetAddress.getByName("10.0.0.1"),
                  80,
                  new ServiceRegistration("shop", service, 80))));
    }
    SortedMap<String, SortedMap<String, List<Instance>>> products = new TreeMap<>();
    products.put("shop", services);
    Snapshot snapshot = Snapshot.of(new View(products, List.of()));
    List<List<String>> sections = new ArrayList<>();
    for (FileSpec file : files) {
      Utf8Buffer out = new Utf8Buffer();
      file.renderer().render(snapshot, out);
      sections.add(
          StandardCharsets.UTF_8
              .decode(out.bytes())
              .toString()
              .lines()
              .filter(line -> line.matches("(backend|listen) .*"))
              .map(line -> line.substring(line.indexOf(' ') + 1))
              .toList());
    }
    return sections;
  }

  @Test
  void writesEachServiceToOneFileOfAHaproxy() throws IOException {
    assertThat(
            sections(
                files(
                    "path: a, product: shop, bind: ['web=*:80']",
                    "path: b, bind: ['shop/mysql=*:3306']")))
        .containsExactly(List.of("shop_api", "shop_web"), List.of("shop_mysql"));
  }

  @Test
  void writesAllServicesForEachHaproxy() throws IOException {
    assertThat(
            sections(
                files(
                    "path: a, bind: ['shop/web=*:80'], reload: [a]",
                    "path: b, bind: ['shop/mysql=*:3306'], reload: [b]")))
        .allSatisfy(
            sections -> assertThat(sections).containsExactly("shop_api", "shop_mysql", "shop_web"));
  }

  @Test
  void hidesPublishedConfigurationFromOtherUsersAndTheLog() throws Exception {
    Path conf = temp.resolve("conf");
    Path key = Files.createDirectories(conf.resolve("shop")).resolve("db.json");
    Files.writeString(key, "{\"_version\": 1, \"password\": \"hunter2\"}");
    Files.writeString(temp.resolve("part"), "{{ config ('shop', 'db').password }}");
    Files.writeString(temp.resolve("includes"), "{% include 'part' %}");
    Files.writeString(
        temp.resolve("later"), "{% if self == '' %}{{ config('a', 'b') }}{% endif %}");
    Path open = Files.writeString(temp.resolve("public"), "{{ self }}");
    Files.writeString(
        temp.resolve("conf.yml"),
        """
        conf_dir: %1$s/conf
        files:
          defaults: off
          render:
            - template=%1$s/includes:%1$s/1
            - template=%1$s/later:%1$s/2
            - {config: shop/db, format: env, path: %1$s/3}
            - {format: template, template: %1$s/includes, path: %1$s/4, mode: "0640"}
            - template=%1$s/public:%1$s/5
            - format: template
              template: %1$s/includes
              path: %1$s/6
              check: [sh, -c, "cat $0; false", "{}"]
        """
            .formatted(temp));
    Snapshot snapshot = new Snapshot("n", Catalog.EMPTY, View.EMPTY, Map.of());
    FileStore store = new FileStore(Clock.systemUTC(), notice -> {});
    ManagedFiles.Result result =
        ManagedFiles.updateOnce(files(temp.resolve("conf.yml")), store, conf, snapshot);
    assertThat(result.failures())
        .singleElement()
        .asString()
        .contains("the check command rejected " + temp.resolve("6"))
        .doesNotContain("hunter2");
    assertThat(result.updated())
        .extracting(file -> PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
        .containsExactly(
            "rw-------",
            "rw-------",
            "rw-------",
            "rw-r-----",
            PosixFilePermissions.toString(Files.getPosixFilePermissions(open)));
  }

  @Test
  void rejectsBindsOfOneHaproxyThatOverlap() throws IOException {
    String one = "path: /x/a, bind: ['shop/web=*:80', 'shop/web=[::]:80']";
    String other = "path: /x/b, product: shop, services: {api: {bind: '10.0.0.1:80'}}";
    assertThat(files(one, other)).as("perhaps two in containers").hasSize(2);
    assertThatThrownBy(() -> files(one + ", reload: [a]", other + ", reload: [a]"))
        .isInstanceOf(SettingsException.class)
        .hasMessageContaining(
            "the binds shop/web=*:80 (haproxy=/x/a) and shop/api=10.0.0.1:80 (haproxy=/x/b)"
                + " overlap; use another address or port for one of them");
  }
}
