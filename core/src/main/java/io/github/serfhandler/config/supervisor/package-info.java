/**
 * Runs a program with configuration and services as its environment. {@link
 * io.github.serfhandler.config.supervisor.Supervisor} does so in the process of {@code run}, and
 * needs only the files that the agent keeps; {@link
 * io.github.serfhandler.config.supervisor.SupervisedPrograms} is the agent's side, so that rollouts
 * wait for such programs. Called by {@code app}.
 */
@NullMarked
package io.github.serfhandler.config.supervisor;

import org.jspecify.annotations.NullMarked;
