package io.github.serfhandler.template;

import io.github.serfhandler.util.DeepMerge;
import io.pebbletemplates.pebble.error.PebbleException;
import io.pebbletemplates.pebble.extension.Filter;
import io.pebbletemplates.pebble.extension.core.MergeFilter;
import io.pebbletemplates.pebble.template.EvaluationContext;
import io.pebbletemplates.pebble.template.PebbleTemplate;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Pebble's filter {@code merge}, extended with the argument {@code deep}. With it, nested maps are
 * merged recursively, so that an override needs only the fields that differ. Fields keep their
 * order. Stateless.
 */
final class Merge implements Filter {
  private static final String ITEMS = "items";
  private static final String DEEP = "deep";

  @Override
  public List<String> getArgumentNames() {
    return List.of(ITEMS, DEEP);
  }

  @Override
  public @Nullable Object apply(
      @Nullable Object input,
      Map<String, Object> given,
      PebbleTemplate self,
      EvaluationContext context,
      int line) {
    if (!Boolean.TRUE.equals(given.get(DEEP))) {
      return new MergeFilter().apply(input, given, self, context, line);
    }
    if (input instanceof Map<?, ?> base && given.get(ITEMS) instanceof Map<?, ?> over) {
      return DeepMerge.of(base, over);
    }
    throw new PebbleException(
        null,
        "merge with deep=true takes two maps; write default({}) after one that may be missing",
        line,
        self.getName());
  }
}
