package io.github.serfhandler.client;

/**
 * A query received from another member or program. Immutable. Respond to it with {@link
 * EventStream#respond} on the same stream. Serf reports neither its deadline nor its sender.
 *
 * @param connection the number of the stream's connection, starting at 1; a response is impossible
 *     after a reconnection
 * @param id the query's ID on that connection; an unsigned 64-bit number
 * @param ltime its Lamport time; an unsigned 64-bit number
 * @param name name of the query
 * @param payload content of the query
 */
public record QueryEvent(int connection, long id, long ltime, String name, Payload payload)
    implements SerfEvent {}
