/**
 * Test doubles and real processes for tests: a scriptable fake Serf agent that shares no code with
 * the client, real serf, etcd and haproxy processes, and a manual clock.
 */
@NullMarked
package io.github.serfhandler.testkit;

import org.jspecify.annotations.NullMarked;
