/**
 * Runs a program with configuration and services in its environment. {@link
 * io.github.serfhandler.run.Supervisor} does so in the process of the {@code run} command and needs
 * only the files that the daemon maintains. {@link io.github.serfhandler.run.SupervisedPrograms} is
 * the daemon's side, which makes rolling updates wait for such programs. Called by {@code app}.
 */
@NullMarked
package io.github.serfhandler.run;

import org.jspecify.annotations.NullMarked;
