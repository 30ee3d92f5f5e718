package io.github.serfhandler.service.replication;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.zip.DataFormatException;
import java.util.zip.Deflater;
import java.util.zip.Inflater;

/** The services of a {@link NodeRecord}, compressed in memory. Immutable. */
final class CompressedServices {
  private static final int CHUNK_BYTES = 4096;

  private final byte[] compressed;
  private final int length;

  CompressedServices(SortedMap<String, String> services) {
    ByteArrayOutputStream plain = new ByteArrayOutputStream();
    services.forEach(
        (endpoint, service) -> {
          write(endpoint, plain);
          write(service, plain);
        });
    this.length = plain.size();
    Deflater deflater = new Deflater(Deflater.BEST_SPEED);
    try {
      deflater.setInput(plain.toByteArray());
      deflater.finish();
      ByteArrayOutputStream out = new ByteArrayOutputStream();
      byte[] chunk = new byte[CHUNK_BYTES];
      while (!deflater.finished()) {
        out.write(chunk, 0, deflater.deflate(chunk));
      }
      this.compressed = out.toByteArray();
    } finally {
      deflater.end();
    }
  }

  private static void write(String text, ByteArrayOutputStream out) {
    byte[] bytes = text.getBytes(UTF_8);
    out.writeBytes(ByteBuffer.allocate(Integer.BYTES).putInt(bytes.length).array());
    out.writeBytes(bytes);
  }

  /** Returns the services that were passed to the constructor. */
  SortedMap<String, String> expand() {
    ByteBuffer plain = ByteBuffer.allocate(length);
    Inflater inflater = new Inflater();
    try {
      inflater.setInput(compressed);
      plain.limit(inflater.inflate(plain.array()));
    } catch (DataFormatException e) {
      throw new IllegalStateException("cannot decompress a service record in memory", e);
    } finally {
      inflater.end();
    }
    SortedMap<String, String> services = new TreeMap<>();
    while (plain.hasRemaining()) {
      String endpoint = read(plain);
      services.put(endpoint, read(plain));
    }
    return Collections.unmodifiableSortedMap(services);
  }

  private static String read(ByteBuffer in) {
    byte[] bytes = new byte[in.getInt()];
    in.get(bytes);
    return new String(bytes, UTF_8);
  }
}
