package io.github.serfhandler.network.ui;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.http.ServerResponse;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.network.api.ResponseWriter;
import io.github.serfhandler.util.Utf8Buffer;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * The dashboard's data at one point in time, divided into sections. Thread-safe.
 *
 * <p>With thousands of nodes, a section has megabytes of JSON. It is serialized only when a page
 * requests it, and pages that request the same sections share one response.
 */
final class Overview {
  private static final int MAX_CACHED_RESPONSES = 2;

  /**
   * A section of the dashboard's data. Two sections are equal if their contents are. Immutable.
   *
   * @param content the data from which the JSON is produced
   * @param writer appends the JSON
   */
  record Section(Object content, Consumer<Utf8Buffer> writer) {
    static Section of(JsonValue json) {
      return new Section(json, json::writeTo);
    }

    /** Returns a section with a list. */
    static <T> Section of(List<T> items, Function<T, JsonValue> json) {
      return new Section(
          items, out -> ResponseWriter.list(out, items, item -> json.apply(item).writeTo(out)));
    }

    @Override
    public boolean equals(Object other) {
      return other instanceof Section section && content.equals(section.content);
    }

    @Override
    public int hashCode() {
      return content.hashCode();
    }
  }

  private final Map<String, Section> sections;

  /** A cache of the latest responses, keyed by the names of their sections. */
  @GuardedBy("this")
  private final Map<Set<String>, ServerResponse> answers = new LinkedHashMap<>();

  Overview(Map<String, Section> sections) {
    this.sections = Map.copyOf(sections);
  }

  Map<String, Section> sections() {
    return sections;
  }

  /** Returns a response with the given index and the named sections. */
  synchronized ServerResponse answer(long index, Set<String> names) {
    ServerResponse known = answers.get(names);
    if (known != null) {
      return known;
    }
    Utf8Buffer out = new Utf8Buffer().ascii("{\"index\":").ascii(Long.toString(index));
    for (String name : names) {
      out.ascii(",\"").ascii(name).ascii("\":");
      Objects.requireNonNull(sections.get(name)).writer().accept(out);
    }
    ServerResponse answer =
        new ServerResponse(
            200, "application/json", StaticFiles.HEADERS, out.ascii('}').toByteArray());
    if (answers.size() >= MAX_CACHED_RESPONSES) {
      answers.remove(answers.keySet().iterator().next());
    }
    answers.put(names, answer);
    return answer;
  }
}
