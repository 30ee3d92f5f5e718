/** Small utilities that several packages use: files, addresses and text. */
@NullMarked
package io.github.serfhandler.util;

import org.jspecify.annotations.NullMarked;
