/** Opens the HTTP API and the DNS server, and keeps them open across reloads. */
@NullMarked
package io.github.serfhandler.app.agent.network;

import org.jspecify.annotations.NullMarked;
