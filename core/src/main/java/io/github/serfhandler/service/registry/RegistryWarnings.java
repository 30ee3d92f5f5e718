package io.github.serfhandler.service.registry;

import io.github.serfhandler.problem.Problem;
import java.net.InetAddress;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The conditions in {@link LocalServices} that {@link ServiceMonitor} warns about. Immutable.
 *
 * @param undescribed the services whose tags and metadata are withheld; see {@link
 *     LocalServices#signs}
 * @param unsavedReports why the states of TTL checks would not survive a restart; empty if they
 *     would
 * @param withIgnoredChecks see {@link Registrations#withIgnoredChecks}
 * @param unresolved the services that are not announced because their host names do not resolve
 * @param unstableChecks see {@link StateReport#unstableChecks}
 */
record RegistryWarnings(
    List<String> undescribed,
    String unsavedReports,
    List<String> withIgnoredChecks,
    List<String> unresolved,
    List<Problem> unstableChecks) {
  static RegistryWarnings of(StateReport report, @Nullable InetAddress node) {
    Registrations registrations = report.registrations();
    return new RegistryWarnings(
        registrations.effective().stream()
            .filter(one -> !registrations.mayDescribe(one) && !one.metadata(node).isEmpty())
            .map(Registration::name)
            .distinct()
            .sorted()
            .toList(),
        registrations.reports.problem(),
        registrations.withIgnoredChecks(),
        registrations.all().stream()
            .filter(Registration::isUnresolved)
            .map(one -> one.name() + " at " + one.service.details().address())
            .toList(),
        report.unstableChecks());
  }
}
