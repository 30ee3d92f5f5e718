/** The runs from which the class archives are made. */
@NullMarked
package io.github.serfhandler.app.training;

import org.jspecify.annotations.NullMarked;
