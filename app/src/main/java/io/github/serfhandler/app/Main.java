package io.github.serfhandler.app;

/** The entry point of the {@code serf-handler} program; see {@link SerfHandlerProgram}. */
public final class Main {
  private Main() {}

  public static void main(String[] args) {
    SerfHandlerProgram.run(args);
  }
}
