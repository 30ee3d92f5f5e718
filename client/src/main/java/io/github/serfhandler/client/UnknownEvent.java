package io.github.serfhandler.client;

/**
 * An event of a type unknown to this library. Immutable.
 *
 * @param event the Serf agent's name for the type
 */
public record UnknownEvent(String event) implements SerfEvent {}
