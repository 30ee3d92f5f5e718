package io.github.serfhandler.service.registry;

import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.service.definition.LocalService;
import java.util.List;

/** Reads {@code registrations.json} for the tests of other packages. Stateless. */
public final class SavedRegistrations {
  private SavedRegistrations() {}

  /** Returns the services in the content of the file. */
  public static List<LocalService> parse(String content) {
    return JsonValue.parse(content).asArray().elements().stream()
        .map(entry -> RegistrationFile.read(entry.asObject()).service())
        .toList();
  }
}
