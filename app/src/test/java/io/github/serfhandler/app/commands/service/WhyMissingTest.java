package io.github.serfhandler.app.commands.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import java.util.List;
import org.junit.jupiter.api.Test;

class WhyMissingTest {
  private static WhyInstance why(String name) {
    return WhyMissing.withContainers(
        WhyInstance.unannounced(name, "no node announces it", ""),
        name,
        List.of(
            Problem.warning(ProblemCode.CONTAINER_UNREACHABLE, "not published")
                .fix("publish it")
                .naming("blog_Admin_1")
                .on(List.of("h1")),
            Problem.warning(ProblemCode.NODE_FAILED, "node failed").naming("log")));
  }

  @Test
  void explainsARejectedContainerByItsNameOrItsService() {
    assertThat(why("blog_Admin_1").answer()).endsWith("out of rotation: h1: not published");
    assertThat(why("admin-blog").remedy()).isEqualTo("publish it");
  }

  @Test
  void onlyMentionsOtherContainers() {
    assertThat(why("log").steps())
        .map(WhyInstance.Step::finding)
        .containsExactly("no node announces it", "possibly related: h1: not published");
  }
}
