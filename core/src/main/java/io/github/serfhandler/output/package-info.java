/** Deprecated types under their former names, for programs written against earlier builds. */
@NullMarked
package io.github.serfhandler.output;

import org.jspecify.annotations.NullMarked;
