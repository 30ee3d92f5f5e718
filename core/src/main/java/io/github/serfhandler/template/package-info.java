/**
 * Renders files from operators' templates, which are written in Pebble. This is the only package
 * that uses the Pebble library, which is loaded when the first template is parsed.
 */
@NullMarked
package io.github.serfhandler.template;

import org.jspecify.annotations.NullMarked;
