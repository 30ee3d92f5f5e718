/** The commands that show, explain, announce and drain services. */
@NullMarked
package io.github.serfhandler.app.commands.service;

import org.jspecify.annotations.NullMarked;
