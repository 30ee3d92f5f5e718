package io.github.serfhandler.util;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Identifies the current boot of this machine. Stateless. */
public final class BootId {
  private BootId() {}

  /** Returns the Linux boot ID, or an empty string if it is unavailable. */
  public static String current() {
    try {
      return Files.readString(Path.of("/proc/sys/kernel/random/boot_id")).strip();
    } catch (IOException e) {
      return "";
    }
  }
}
