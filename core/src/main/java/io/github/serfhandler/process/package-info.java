/** Deprecated types under their former names, for programs written against earlier builds. */
@NullMarked
package io.github.serfhandler.process;

import org.jspecify.annotations.NullMarked;
