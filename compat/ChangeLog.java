import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;

import io.github.serfhandler.handler.ConfigChange;
import io.github.serfhandler.handler.ConfigHandler;
import io.github.serfhandler.handler.HandlerProvider;
import io.github.serfhandler.handler.SerfHandlerProxy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * A handler for make-data, which appends each version that it receives to {@code changes.txt}. It
 * fails for the key {@code retried} until the file {@code may-change} exists. Stateless.
 */
public final class ChangeLog extends ConfigHandler implements HandlerProvider {
  @Override
  public void register(SerfHandlerProxy proxy) {
    proxy.register(SerfHandlerProxy.DEFAULT, this);
  }

  @Override
  protected void configChanged(ConfigChange change) throws IOException {
    if (change.key().equals("retried") && !Files.exists(Path.of("may-change"))) {
      throw new IOException("may-change does not exist");
    }
    String line = change.key() + " " + change.version() + "\n";
    Files.writeString(Path.of("changes.txt"), line, CREATE, APPEND);
  }
}
