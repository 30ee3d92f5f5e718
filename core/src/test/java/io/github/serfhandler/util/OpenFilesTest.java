package io.github.serfhandler.util;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class OpenFilesTest {
  /** The API may use half of the file descriptors, and DNS a tenth. */
  @ParameterizedTest
  @CsvSource({"2147483647, 2500, 100", "1024, 512, 100", "256, 128, 25", "128, 48, 12", "64, 1, 1"})
  void leavesFilesForChecksAndProgramsWhateverClientsDo(int max, int api, int dns) {
    assertThat(OpenFiles.connections(2500, 2, max)).isEqualTo(api);
    assertThat(OpenFiles.connections(100, 10, max)).isEqualTo(dns);
  }
}
