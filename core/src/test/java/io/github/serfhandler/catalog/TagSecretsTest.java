package io.github.serfhandler.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class TagSecretsTest {
  @ParameterizedTest
  @ValueSource(
      strings = {
        "traefik.http.middlewares.a.basicauth.users=hunter2",
        "Traefik.http.middlewares.a.digestAuth.users[0]=hunter2",
        "traefik.http.middlewares.a.headers.customrequestheaders.Authorization=hunter2",
        "traefik.http.middlewares.a.forwardauth.tls.key=hunter2",
        "traefik.http.middlewares.a.forwardauth.address=https://hunter2@auth.test/",
        "traefik.http.middlewares.a.plugin.bouncer.lapiKey=hunter2",
        "traefik.http.services.a.loadbalancer.healthcheck.headers.X-Token=hunter2",
        "traefik.http.routers.a.rule=Host(`a.test`) && Header(`X-Key`, `hunter2`)",
        "traefik.http.routers.a.rule=Query(`key=hunter2`)"
      })
  void masksOnlyTheCredential(String tag) {
    assertThat(TagSecrets.masked(List.of(tag))).containsExactly(tag.replace("hunter2", "***"));
  }

  @Test
  void masksAPasswordHashThatHasBecomeATagOfItsOwn() {
    assertThat(TagSecrets.masked("bob:$apr1$x$hunter2")).isEqualTo("bob:***");
  }

  @ParameterizedTest
  @ValueSource(strings = {"traefik.enable=true", "traefik.http.routers.users.rule=Host(`a`)", "v1"})
  void keepsOtherTags(String tag) {
    assertThat(TagSecrets.masked(List.of(tag))).containsExactly(tag);
  }
}
