package io.github.serfhandler.service.replication;

import static io.github.serfhandler.catalog.Fixtures.member;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.MemberStatus;
import java.util.List;
import org.junit.jupiter.api.Test;

class RecordAgeTest {
  @Test
  void returnsToAnEarlierRecordOnlyIfItsOwnerSendsItAfterTheGracePeriod() {
    RecordAge age = new RecordAge("old");
    assertThat(age.advance("new", "old", /* isFromOwner= */ true, 0)).isTrue();

    long end = RecordAge.GRACE_NANOS;
    assertThat(age.advance("old", "old", /* isFromOwner= */ true, end))
        .as("a late response")
        .isFalse();
    assertThat(age.advance("old", "old", /* isFromOwner= */ false, end + 1)).isFalse();
    assertThat(age.advance("old", "old", /* isFromOwner= */ true, end + 1)).isTrue();
  }

  @Test
  void aRecordOutlastsARestartOfSerfButNotAnAnnouncedReboot() {
    String record = Node.RECORD + "=hash";

    assertThat(sourceAfterLossOf(record)).isEqualTo(RecordAge.Source.RECORD_FIRST);
    assertThat(sourceAfterLossOf(record, "serf_handler=shutdown")).isEqualTo(RecordAge.Source.TAGS);
  }

  private static RecordAge.Source sourceAfterLossOf(String... tags) {
    RecordAge age = new RecordAge("hash");
    assertThat(age.judge(node(tags), 0).source()).isEqualTo(RecordAge.Source.TAGS_FIRST);
    return age.judge(node(), 1).source();
  }

  private static Node node(String... tags) {
    return Catalog.of(List.of(member("web1", "10.0.0.1", MemberStatus.ALIVE, tags))).nodes().get(0);
  }
}
