/** Reads the tags that configure Traefik, and keeps the routes of different containers apart. */
@NullMarked
package io.github.serfhandler.traefik;

import org.jspecify.annotations.NullMarked;
