/**
 * Tests that cause faults in real processes and check the result. {@code ./faults} runs them in
 * full, and CI runs those that are not tagged {@code long} in a short form. docs/reliability.csv
 * has a row for each fault.
 *
 * <p>Every harness whose machines run as {@code Host}s creates them with {@code HostCluster}.
 */
@NullMarked
package io.github.serfhandler.app.faults;

import org.jspecify.annotations.NullMarked;
