/**
 * Records the changes that this node sees, for the command history, the dashboard and the log.
 *
 * <p>{@code ChangeRecorder} and {@code MembershipRecorder} pass differences in snapshots, problems
 * and known nodes to {@code History}.
 */
@NullMarked
package io.github.serfhandler.history;

import org.jspecify.annotations.NullMarked;
