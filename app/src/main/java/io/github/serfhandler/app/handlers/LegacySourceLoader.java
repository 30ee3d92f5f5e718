package io.github.serfhandler.app.handlers;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.URL;
import java.util.HashSet;
import java.util.Set;

/**
 * Loads configuration sources compiled against the first release, in which {@code SourceListing}
 * was an interface. In classes that call it as an interface, its name is replaced by that of {@code
 * EarlierListing}.
 */
final class LegacySourceLoader extends JarClasses {
  private static final String LISTING = "io/github/serfhandler/source/SourceListing";
  private static final String INTERFACE = "io/github/serfhandler/source/EarlierListing";

  LegacySourceLoader(URL[] jars, ClassLoader parent) {
    super(jars, parent, /* copies= */ true);
  }

  /** Replaces the name in the constant pool (section 4.4 of the JVM specification). */
  @Override
  byte[] adapt(byte[] found) throws IOException {
    DataInputStream in = new DataInputStream(new ByteArrayInputStream(found));
    ByteArrayOutputStream adapted = new ByteArrayOutputStream();
    DataOutputStream out = new DataOutputStream(adapted);
    out.writeLong(in.readLong());
    int count = in.readUnsignedShort();
    out.writeShort(count);
    String[] texts = new String[count];
    int[] names = new int[count];
    Set<Integer> interfaces = new HashSet<>();
    for (int i = 1; i < count; i++) {
      int tag = in.readUnsignedByte();
      out.writeByte(tag);
      switch (tag) {
        case 1 -> { // Utf8
          texts[i] = in.readUTF();
          out.writeUTF(texts[i].replace(LISTING, INTERFACE));
        }
        case 7 -> { // Class
          names[i] = in.readUnsignedShort();
          out.writeShort(names[i]);
        }
        case 11 -> { // InterfaceMethodref
          int type = in.readUnsignedShort();
          interfaces.add(type);
          out.writeShort(type);
          out.write(in.readNBytes(2));
        }
        case 5, 6 -> { // Long and Double use two entries.
          out.write(in.readNBytes(8));
          i++;
        }
        case 8, 16, 19, 20 -> out.write(in.readNBytes(2));
        case 15 -> out.write(in.readNBytes(3));
        default -> out.write(in.readNBytes(4));
      }
    }
    in.transferTo(out);
    boolean isEarlier = interfaces.stream().anyMatch(type -> LISTING.equals(texts[names[type]]));
    return isEarlier ? adapted.toByteArray() : found;
  }
}
