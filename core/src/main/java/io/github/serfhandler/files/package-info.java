/**
 * Keeps files up to date. {@link FileStore} replaces files atomically. {@link
 * io.github.serfhandler.files.managed.ManagedFiles} also validates them before replacing them, and
 * reloads the programs that read them.
 */
@NullMarked
package io.github.serfhandler.files;

import org.jspecify.annotations.NullMarked;
