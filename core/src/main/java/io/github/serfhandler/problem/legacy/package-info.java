/** Encodes reasons as the sentences that released versions send and parse. */
@NullMarked
package io.github.serfhandler.problem.legacy;

import org.jspecify.annotations.NullMarked;
