/** JMH benchmarks of hot paths, in a warm JVM with the daemon's flags. */
@NullMarked
package io.github.serfhandler.benchmarks.micro;

import org.jspecify.annotations.NullMarked;
