package io.github.serfhandler.haproxy;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.render.ServiceName;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The services that have a backend in the generated file. They are kept in memory, so that a
 * failover can empty the backend of a service that has vanished without reading the file.
 * Thread-safe.
 */
final class WrittenBackends {
  private final HaproxySettings settings;
  private volatile Set<ServiceName> names = Set.of();

  WrittenBackends(HaproxySettings settings) {
    this.settings = settings;
  }

  /** Reads the file again. May wait for the disk. */
  void read() {
    settings.file().ifPresent(file -> names = Backend.written(file).names());
  }

  /** Adds the missing services, each without instances. Does not block. */
  void addTo(Map<ServiceName, List<Instance>> services) {
    names.stream().filter(settings::has).forEach(name -> services.putIfAbsent(name, List.of()));
  }
}
