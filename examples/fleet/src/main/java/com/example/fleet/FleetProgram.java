package com.example.fleet;

import io.github.serfhandler.app.SerfHandlerProgram;

/** serf-handler with the cluster's handlers built in, as an alternative to {@code --handlers}. */
public final class FleetProgram {
  private FleetProgram() {}

  /**
   * Takes the same arguments as {@code serf-handler}, for example {@code agent} or {@code event}.
   */
  public static void main(String[] args) {
    SerfHandlerProgram.run(args, new FleetHandlers());
  }
}
