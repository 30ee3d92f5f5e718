package io.github.serfhandler.testkit;

import java.util.Collections;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.MethodOrdererContext;

/**
 * Shuffles the methods of each test class if another {@link TestSeed} is chosen. That finds a
 * method which depends on what another one has left in a shared fixture. With the default seed, the
 * methods keep JUnit's constant order. Stateless.
 */
public final class SeededMethodOrder implements MethodOrderer {
  @Override
  public void orderMethods(MethodOrdererContext context) {
    if (!TestSeed.isDefault()) {
      Collections.shuffle(context.getMethodDescriptors(), new java.util.Random(TestSeed.get()));
    }
  }
}
