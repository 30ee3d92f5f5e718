/**
 * Keeps files current. {@link FileStore} replaces files atomically; {@link
 * io.github.serfhandler.files.managed.ManagedFiles} also checks them before, and reloads the
 * programs that read them.
 */
@NullMarked
package io.github.serfhandler.files;

import org.jspecify.annotations.NullMarked;
