package io.github.serfhandler.cluster.reachability;

import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.cluster.reachability.ServiceDependencies.Dependency;
import io.github.serfhandler.config.PublishedConfig;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.haproxy.HaproxyRenderer;
import io.github.serfhandler.haproxy.HaproxySettings;
import io.github.serfhandler.haproxy.HaproxyUpdater;
import io.github.serfhandler.render.EnvRenderer;
import io.github.serfhandler.render.NginxRenderer;
import io.github.serfhandler.render.Renderer;
import io.github.serfhandler.render.ServiceName;
import io.github.serfhandler.template.TemplateRenderer;
import io.github.serfhandler.util.Utf8Buffer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ServiceDependenciesTest {
  private static final ServiceName WEB = new ServiceName("shop", "web");
  private static final Snapshot SNAPSHOT =
      ReachabilityTrackerTest.snapshot(
          member("n1", "10.0.0.1", ALIVE, "svc=shop/web:80,shop/db:5432"));

  @TempDir Path folder;
  private final ServiceDependencies services = new ServiceDependencies();

  private Map<String, Dependency> with(Optional<List<ServiceName>> named, Renderer renderer) {
    services.configure(named, List.of(FileSpec.of(folder.resolve("file"), renderer).build()));
    return services.dependenciesIn(SNAPSHOT.view(), 0);
  }

  @Test
  void aLoadBalancerUsesWhatItNamesOrElseAll() {
    assertThat(with(Optional.empty(), new NginxRenderer().with(Set.of(WEB))))
        .isEqualTo(Map.of("shop/web", new Dependency("nginx", false, false)));
    assertThat(with(Optional.empty(), new HaproxyRenderer(HaproxySettings.builder().build())))
        .containsOnlyKeys("shop/web", "shop/db");
    assertThat(with(Optional.empty(), new NginxRenderer("blog"))).isEmpty();
  }

  @Test
  void aTemplateUsesWhatItAsksForByName() throws IOException {
    Renderer template =
        new TemplateRenderer(
            Files.writeString(folder.resolve("t.peb"), "{{ instances('shop/db') | length }}"),
            PublishedConfig.none());
    template.render(SNAPSHOT, new Utf8Buffer());
    assertThat(with(Optional.empty(), template)).containsOnlyKeys("shop/db");
    assertThat(with(Optional.empty(), new EnvRenderer())).isEmpty();
  }

  @Test
  void whatProgramsAskForIsAGuessForAnHour() {
    assertThat(services.mayHaveDependencies()).isFalse();
    assertThat(services.recordLookup("shop/db")).isTrue();
    assertThat(services.dependenciesIn(SNAPSHOT.view(), 0))
        .isEqualTo(Map.of("shop/db", new Dependency("", false, true)));
    assertThat(services.dependenciesIn(SNAPSHOT.view(), Duration.ofMinutes(61).toNanos()))
        .isEmpty();
  }

  @Test
  void theSettingsDecideIfTheyNameTheServices() {
    assertThat(services.recordLookup("shop/db")).isTrue();
    assertThat(with(Optional.of(List.of(WEB)), new EnvRenderer()))
        .isEqualTo(Map.of("shop/web", new Dependency("", false, false)));
    assertThat(with(Optional.of(List.of()), new NginxRenderer())).isEmpty();
  }

  @Test
  void nginxDoesNotHideTheChecksOfHaproxy() {
    HaproxySettings settings = HaproxySettings.builder().socket(Path.of("/unused.sock")).build();
    FileSpec nginx = FileSpec.of(folder.resolve("a"), new NginxRenderer()).build();
    FileSpec haproxy =
        FileSpec.of(folder.resolve("b"), new HaproxyRenderer(settings))
            .live(new HaproxyUpdater(settings))
            .build();
    for (List<FileSpec> files : List.of(List.of(nginx, haproxy), List.of(haproxy, nginx))) {
      services.configure(Optional.empty(), files);
      assertThat(services.dependenciesIn(SNAPSHOT.view(), 0))
          .containsEntry("shop/web", new Dependency("HAProxy", /* isChecked= */ true, false));
    }
  }
}
