package io.github.serfhandler.config;

import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.advice.SuspectText;
import java.util.List;
import java.util.Map;

/**
 * Configuration that a tool must process first, and that is valid all the same: values that SOPS or
 * Ansible Vault has encrypted, pointers of Git LFS, and conflicts in git. All that people write
 * passes this, whichever way it comes in. Stateless.
 *
 * <p>Texts that applications decrypt themselves pass, such as a PGP message.
 */
public final class UnprocessedContent {
  private UnprocessedContent() {}

  /**
   * Returns a value in which there is none of it.
   *
   * @throws RejectedException if there is; the reason names the member, the tool and its command
   */
  public static <T extends JsonValue> T reject(T value) {
    reject(value, "");
    return value;
  }

  private static void reject(JsonValue value, String place) {
    if (value instanceof JsonText text) {
      SuspectText.unprocessed(text.text())
          .ifPresent(
              found -> {
                throw new RejectedException(
                    (place.isEmpty() ? "the text" : place) + " has " + found);
              });
    } else if (value instanceof JsonArray array) {
      List<JsonValue> elements = array.elements();
      for (int i = 0; i < elements.size(); i++) {
        reject(elements.get(i), place + "/" + i);
      }
    } else if (value instanceof JsonObject object) {
      if (object.member("kind").filter(new JsonText("SealedSecret")::equals).isPresent()) {
        throw new RejectedException(
            "a SealedSecret, which only its controller in Kubernetes decrypts; write the values");
      }
      for (Map.Entry<String, JsonValue> member : object.members().entrySet()) {
        reject(member.getValue(), place + "/" + member.getKey());
      }
    }
  }
}
