package io.github.serfhandler.app.upgrade;

import static java.util.Objects.requireNonNull;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.TestTemplate;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.TestTemplateInvocationContext;
import org.junit.jupiter.api.extension.TestTemplateInvocationContextProvider;
import org.junit.jupiter.params.ParameterInfo;

/**
 * Replaces {@code @Test} in a class whose parameter is a {@link FrozenRelease}, if the test applies
 * only to some releases. For the other releases, no test is generated.
 */
@Target(ElementType.METHOD)
@Retention(RetentionPolicy.RUNTIME)
@TestTemplate
@ExtendWith(PerRelease.Provider.class)
public @interface PerRelease {
  /** The first release that has the feature. */
  FrozenRelease since() default FrozenRelease.FIRST;

  /** If not empty, the only releases to which the test applies. */
  FrozenRelease[] only() default {};

  /** Generates the test for the release of the enclosing class, if it applies. Immutable. */
  final class Provider implements TestTemplateInvocationContextProvider {
    @Override
    public boolean supportsTestTemplate(ExtensionContext context) {
      return true;
    }

    @Override
    public boolean mayReturnZeroTestTemplateInvocationContexts(ExtensionContext context) {
      return true;
    }

    @Override
    public Stream<TestTemplateInvocationContext> provideTestTemplateInvocationContexts(
        ExtensionContext context) {
      PerRelease test = context.getRequiredTestMethod().getAnnotation(PerRelease.class);
      FrozenRelease release =
          requireNonNull(
              requireNonNull(ParameterInfo.get(context))
                  .getArguments()
                  .get(0, FrozenRelease.class));
      boolean applies =
          release.compareTo(test.since()) >= 0
              && (test.only().length == 0 || List.of(test.only()).contains(release));
      return applies ? Stream.of(new TestTemplateInvocationContext() {}) : Stream.empty();
    }
  }
}
