package io.github.serfhandler.handler;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.metadata.NodeMetadata;
import io.github.serfhandler.config.publish.ConfigMessage;
import io.github.serfhandler.json.JsonObject;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ScriptFilterTest {
  /**
   * The columns are the filter, the event name, whether the script gets the user event, and whether
   * it gets the query.
   */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "*|deploy|true|true",
        "*|config_updated|true|true",
        "user|config_deleted|true|false",
        "*|config_announced|false|false",
        "user,query|config_status|false|false",
        "user|config_digest|false|false",
        "user:config_updated|config_updated|true|false",
        "*,query:config_status|config_status|false|true",
        "*|config_reload|true|true",
      })
  void getsMessagesBetweenNodesOnlyByName(String filter, String name, boolean user, boolean query) {
    ScriptHandler script = new ScriptHandler(ScriptSpec.parse(filter + "=true"));
    assertThat(script.wants(new UserEvent(1, name, Payload.EMPTY, false))).isEqualTo(user);
    assertThat(script.wants(new QueryEvent(1, 1, 1, name, Payload.EMPTY))).isEqualTo(query);
  }

  /** Instance metadata changes with every instance and is not application configuration. */
  @Test
  void metadataOfInstancesMatchOnlyTheNameOfTheEvent() {
    Key key = NodeMetadata.key("shop", "web1", "web");
    Payload payload =
        Payload.of(ConfigMessage.of(Update.of(key, 1, JsonObject.EMPTY), true, false));
    UserEvent event = new UserEvent(1, "config_updated", payload, false);
    assertThat(new ScriptHandler(ScriptSpec.parse("*=x")).wants(event)).isFalse();
    assertThat(new ScriptHandler(ScriptSpec.parse("user:config_updated=x")).wants(event)).isTrue();
  }
}
