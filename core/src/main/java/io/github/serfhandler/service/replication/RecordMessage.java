package io.github.serfhandler.service.replication;

import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.Deflate;
import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.zip.Deflater;
import java.util.zip.Inflater;
import java.util.zip.InflaterInputStream;

/** Encodes the payload of {@link DirectMessages}: JSON, compressed by raw deflate. Stateless. */
final class RecordMessage {
  /** Maximum size of a decompressed message: the largest record plus its JSON framing. */
  private static final int MAX_BYTES = NodeRecord.MAX_SIZE + (1 << 16);

  // See RecordExchange for the fields of a message.
  static final String FORMAT = "format";
  static final int CURRENT_FORMAT = 6;
  static final String OTHERS = "others";

  private RecordMessage() {}

  static byte[] write(JsonObject json) {
    return Deflate.compress(ByteBuffer.wrap(json.canonical()), Deflater.BEST_COMPRESSION);
  }

  /**
   * Decompresses the result of {@link #write}, truncating it at {@link #MAX_BYTES} bytes.
   *
   * @throws IllegalArgumentException if the message is not valid deflate data
   */
  static byte[] text(byte[] message) {
    Inflater inflater = new Inflater(/* nowrap= */ true);
    try {
      return new InflaterInputStream(new ByteArrayInputStream(message), inflater)
          .readNBytes(MAX_BYTES);
    } catch (EOFException e) {
      throw new IllegalArgumentException("the message is truncated");
    } catch (IOException e) {
      throw new IllegalArgumentException("cannot decompress the message: " + e.getMessage());
    } finally {
      inflater.end();
    }
  }

  /**
   * Parses a decompressed message.
   *
   * @throws JsonException if the text is not a JSON object
   * @throws IllegalArgumentException if the text was truncated at the size limit
   */
  static JsonObject read(byte[] text) {
    if (text.length == MAX_BYTES) {
      throw new IllegalArgumentException(
          "the message is too large: " + MAX_BYTES + " bytes or more");
    }
    return JsonValue.parse(text).asObject();
  }
}
