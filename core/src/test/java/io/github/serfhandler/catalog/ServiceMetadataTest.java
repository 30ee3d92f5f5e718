package io.github.serfhandler.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.json.JsonValue;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ServiceMetadataTest {
  private static ServiceMetadata read(String content) {
    return ServiceMetadata.of(JsonValue.parse(content.replace('\'', '"')).asObject());
  }

  @Test
  void readsWhatItWrites() {
    ServiceMetadata metadata =
        new ServiceMetadata(List.of("v1", "a=b", "v1"), Map.of("team", "x", "", "ö"));
    assertThat(metadata.tags()).containsExactly("v1", "a=b");
    assertThat(ServiceMetadata.of(metadata.content())).isEqualTo(metadata);
  }

  @Test
  void ignoresWhatOtherMembersShouldNotPublish() {
    assertThat(read("{'tags':['a',1,null,{}],'meta':{'b':'c','d':2}}"))
        .isEqualTo(new ServiceMetadata(List.of("a"), Map.of("b", "c")));
    assertThat(read("{'tags':{},'meta':'x'}").isEmpty()).isTrue();
    assertThat(read("{'tags':['a','" + "b".repeat(33000) + "']}")).isEqualTo(ServiceMetadata.NONE);
  }
}
