package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.testkit.FreePort;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Runs nginx and HAProxy as reverse proxies for the dashboard, configured as in the manual, each
 * with a password.
 */
final class DashboardProxies {
  private static final Path PAGE = Path.of("../docs/how-to/dashboard.md");

  private static final String NGINX =
      """
      daemon off;
      master_process off;
      pid nginx.pid;
      error_log stderr;
      events {}
      http {
        access_log off;
        client_body_temp_path body;
        proxy_temp_path proxy;
        fastcgi_temp_path fastcgi;
        uwsgi_temp_path uwsgi;
        scgi_temp_path scgi;
        server {
          listen 127.0.0.1:%d;
          absolute_redirect off; # Keeps the password in the address.
          auth_basic tools;
          auth_basic_user_file users;
          %s
        }
      }
      """;

  private static final String HAPROXY =
      """
      global
          maxconn 50
      userlist users
          user ann insecure-password secret
      defaults
          mode http
          retries 0
          timeout connect 50s
          timeout client 50s
          timeout server 50s
      %s
      """;

  private DashboardProxies() {}

  /** Starts both proxies and returns their dashboard URLs, without the trailing slash. */
  static List<String> start(Programs programs, Path folder, int apiPort) throws IOException {
    int nginx = FreePort.find();
    int haproxy = FreePort.find();
    Files.writeString(folder.resolve("users"), "ann:{PLAIN}secret\n");
    Files.writeString(
        folder.resolve("nginx.conf"), NGINX.formatted(nginx, snippet("nginx", apiPort)));
    String bind = "bind 127.0.0.1:%d\n    http-request auth unless { http_auth(users) }";
    Files.writeString(
        folder.resolve("haproxy.cfg"),
        HAPROXY.formatted(
            snippet("haproxy", apiPort).replaceFirst("bind .*", bind.formatted(haproxy))));
    return List.of(
        start(programs, folder, "nginx -e stderr -p . -c nginx.conf", nginx),
        start(programs, folder, "haproxy -db -f haproxy.cfg", haproxy));
  }

  private static String start(Programs programs, Path folder, String command, int port) {
    PackagedProgram proxy = programs.shell(folder, "PATH=$PATH:/usr/sbin; exec " + command);
    Waiting.until(
        command,
        () ->
            assertThatCode(() -> new Socket(InetAddress.getLoopbackAddress(), port).close())
                .as(proxy.err())
                .doesNotThrowAnyException());
    return "http://ann:secret@127.0.0.1:" + port + "/cluster";
  }

  private static String snippet(String language, int apiPort) throws IOException {
    Matcher code =
        Pattern.compile("```" + language + "\n([^`]+)```").matcher(Files.readString(PAGE));
    assertThat(code.find()).as(language).isTrue();
    return code.group(1).replace(":8500", ":" + apiPort);
  }
}
