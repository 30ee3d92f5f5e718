package io.github.serfhandler.service.replication;

import static org.assertj.core.api.Assertions.assertThat;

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
}
