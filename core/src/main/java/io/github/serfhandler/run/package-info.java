/**
 * Runs a program with configuration and services as its environment. {@link
 * io.github.serfhandler.run.Supervisor} does so in the process of {@code run}, and needs only the
 * files that the agent keeps; {@link io.github.serfhandler.run.SupervisedPrograms} is the agent's
 * side, so that rollouts wait for such programs. Called by {@code app}.
 */
@NullMarked
package io.github.serfhandler.run;

import org.jspecify.annotations.NullMarked;
