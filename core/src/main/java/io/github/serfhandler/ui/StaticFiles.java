package io.github.serfhandler.ui;

import io.github.serfhandler.http.HttpException;
import io.github.serfhandler.http.ServerRequest;
import io.github.serfhandler.http.ServerResponse;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.zip.CRC32;

/** The files of the web page, each loaded when it is first requested. Thread-safe. */
final class StaticFiles {
  /** The folder of the files in the URL. */
  static final String FOLDER = "/ui/";

  /** The headers of files and data. */
  static final Map<String, String> HEADERS =
      Map.of(
          "Cache-Control", "no-cache",
          "Referrer-Policy", "no-referrer",
          "X-Content-Type-Options", "nosniff");

  private static final Map<String, String> TYPES =
      Map.of(
          "index.html", "text/html; charset=utf-8",
          "dashboard.css", "text/css; charset=utf-8",
          "icon.svg", "image/svg+xml");

  private static final Set<String> SCRIPTS =
      Set.of(
          "config.js",
          "dashboard.js",
          "html.js",
          "local.js",
          "model.js",
          "network.js",
          "nodes.js",
          "problems.js",
          "rollouts.js",
          "services.js",
          "state.js",
          "text.js",
          "preact/preact.umd.js",
          "preact/hooks.umd.js");

  /**
   * Only files of this server are used, no text becomes HTML, and no other page can contain this
   * one.
   */
  private static final String POLICY =
      "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self';"
          + " base-uri 'none'; form-action 'none'; frame-ancestors 'none';"
          + " require-trusted-types-for 'script'; trusted-types 'none'";

  private final Map<String, ServerResponse> responses = new ConcurrentHashMap<>();

  /** Answers a request for a file. */
  CompletionStage<ServerResponse> get(ServerRequest request) {
    String path = request.path().substring(FOLDER.length());
    String name = path.isEmpty() ? "index.html" : path;
    String type = SCRIPTS.contains(name) ? "text/javascript; charset=utf-8" : TYPES.get(name);
    if (type == null) {
      throw new HttpException(404, "there is nothing at this path");
    }
    ServerResponse response = responses.computeIfAbsent(name, unused -> load(name, type));
    Map<String, String> headers = response.headers();
    return request.header("If-None-Match").orElse("").equals(headers.get("ETag"))
        ? new ServerResponse(304, type, headers, new byte[0]).now()
        : response.now();
  }

  /** Returns what changes with any script, so that a page sees that it is old. */
  static String version() {
    StringBuilder tags = new StringBuilder();
    new TreeSet<>(SCRIPTS).forEach(name -> tags.append(load(name, "").headers().get("ETag")));
    return Integer.toHexString(tags.toString().hashCode());
  }

  private static ServerResponse load(String name, String type) {
    try (InputStream file = StaticFiles.class.getResourceAsStream(name)) {
      if (file == null) {
        throw new IOException(name + " is missing in the program");
      }
      byte[] content = file.readAllBytes();
      CRC32 checksum = new CRC32();
      checksum.update(content);
      Map<String, String> headers = new HashMap<>(HEADERS);
      headers.put("ETag", "W/\"" + Long.toHexString(checksum.getValue()) + '"');
      headers.put("Content-Security-Policy", POLICY);
      return new ServerResponse(200, type, headers, content);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
