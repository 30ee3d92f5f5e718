/**
 * Replicates service records. Each node lists its services in one record that only it writes, and
 * sends the record to other nodes in direct messages to their Serf agents.
 */
@NullMarked
package io.github.serfhandler.service.replication;

import org.jspecify.annotations.NullMarked;
