/** How the setup commands query other members during a join, a removal or a key rotation. */
@NullMarked
package io.github.serfhandler.app.membership;

import org.jspecify.annotations.NullMarked;
