/**
 * Renders a snapshot of the catalog in the built-in formats. Renderers write no files; only {@link
 * io.github.serfhandler.render.RetainedSections} reads the existing one.
 */
@NullMarked
package io.github.serfhandler.render;

import org.jspecify.annotations.NullMarked;
