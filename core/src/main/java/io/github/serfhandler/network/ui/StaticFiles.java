package io.github.serfhandler.network.ui;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.http.HttpException;
import io.github.serfhandler.http.ServerRequest;
import io.github.serfhandler.http.ServerResponse;
import io.github.serfhandler.util.Sha256;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Base64;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.CRC32;

/**
 * The files of the web page and the manual, each loaded when it is first requested. Thread-safe.
 */
final class StaticFiles {
  /** The URL path prefix of the files. */
  static final String FOLDER = "/ui/";

  /** The response headers for both files and data. */
  static final Map<String, String> HEADERS =
      Map.of(
          "Cache-Control", "no-cache",
          "Referrer-Policy", "no-referrer",
          "X-Content-Type-Options", "nosniff");

  private static final Map<String, String> TYPES =
      Map.of(
          "html", "text/html; charset=utf-8",
          "css", "text/css; charset=utf-8",
          "js", "text/javascript; charset=utf-8",
          "svg", "image/svg+xml",
          "png", "image/png");

  private static final Set<String> OTHER_FILES =
      Set.of("index.html", "start.html", "manual.html", "manual.js", "dashboard.css", "icon.svg");

  /** Matches the files that the build copies from {@code docs/}, and no path outside them. */
  private static final Pattern MANUAL = Pattern.compile("manual/([\\w-]+/)?[\\w-]+\\.[a-z.]+");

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
   * The Content Security Policy. It allows only resources from this server, prevents strings from
   * being interpreted as HTML, and forbids framing.
   */
  private static final String POLICY =
      "default-src 'none'; script-src 'self'%s; style-src 'self'; img-src 'self'; connect-src 'self';"
          + " base-uri 'none'; form-action 'none'; frame-ancestors 'none';"
          + " require-trusted-types-for 'script'; trusted-types 'none'";

  /** Matches a page's inline script, which runs before the page knows the location of its files. */
  private static final Pattern INLINE_SCRIPT = Pattern.compile("<script>(.*)</script>");

  private final Map<String, ServerResponse> responses = new ConcurrentHashMap<>();

  /** Handles a request for a file. */
  CompletionStage<ServerResponse> get(ServerRequest request) {
    String path = request.path().substring(FOLDER.length());
    return file(request, path.isEmpty() ? "index.html" : path);
  }

  /**
   * Redirects from a path above {@link #FOLDER} to the dashboard. A browser gets a page that
   * redirects on the client, because only the browser knows the original path behind a proxy and
   * whether it ends with a slash.
   */
  CompletionStage<ServerResponse> redirect(ServerRequest request, String page) {
    return request.header("Accept").orElse("").startsWith("text/html,application/xhtml+xml")
        ? file(request, page)
        : new ServerResponse(302, "text/plain", Map.of("Location", "ui/"), new byte[0]).now();
  }

  private CompletionStage<ServerResponse> file(ServerRequest request, String name) {
    String type =
        TYPES.getOrDefault(name.substring(name.lastIndexOf('.') + 1), "text/plain; charset=utf-8");
    ServerResponse response;
    if (SCRIPTS.contains(name) || OTHER_FILES.contains(name)) {
      response = responses.computeIfAbsent(name, unused -> load(name, type));
    } else if (MANUAL.matcher(name).matches() && StaticFiles.class.getResource(name) != null) {
      response = load(name, type); // The manual is read too rarely to be kept in memory.
    } else {
      throw new HttpException(404, "there is nothing at this path");
    }
    Map<String, String> headers = response.headers();
    return request.header("If-None-Match").orElse("").equals(headers.get("ETag"))
        ? new ServerResponse(304, type, headers, new byte[0]).now()
        : response.now();
  }

  /** Returns a hash of all scripts, by which an open page detects that it is outdated. */
  static String version() {
    StringBuilder tags = new StringBuilder();
    new TreeSet<>(SCRIPTS).forEach(name -> tags.append(load(name, "").headers().get("ETag")));
    return Integer.toHexString(tags.toString().hashCode());
  }

  private static ServerResponse load(String name, String type) {
    try (InputStream file = StaticFiles.class.getResourceAsStream(name)) {
      if (file == null) {
        throw new IOException(name + " is missing from the JAR file");
      }
      byte[] content = file.readAllBytes();
      CRC32 checksum = new CRC32();
      checksum.update(content);
      Map<String, String> headers = new HashMap<>(HEADERS);
      headers.put("ETag", "W/\"" + Long.toHexString(checksum.getValue()) + '"');
      headers.put(
          "Content-Security-Policy",
          POLICY.formatted(name.endsWith(".html") ? inlineScript(content) : ""));
      return new ServerResponse(200, type, headers, content);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Returns the Content Security Policy source that allows exactly the page's inline script; empty
   * if there is none.
   */
  private static String inlineScript(byte[] page) {
    Matcher script = INLINE_SCRIPT.matcher(new String(page, UTF_8));
    if (!script.find()) {
      return "";
    }
    byte[] hash = Sha256.of(script.group(1).getBytes(UTF_8));
    return " 'sha256-" + Base64.getEncoder().encodeToString(hash) + "'";
  }
}
