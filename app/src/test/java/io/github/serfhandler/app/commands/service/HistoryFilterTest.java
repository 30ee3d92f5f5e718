package io.github.serfhandler.app.commands.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.history.Change;
import io.github.serfhandler.history.Change.Kind;
import io.github.serfhandler.history.ChangeRecorder;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HistoryFilterTest {
  private static final List<Change> CHANGES =
      List.of(
          new Change(
              1, 1, Kind.HEALTH, "a", "shop/web", "web-1", "a: shop/web:80 (web-1) left rotation"),
          new Change(
              2, 2, Kind.HEALTH, "b", "shop/web", "shop/web:81", "b: shop/web:81 left rotation"),
          new Change(3, 3, Kind.FAILED, "b", "", "", "b failed"),
          Change.of(4, Kind.CONFIG, "blog/db", "blog/db was added"),
          new Change(5, 5, Kind.FILE, "", "a.cfg", ChangeRecorder.RELOAD_FAILED, ""),
          new Change(6, 6, Kind.FILE, "", "a.cfg", "was reloaded", ""));

  @ParameterizedTest
  @CsvSource({
    "'', '', 123456",
    "shop/web, '', 125",
    "shop/web, b, 235",
    "shop/web:80, '', 15",
    "web, '', 1245",
    "shop, '', 1245",
    "web-1, '', 145",
    "b, '', 2345",
    "eb, '', 45"
  })
  void selectsTheNamedChangesAndTheirPossibleCauses(String name, String node, String times) {
    assertThat(
            CHANGES.stream()
                .filter(new HistoryFilter(name, node))
                .map(one -> "" + one.time())
                .collect(Collectors.joining()))
        .isEqualTo(times);
  }

  @ParameterizedTest
  @CsvSource({"shop/web, true", "shop/key, true", "shop, true", "blog/web, false"})
  void selectsTheChangeSetsOfAProduct(String name, boolean isSelected) {
    HistoryFilter filter = new HistoryFilter(name, "");
    assertThat(filter.test(new Change(1, 1, Kind.CONFIG, "", "shop", "3fa9c2d1", "")))
        .isEqualTo(isSelected);
    assertThat(filter.hasMatched()).isEqualTo(isSelected);
  }

  @ParameterizedTest
  @CsvSource({"shop/web, true", "web, true", "shop/db, false"})
  void selectsTheProblemsOfAService(String name, boolean isSelected) {
    for (Kind kind : List.of(Kind.PROBLEM, Kind.SOLVED)) {
      Change change = new Change(1, 1, kind, "", "shop/web", "instance_outlier", "");
      assertThat(new HistoryFilter(name, "").test(change)).isEqualTo(isSelected);
    }
  }
}
