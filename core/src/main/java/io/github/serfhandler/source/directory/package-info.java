/**
 * The configuration source for a directory tree of {@code PRODUCT/KEY.json} files. {@link
 * io.github.serfhandler.source.directory.DirectorySource} is created by the composition root.
 */
@NullMarked
package io.github.serfhandler.source.directory;

import org.jspecify.annotations.NullMarked;
