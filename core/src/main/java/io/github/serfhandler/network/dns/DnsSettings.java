package io.github.serfhandler.network.dns;

import java.net.InetSocketAddress;
import java.time.Duration;

/**
 * Where the DNS server listens, and what it answers for. Immutable.
 *
 * @param listen the address for UDP and TCP; port 0 for any free port
 * @param domain the domain of all names, without a dot at its end: {@code serf}
 * @param ttl how long clients may cache the instances of a service; whole seconds
 * @param nodeTtl how long clients may cache the address of a node; whole seconds
 */
public record DnsSettings(
    InetSocketAddress listen, String domain, Duration ttl, Duration nodeTtl) {}
