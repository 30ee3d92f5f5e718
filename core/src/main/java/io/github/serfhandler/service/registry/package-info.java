/**
 * The registry of this node's services: who registered them, whether they are healthy or drained,
 * and what the node announces about them.
 *
 * <p>{@code LocalServices} holds the services from the settings, the HTTP API and {@code
 * ContainerWatcher}. {@code ServiceMonitor} runs their checks, {@code Announcer} combines the
 * results with drains, {@code RecordBuilder} builds the service record, and {@code RegistryWriter}
 * saves changes afterwards. {@code MetadataPublisher} serves nodes that cannot read the record.
 */
@NullMarked
package io.github.serfhandler.service.registry;

import org.jspecify.annotations.NullMarked;
