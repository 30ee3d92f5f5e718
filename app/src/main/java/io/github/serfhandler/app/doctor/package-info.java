/**
 * The checks of {@code serf-handler doctor}. Each examines one subject, changes nothing, and
 * explains how to fix any problem that it finds.
 */
@NullMarked
package io.github.serfhandler.app.doctor;

import org.jspecify.annotations.NullMarked;
