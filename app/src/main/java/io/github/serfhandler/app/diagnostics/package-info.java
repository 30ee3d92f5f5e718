/** Finds and reports problems of this machine, its settings and the cluster. */
@NullMarked
package io.github.serfhandler.app.diagnostics;

import org.jspecify.annotations.NullMarked;
