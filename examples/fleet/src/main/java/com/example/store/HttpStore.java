package com.example.store;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.source.ConfigSource;
import io.github.serfhandler.source.KeyLayout;
import io.github.serfhandler.source.SourceEntry;
import io.github.serfhandler.source.SourceException;
import io.github.serfhandler.source.SourceFeed;
import io.github.serfhandler.source.SourceListing;
import io.github.serfhandler.source.ValueFormat;
import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.URL;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;

/**
 * Reads a store from an HTTP server that returns all keys and values as one JSON object:
 *
 * <pre>{"/shop/db": {"host": "db1", "port": 3306}, "/shop/web": {"threads": 8}}</pre>
 */
public final class HttpStore implements ConfigSource {
  private static final int MAX_BYTES = 16 * 1024 * 1024;
  private static final int TIMEOUT_MILLIS = 10_000;

  private final URL url;
  private final ValueFormat format;
  private final KeyLayout layout;

  HttpStore(URL url, ValueFormat format, KeyLayout layout) {
    this.url = url;
    this.format = format;
    this.layout = layout;
  }

  @Override
  public String name() {
    return "http://" + url.getHost();
  }

  @Override
  public SourceListing list(SourceFeed feed) throws SourceException, InterruptedException {
    for (Map.Entry<String, JsonValue> each : fetch().entrySet()) {
      JsonValue value = each.getValue();
      String text = value instanceof JsonText ? value.asText() : value.compact();
      byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
      try {
        Key key = layout.key(each.getKey());
        // The store has no revisions: 0.
        feed.found(List.of(SourceEntry.of(key, 0, format, bytes)));
      } catch (RejectedException e) {
        feed.skipped(each.getKey(), e.reason());
      }
    }
    return SourceListing.COMPLETE;
  }

  private Map<String, JsonValue> fetch() throws SourceException {
    try {
      HttpURLConnection connection = (HttpURLConnection) url.openConnection();
      connection.setConnectTimeout(TIMEOUT_MILLIS);
      connection.setReadTimeout(TIMEOUT_MILLIS);
      int status = connection.getResponseCode();
      if (status != HttpURLConnection.HTTP_OK) {
        throw new SourceException(name() + " responded with status " + status + "; see its log");
      }
      try (InputStream body = connection.getInputStream()) {
        byte[] bytes = body.readNBytes(MAX_BYTES + 1);
        if (bytes.length > MAX_BYTES) {
          throw new SourceException(name() + " responded with more than " + MAX_BYTES + " bytes");
        }
        return JsonValue.parse(bytes).asObject().members();
      }
    } catch (IOException | JsonException e) {
      // Only selected messages: others contain the address, which may include a password.
      String why = e instanceof JsonException ? e.getMessage() : e.getClass().getSimpleName();
      throw new SourceException(name() + " cannot be read: " + why + "; check that it is running", e);
    }
  }
}
