package io.github.serfhandler.problem;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Test;

class OutOfMemoryTest {
  @Test
  void findsTheErrorOfAFuture() {
    assertThat(OutOfMemory.isCauseOf(new CompletionException(new OutOfMemoryError()))).isTrue();
  }

  @Test
  void ignoresTheThreadLimitAndTheOutputOfOtherPrograms() {
    assertThat(OutOfMemory.isCauseOf(new OutOfMemoryError("unable to create native thread")))
        .isFalse();
    assertThat(OutOfMemory.isCauseOf(new IllegalStateException("java.lang.OutOfMemoryError")))
        .isFalse();
  }
}
