/**
 * The commands that show the cluster: {@code status}, {@code nodes}, {@code services} and {@code
 * members}.
 */
@NullMarked
package io.github.serfhandler.app.commands.cluster;

import org.jspecify.annotations.NullMarked;
