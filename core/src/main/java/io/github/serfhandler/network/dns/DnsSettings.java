package io.github.serfhandler.network.dns;

import java.net.InetSocketAddress;
import java.time.Duration;

/**
 * The settings of the DNS server. Immutable.
 *
 * @param listen the address for UDP and TCP; port 0 for any free port
 * @param domain the domain of all names, without a trailing dot, for example {@code serf}
 * @param ttl how long clients may cache the instances of a service, in whole seconds
 * @param nodeTtl how long clients may cache the address of a node, in whole seconds
 * @param addressLimit the maximum number of addresses of a service in a response; 0 for no limit
 * @param refusesUnknownAddresses whether the reverse lookup of an address outside the cluster gets
 *     REFUSED instead of NXDOMAIN, so that the client queries its next server
 */
public record DnsSettings(
    InetSocketAddress listen,
    String domain,
    Duration ttl,
    Duration nodeTtl,
    int addressLimit,
    boolean refusesUnknownAddresses) {}
