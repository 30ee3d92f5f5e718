package io.github.serfhandler.config;

import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.advice.SuspectText;
import java.util.List;
import java.util.Map;

/**
 * Rejects configuration that is syntactically valid but still has to be processed by a tool: values
 * encrypted with SOPS or Ansible Vault, Git LFS pointers, and Git merge conflicts. All user-written
 * configuration goes through this check, however it arrives. Stateless.
 *
 * <p>Text that applications decrypt themselves, such as a PGP message, is accepted.
 */
public final class UnprocessedContent {
  private UnprocessedContent() {}

  /**
   * Returns the value unchanged if it contains nothing unprocessed.
   *
   * @throws RejectedException otherwise; the reason names the JSON field, the tool and its command
   */
  public static <T extends JsonValue> T reject(T value) {
    reject(value, new StringBuilder());
    return value;
  }

  /** All values share one path, because copying a long name for each would take quadratic time. */
  private static void reject(JsonValue value, StringBuilder path) {
    int length = path.length();
    if (value instanceof JsonText text) {
      SuspectText.unprocessed(text.text())
          .ifPresent(found -> {
            throw new RejectedException((path.isEmpty() ? "the string" : path) + " has " + found);
          });
    } else if (value instanceof JsonArray array) {
      List<JsonValue> elements = array.elements();
      for (int i = 0; i < elements.size(); i++) {
        reject(elements.get(i), path.append('/').append(i));
        path.setLength(length);
      }
    } else if (value instanceof JsonObject object) {
      if (object.member("kind").filter(new JsonText("SealedSecret")::equals).isPresent()) {
        throw new RejectedException(
            "the content is a SealedSecret, which only its Kubernetes controller can decrypt; publish the decrypted values");
      }
      for (Map.Entry<String, JsonValue> member : object.members().entrySet()) {
        reject(member.getValue(), path.append('/').append(member.getKey()));
        path.setLength(length);
      }
    }
  }
}
