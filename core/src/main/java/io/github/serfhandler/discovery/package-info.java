/**
 * Keeps the service discovery files up to date. {@link
 * io.github.serfhandler.discovery.MembershipPoller} polls the local Serf agent, and {@link
 * io.github.serfhandler.discovery.Discovery} renders the files from its member list.
 */
@NullMarked
package io.github.serfhandler.discovery;

import org.jspecify.annotations.NullMarked;
