package io.github.serfhandler.app;

import io.github.serfhandler.app.cli.StandardStreams;
import io.github.serfhandler.app.commands.Commands;
import io.github.serfhandler.handler.HandlerProvider;
import java.io.OutputStream;
import java.io.PrintStream;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * Runs serf-handler from your own {@code main} method, with your handlers built in:
 *
 * <pre>{@code
 * public static void main(String[] args) {
 *   SerfHandlerProgram.run(args, proxy -> proxy.register("web", new WebHandler()));
 * }
 * }</pre>
 *
 * <p>All commands are available. Stateless; call it once, from the main thread.
 */
public final class SerfHandlerProgram {
  private SerfHandlerProgram() {}

  /**
   * Runs the command given by the arguments, then halts the process with the command's exit status.
   * Other threads are terminated, and no shutdown hook runs.
   *
   * @param args the command-line arguments
   * @param providers register their handlers before those of {@code --handlers}; they are called
   *     again when {@code agent} reloads its settings
   */
  public static void run(String[] args, HandlerProvider... providers) {
    // Other locales may use non-ASCII digits, and Java loads no locale data for this one.
    Locale.setDefault(Locale.Category.FORMAT, Locale.US);
    // The address of a service's host name may change, and by default Java caches it for 30 s.
    System.setProperty("sun.net.inetaddr.ttl", "5");
    Map<String, String> environment = System.getenv();
    PrintStream err =
        answersQuery(args, environment)
            ? new PrintStream(OutputStream.nullOutputStream())
            : StandardStreams.err();
    int status = Commands.cli(List.of(providers), err).run(args);
    // After a signal, System.exit would deadlock with the shutdown hook, which waits for this
    // thread.
    Runtime.getRuntime().halt(status);
  }

  /**
   * Returns whether the Serf agent started this process to handle a query. In that case standard
   * error becomes part of the response ({@code invokeEventScript} in Serf's {@code invoke.go}), so
   * nothing may be written to it.
   */
  private static boolean answersQuery(String[] args, Map<String, String> environment) {
    return args.length > 0
        && args[0].equals("event")
        && "query".equals(environment.get("SERF_EVENT"));
  }
}
