/**
 * Runs a program with configuration and services in its environment. {@link
 * io.github.serfhandler.config.supervisor.Supervisor} does so in the process of the {@code run}
 * command and needs only the files that the daemon maintains. {@link
 * io.github.serfhandler.config.supervisor.SupervisedPrograms} is the daemon's side, which makes
 * rolling updates wait for such programs. Called by {@code app}.
 */
@NullMarked
package io.github.serfhandler.config.supervisor;

import org.jspecify.annotations.NullMarked;
