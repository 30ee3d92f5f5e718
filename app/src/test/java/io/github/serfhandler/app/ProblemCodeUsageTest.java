package io.github.serfhandler.app;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;

import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTag;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Kind;
import io.github.serfhandler.problem.Problem.Severity;

/** Checks that the factories without a code are left to the Java extensions of users. */
@AnalyzeClasses(
    packages = "io.github.serfhandler",
    importOptions = ImportOption.DoNotIncludeTests.class)
@ArchTag("slow")
class ProblemCodeUsageTest {
  @ArchTest
  static final ArchRule EACH_PROBLEM_HAS_A_CODE =
      noClasses()
          .that()
          .doNotBelongToAnyOf(Problem.class)
          .should()
          .callMethod(Problem.class, "critical", Kind.class, String.class)
          .orShould()
          .callMethod(Problem.class, "warning", Kind.class, String.class)
          .orShould()
          .callMethod(Problem.class, "of", Severity.class, Kind.class, String.class);
}
