package io.github.serfhandler.app.faults;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** Marks a {@link Fault} that {@code ./faults} runs, and that CI skips to save time. */
@Target(ElementType.METHOD)
@Retention(RetentionPolicy.RUNTIME)
@EnabledIfSystemProperty(
    named = "faults",
    matches = "full",
    disabledReason = "left out of the short form to save time; ./faults CLASS runs them")
@interface FullRunOnly {}
