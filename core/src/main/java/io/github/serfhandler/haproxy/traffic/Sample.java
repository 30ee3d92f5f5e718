package io.github.serfhandler.haproxy.traffic;

/**
 * What a load balancer has seen of an instance since the previous sample. Immutable.
 *
 * @param ended the requests that have received a response or have failed
 * @param started the number of requests that were sent
 * @param open the number of connections that are open now
 */
public record Sample(RequestCounts ended, long started, long open) {}
