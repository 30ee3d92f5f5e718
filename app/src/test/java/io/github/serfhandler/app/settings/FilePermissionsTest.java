package io.github.serfhandler.app.settings;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.github.serfhandler.testkit.Installed;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FilePermissionsTest {
  /** Gives the user 1000 rights in an access control list, as setfacl does (acl(5)). */
  private static final String SET_ACCESS_LIST =
      """
      import os, struct, sys
      entries = [(1, 6, -1), (2, int(sys.argv[2]), 1000), (4, 4, -1), (16, int(sys.argv[2]), -1), (32, 4, -1)]
      acl = struct.pack('<I', 2) + b''.join(struct.pack('<HHi', *entry) for entry in entries)
      os.setxattr(sys.argv[1], 'system.posix_acl_access', acl)
      """;

  @TempDir private Path folder;
  private Path file;

  @BeforeEach
  void create() throws IOException {
    assumeTrue(FilePermissions.isRoot(), "only root's group has no other member for certain");
    file = Files.createFile(folder.resolve("serf-handler.yml"));
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-rw-r--"));
  }

  private void setAccessList(int rights) throws IOException, InterruptedException {
    Installed.assume("python3");
    Process python =
        new ProcessBuilder("python3", "-c", SET_ACCESS_LIST, file.toString(), "" + rights)
            .inheritIO()
            .start();
    assumeTrue(python.waitFor() == 0, "this file system has no access control lists");
  }

  @Test
  void trustsTheOwnGroup() {
    assertThat(FilePermissions.otherWriter(file)).isEmpty();
  }

  @Test
  void noticesAnotherUserInAnAccessList() throws Exception {
    setAccessList(6);
    assertThat(FilePermissions.otherWriter(file))
        .contains(file + " is writable by other users, who can change it");
  }

  @Test
  void acceptsAnAccessListForReading() throws Exception {
    setAccessList(4);
    assertThat(FilePermissions.otherWriter(file)).isEmpty();
  }
}
