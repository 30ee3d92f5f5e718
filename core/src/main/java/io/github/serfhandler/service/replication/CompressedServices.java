package io.github.serfhandler.service.replication;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.util.Deflate;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.zip.Deflater;

/** The services of a {@link NodeRecord}, compressed in memory. Immutable. */
final class CompressedServices {

  private final byte[] compressed;
  private final int length;

  CompressedServices(SortedMap<String, String> services) {
    ByteArrayOutputStream plain = new ByteArrayOutputStream();
    services.forEach((endpoint, service) -> {
      write(endpoint, plain);
      write(service, plain);
    });
    this.length = plain.size();
    this.compressed = Deflate.compress(ByteBuffer.wrap(plain.toByteArray()), Deflater.BEST_SPEED);
  }

  private static void write(String text, ByteArrayOutputStream out) {
    byte[] bytes = text.getBytes(UTF_8);
    out.writeBytes(ByteBuffer.allocate(Integer.BYTES).putInt(bytes.length).array());
    out.writeBytes(bytes);
  }

  /** Returns the services that were passed to the constructor. */
  SortedMap<String, String> expand() {
    ByteBuffer plain = Deflate.expand(ByteBuffer.wrap(compressed), new byte[length]);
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
