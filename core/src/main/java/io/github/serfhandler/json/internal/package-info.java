/** JSON helpers that are not part of the public API. */
@NullMarked
package io.github.serfhandler.json.internal;

import org.jspecify.annotations.NullMarked;
