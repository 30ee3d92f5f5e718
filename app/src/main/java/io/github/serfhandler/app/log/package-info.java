/**
 * The program's {@code System.Logger} implementation, which Java finds through {@code
 * META-INF/services}.
 */
@NullMarked
package io.github.serfhandler.app.log;

import org.jspecify.annotations.NullMarked;
