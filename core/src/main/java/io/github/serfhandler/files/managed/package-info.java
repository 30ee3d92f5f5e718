/**
 * Keeps generated files up to date: renders, validates and replaces them, and then reloads the
 * programs that read them.
 */
@NullMarked
package io.github.serfhandler.files.managed;

import org.jspecify.annotations.NullMarked;
