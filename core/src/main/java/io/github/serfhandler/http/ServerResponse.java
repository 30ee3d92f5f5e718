package io.github.serfhandler.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.zip.GZIPOutputStream;
import org.jspecify.annotations.Nullable;

/** A response of an {@link HttpServer}. Immutable, provided that its body is not modified. */
public final class ServerResponse {
  private final int status;
  private final String contentType;
  private final Map<String, String> headers;
  private final byte[] body;
  private volatile byte @Nullable [] compressed;

  /**
   * Creates a response.
   *
   * @param headers in addition to {@code Content-Type} and {@code Content-Length}
   * @param body not copied
   */
  public ServerResponse(int status, String contentType, Map<String, String> headers, byte[] body) {
    this.status = status;
    this.contentType = contentType;
    this.headers = Map.copyOf(headers);
    this.body = body;
  }

  /** Returns a response with status 200. */
  public static ServerResponse of(String contentType, byte[] body) {
    return new ServerResponse(200, contentType, Map.of(), body);
  }

  /** Returns a response that is a line of plain text. */
  public static ServerResponse text(int status, String line) {
    byte[] body = (line + "\n").getBytes(UTF_8);
    return new ServerResponse(status, "text/plain; charset=utf-8", Map.of(), body);
  }

  /** Returns a copy with its headers replaced. */
  ServerResponse with(Map<String, String> others) {
    return new ServerResponse(status, contentType, others, body);
  }

  /** Returns this response as an already completed result of a {@link RequestHandler}. */
  public CompletionStage<ServerResponse> now() {
    return CompletableFuture.completedFuture(this);
  }

  public int status() {
    return status;
  }

  public String contentType() {
    return contentType;
  }

  public Map<String, String> headers() {
    return headers;
  }

  /** Returns the body, which must not be changed. */
  public byte[] body() {
    return body;
  }

  /** Returns the gzip-compressed body, which is cached and must not be modified. */
  byte[] compressed() {
    byte[] known = compressed;
    if (known == null) {
      ByteArrayOutputStream bytes = new ByteArrayOutputStream();
      try (GZIPOutputStream gzip = new GZIPOutputStream(bytes)) {
        gzip.write(body);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
      known = bytes.toByteArray();
      compressed = known;
    }
    return known;
  }

  /** Returns the status and the length of the body. */
  @Override
  public String toString() {
    return status + " with " + body.length + " bytes";
  }
}
