/**
 * The cluster's configuration: versions, signatures, messages, and this node's copy on disk.
 * Constructors and parsers throw {@link io.github.serfhandler.config.RejectedException} for invalid
 * values.
 *
 * <p>{@code NextVersion} chooses the number of each new version. Every version passes through
 * {@code LocalReplica}, which checks its signature and the rules. {@code LocalStore} writes the
 * history file and then the visible file, and {@code KeyRecovery} repairs them after a crash. A
 * {@code ChangeSet} of several keys is written in a {@code FileTransaction}, and read through
 * {@code ChangeSetBarrier}.
 */
@NullMarked
package io.github.serfhandler.config;

import org.jspecify.annotations.NullMarked;
