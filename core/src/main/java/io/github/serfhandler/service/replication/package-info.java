/**
 * Replicates service records. Each node lists its services in one record that only it writes, and
 * sends the record to other nodes in direct messages to their Serf agents.
 *
 * <p>{@code LocalRecord} stores this node's record, and passes it to listeners that never call the
 * registry. {@code RecordExchange} sends it, {@code RecordSaver} saves the records, and {@code
 * SelfTester} tests the direct messages.
 */
@NullMarked
package io.github.serfhandler.service.replication;

import org.jspecify.annotations.NullMarked;
