/**
 * Connections, decoders and the reader threads of streams. This package is not API: only {@code
 * client} calls it, and it may change in any release.
 */
@NullMarked
package io.github.serfhandler.client.internal;

import org.jspecify.annotations.NullMarked;
