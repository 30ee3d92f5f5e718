/**
 * Polls the local Serf agent and keeps the files of service discovery current. {@link
 * io.github.serfhandler.discovery.MembershipPoller} asks the agent, {@link
 * io.github.serfhandler.discovery.Discovery} turns its members into files.
 */
@NullMarked
package io.github.serfhandler.discovery;

import org.jspecify.annotations.NullMarked;
