package io.github.serfhandler.service.check;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.service.definition.RegistrationBody;
import io.github.serfhandler.service.definition.ServiceJson;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HttpCheckTest {
  /** Some servers keep the connection open although the request asks them to close it. */
  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      value = {
        "GET;  HTTP/1.1 200 OK|Content-Length: 2||ok; PASSING; 200 OK",
        "GET;  HTTP/1.1 204 No Content||; PASSING; 204 No Content",
        "HEAD; HTTP/1.1 200 OK|Content-Length: 99||; PASSING; 200 OK",
        "GET;  HTTP/1.1 200 OK|Transfer-Encoding: chunked||2|ok|0||; PASSING; 200 OK",
        "GET;  HTTP/1.1 503 No|Transfer-Encoding: Chunked||3|{'a|B,x|': 1, 2, 3}|0||;"
            + " CRITICAL; 503 No: {'a': 1, 2, 3}",
        "GET;  HTTP/1.1 100 Continue||HTTP/1.1 200 OK|Content-Length: 0||; PASSING; 200 OK",
        "GET;  HTTP/1.1 103 Early Hints|Link: a||HTTP/1.1 500 No|Content-Length: 0||;"
            + " CRITICAL; 500 No"
      })
  void findsTheEndOfAResponse(String method, String text, HealthStatus status, String reason) {
    HttpCheck check =
        new HttpCheck(URI.create("http://a/"), new CheckOptions.Request(method, Map.of(), ""), 0);
    String answer = text.replace("|", "\r\n");
    assertThat(check.isComplete(answer)).isTrue();
    assertThat(check.isComplete(answer.substring(0, answer.length() - 1))).isFalse();
    assertThat(HttpCheck.status(answer)).isEqualTo(status);
    assertThat(HttpCheck.reason(answer)).isEqualTo(reason);
  }

  @Test
  void aPageForBrowsersIsNoReason() {
    String head = "HTTP/1.0 404 Not Found\r\n\r\n";
    assertThat(HttpCheck.reason(head + "\n<!DOCTYPE HTML>\n<html>")).isEqualTo("404 Not Found");
    assertThat(HttpCheck.reason(head + "no /health")).isEqualTo("404 Not Found: no /health");
    String received = new String("Störung".getBytes(UTF_8), ISO_8859_1);
    assertThat(HttpCheck.reason(head + received)).isEqualTo("404 Not Found: Störung");
  }

  @Test
  void acceptsUrlsAsOtherClientsDo() {
    CheckSpec spec = spec("{\"HTTP\": \"http://a/ü?q={a|b} \\\"c\\\"\", \"Interval\": \"1s\"}");
    HttpCheck check = check(spec);
    assertThat(new String(check.request(), ISO_8859_1))
        .startsWith("GET /%C3%BC?q=%7Ba%7Cb%7D%20%22c%22 HTTP/1.1\r\n");
    assertThat(check.redirect("HTTP/1.1 302 Found\r\nLocation: /x?m=log in\r\n\r\n"))
        .hasValueSatisfying(next -> assertThat(next.uri()).hasToString("http://a/x?m=log%20in"));
    assertThat(CheckSecrets.hide(spec, "no ?q=%7Ba%7Cb%7D%20%22c%22")).isEqualTo("no ?***");
    assertThat(HttpCheck.parse("http://[10.0.0.1]:9998/h")).hasToString("http://10.0.0.1:9998/h");
    assertThat(HostPort.parse("[10.0.0.1]:9998")).isEqualTo(HostPort.parse("10.0.0.1:9998"));
    assertThatThrownBy(() -> HttpCheck.parse("http://a/ ")).hasMessageContaining("is not a URL");
    assertThatThrownBy(() -> HttpCheck.parse("http://a/\n")).hasMessageContaining("is not a URL");
  }

  /**
   * Go programs interpret a URL without a host in this way, so Consul definitions may use that
   * form.
   */
  @Test
  void aPortAloneIsOneOfThisMachine() {
    HttpCheck check = new HttpCheck(HttpCheck.parse("http://:81/a"), CheckOptions.Request.GET, 0);
    assertThat(HttpCheck.endpoint(check.uri()))
        .isEqualTo(InetSocketAddress.createUnresolved("localhost", 81));
    assertThat(new String(check.request(), ISO_8859_1)).contains("\r\nHost: localhost:81\r\n");
  }

  /**
   * The health page of an application that is not ready may redirect to a page that always
   * succeeds.
   */
  @Test
  void followsNoRedirectIfTheRegistrationForbidsIt() {
    String check = "{\"HTTP\": \"http://a/\", \"Interval\": \"1s\"%s}";
    String answer = "HTTP/1.1 302 Found\r\nLocation: /login\r\n\r\n";
    assertThat(check(spec(check.formatted(""))).redirect(answer)).isPresent();
    CheckSpec without = spec(check.formatted(", \"DisableRedirects\": true"));
    assertThat(check(without).redirect(answer)).isEmpty();
    assertThat(HttpCheck.status(answer)).isEqualTo(HealthStatus.CRITICAL);
    assertThat(
            spec(ServiceJson.check(without, /* hasSecrets= */ true).compact()).options().request())
        .as("after a restart")
        .isEqualTo(without.options().request());
  }

  private static HttpCheck check(CheckSpec spec) {
    return HttpCheck.of(spec.target().get(0), spec.options());
  }

  private static CheckSpec spec(String json) {
    return RegistrationBody.of(json.getBytes(UTF_8)).check("a", "b");
  }
}
