package io.github.serfhandler.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;

/** Sends requests to a Unix socket. Immutable. */
public record SocketClient(Path path) {
  /** Sends a request and returns the whole response as a string. */
  public String send(String method, String uri, String body) throws IOException {
    return send(method, uri, body, "Host: localhost");
  }

  /** Sends a request with the given {@code Host} header line and returns the whole response. */
  String send(String method, String uri, String body, String host) throws IOException {
    byte[] bytes = body.getBytes(UTF_8);
    String head =
        "%s %s HTTP/1.1\r\n%s\r\nConnection: close\r\nContent-Length: %d\r\n\r\n"
            .formatted(method, uri, host, bytes.length);
    try (SocketChannel socket = SocketChannel.open(UnixDomainSocketAddress.of(path))) {
      socket.write(ByteBuffer.wrap((head + body).getBytes(UTF_8)));
      return new String(Channels.newInputStream(socket).readAllBytes(), UTF_8);
    }
  }
}
