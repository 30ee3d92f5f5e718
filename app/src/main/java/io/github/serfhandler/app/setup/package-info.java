/** Configures this machine as a cluster member: its files in {@code /etc} and its systemd units. */
@NullMarked
package io.github.serfhandler.app.setup;

import org.jspecify.annotations.NullMarked;
