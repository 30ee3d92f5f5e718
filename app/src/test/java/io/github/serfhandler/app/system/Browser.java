package io.github.serfhandler.app.system;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.testkit.FreePort;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;

/**
 * A headless Chromium, controlled through the WebDriver protocol. Confined to the test's thread.
 *
 * <p>Close it before the {@link Programs} that it was started with.
 */
final class Browser implements AutoCloseable {
  private final HttpClient client = HttpClient.newHttpClient();
  private final String driver;
  private final String session;

  private Browser(int port) {
    driver = "http://127.0.0.1:" + port;
    Waiting.until("chromedriver", () -> assertThat(send("GET", "/status", null)).isNotNull());
    List<String> arguments =
        new ArrayList<>(List.of("--headless=new", "--disable-gpu", "--disable-dev-shm-usage"));
    // One process for all pages, and none for the browser's own window.
    arguments.addAll(
        List.of(
            "--renderer-process-limit=1",
            "--disable-site-isolation-trials",
            "--disable-extensions",
            "--in-process-gpu",
            "--disable-features=BackForwardCache,SpareRendererForSitePerProcess,"
                + "ProactivelySwapBrowsingInstance,WebUIOmniboxPopup,WebUIOmniboxAimPopup,"
                + "PreloadTopChromeWebUI"));
    // These names stand for other sites, including one that points its name at this machine.
    arguments.addAll(List.of("--host-resolver-rules=MAP *.example 127.0.0.1", "--no-proxy-server"));
    if ("root".equals(System.getProperty("user.name"))) {
      arguments.add("--no-sandbox"); // Chromium refuses to start otherwise.
    }
    JsonObject options =
        JsonObject.builder()
            .put("goog:chromeOptions", object("args", JsonArray.ofTexts(arguments)))
            .put("goog:loggingPrefs", object("browser", JsonValue.of("ALL")))
            .build();
    JsonValue created =
        send("POST", "/session", object("capabilities", object("alwaysMatch", options)));
    session = "/session/" + created.required("sessionId").asText();
  }

  /** Starts the browser; its temporary files are in a folder of the test. */
  static Browser start(Programs programs, Path folder) {
    int port = FreePort.find();
    programs.shell(
        child -> {
          child.directory(folder.toFile());
          child.environment().put("TMPDIR", folder.toString());
        },
        "exec chromedriver --port=" + port);
    return new Browser(port);
  }

  private static JsonObject object(String name, JsonValue value) {
    return JsonObject.builder().put(name, value).build();
  }

  private JsonValue send(String method, String path, JsonObject body) {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(driver + path))
            .method(
                method,
                body == null ? BodyPublishers.noBody() : BodyPublishers.ofString(body.compact()))
            .build();
    try {
      HttpResponse<byte[]> response = client.send(request, BodyHandlers.ofByteArray());
      String text = new String(response.body(), UTF_8);
      assertThat(response.statusCode()).as(text).isEqualTo(200);
      return JsonValue.parse(text).required("value");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException(e);
    }
  }

  /** Opens a page and waits until it is loaded. */
  void open(String url) {
    JsonValue unused = send("POST", session + "/url", object("url", JsonValue.of(url)));
  }

  /** Returns the result of a JavaScript expression as text. */
  String eval(String expression) {
    JsonObject script =
        JsonObject.builder()
            .put("script", "return String(" + expression + ")")
            .put("args", JsonArray.EMPTY)
            .build();
    return send("POST", session + "/execute/sync", script).asText();
  }

  /** Returns the visible text of the page, with one blank between words. */
  String text() {
    return eval("document.body.innerText.replace(/\\s+/g, ' ')");
  }

  /** Waits until the page shows all these texts. */
  void awaitText(String... texts) {
    Waiting.until("the texts on the page", () -> assertThat(text()).contains(texts));
  }

  /** Types into the first element that a CSS selector finds. */
  void type(String selector, String text) {
    JsonObject query =
        JsonObject.builder().put("using", "css selector").put("value", selector).build();
    String id =
        send("POST", session + "/element", query)
            .asObject()
            .members()
            .values()
            .iterator()
            .next()
            .asText();
    JsonValue unused =
        send("POST", session + "/element/" + id + "/value", object("text", JsonValue.of(text)));
  }

  /** Presses a key, given as its WebDriver code, in the element that has the focus. */
  void press(String key) {
    type(":focus", key);
  }

  /** Sets the size of the screen and the preferred colour scheme, {@code light} or {@code dark}. */
  void emulate(int width, int height, String scheme) {
    command(
        "Emulation.setDeviceMetricsOverride",
        JsonObject.builder()
            .put("width", width)
            .put("height", height)
            .put("deviceScaleFactor", 1)
            .put("mobile", width < 600)
            .build());
    JsonObject feature =
        JsonObject.builder().put("name", "prefers-color-scheme").put("value", scheme).build();
    command("Emulation.setEmulatedMedia", object("features", JsonArray.of(feature)));
  }

  private void command(String name, JsonObject parameters) {
    JsonValue unused =
        send(
            "POST",
            session + "/goog/cdp/execute",
            JsonObject.builder().put("cmd", name).put("params", parameters).build());
  }

  /** Returns what the browser has logged since the last call, such as errors of scripts. */
  List<String> log() {
    List<String> lines = new ArrayList<>();
    for (JsonValue line :
        send("POST", session + "/se/log", object("type", JsonValue.of("browser"))).asArray()) {
      lines.add(line.required("message").asText());
    }
    return lines;
  }

  /** Returns a screenshot of the page as PNG. */
  byte[] screenshot() {
    return Base64.getDecoder().decode(send("GET", session + "/screenshot", null).asText());
  }

  /** Quits the browser, which removes its files. */
  @Override
  public void close() {
    JsonValue unused = send("DELETE", session, null);
  }
}
