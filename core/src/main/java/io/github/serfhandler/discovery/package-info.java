/**
 * Keeps the service discovery files up to date. {@link
 * io.github.serfhandler.discovery.MembershipPoller} polls the local Serf agent, and {@link
 * io.github.serfhandler.discovery.Discovery} renders the files from its member list.
 *
 * <p>From tags and service records, {@code SnapshotPipeline} builds an immutable {@code Snapshot},
 * and passes it to each {@code SnapshotListener}. {@code Verdict.of} alone decides which instances
 * get traffic, from facts that {@code Rotation} gathers from {@code MassLossGuard}, {@code
 * Reachability} and {@code ZonePreference}. Afterwards, {@code DiscoveryFiles} writes the plain
 * files, which need no template or command. {@code ManagedFiles} handles the other files.
 */
@NullMarked
package io.github.serfhandler.discovery;

import org.jspecify.annotations.NullMarked;
