package io.github.serfhandler.service.tags;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.testkit.FakeAgent;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests tag changes while another process holds the lock that applies to a user without a
 * configuration directory.
 */
class LocalTagsTest {
  private static final String TMP = "java.io.tmpdir";

  private final String before = System.getProperty(TMP);
  private final List<String> warnings = new ArrayList<>();
  @TempDir private Path temp;
  private Path file;

  @BeforeEach
  void makeLock() throws IOException {
    System.setProperty(TMP, temp.toString());
    String user = Files.getOwner(Path.of("/proc/self")).getName();
    file = Files.createFile(temp.resolve("serf-handler-" + user + ".lock"));
  }

  @AfterEach
  void restore() {
    System.setProperty(TMP, before);
  }

  private void add() throws Exception {
    try (FakeAgent agent = FakeAgent.start();
        SerfClient client =
            SerfClient.open(SerfClientOptions.builder().address(agent.address()).build());
        FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE);
        FileLock held = channel.lock()) {
      assertThat(held.isValid()).isTrue();
      LocalTags.Change change =
          LocalTags.change(client, null, tags -> tags.add("shop/web:80"), warnings::add);
      assertThat(change.after().all()).containsEntry("svc", "shop/web:80");
    }
  }

  @Test
  @Tag("slow")
  void waitsOnlySomeSecondsForAnotherCommandOfTheUser() throws Exception {
    add();
    assertThat(warnings).singleElement().asString().contains("another process has locked " + file);
  }

  @Test
  void doesNotWaitForAFileOfAnotherUser() throws Exception {
    assumeTrue((int) Files.getAttribute(Path.of("/proc/self"), "unix:uid") == 0, "needs root");
    Files.setAttribute(file, "unix:uid", 65534);
    add();
    assertThat(warnings).isEmpty();
  }
}
