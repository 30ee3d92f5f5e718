package io.github.serfhandler.app.faults;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * A test that causes one fault in real processes and then checks that no data is lost or incomplete
 * and that all nodes are in sync. It may have a {@link Trial} parameter, which sets the number of
 * repetitions and records the result.
 */
@Target(ElementType.METHOD)
@Retention(RetentionPolicy.RUNTIME)
@Test
@Timeout(value = 10, unit = TimeUnit.MINUTES)
@ExtendWith(Trials.class)
@interface Fault {
  /** The name of the fault in docs/reliability.csv. */
  String value();
}
