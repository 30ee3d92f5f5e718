package io.github.serfhandler.client.internal;

/**
 * Lets the daemon consume a stream without a thread that waits for it. The methods run on the
 * thread that reads from the Serf agent, so they must neither block nor throw.
 *
 * @param <T> a record of the stream
 */
public interface StreamListener<T> {
  /** Returns true if it has consumed the record, which then does not enter the stream's queue. */
  boolean intercept(T item);

  /** Reports that a record or a gap has entered the queue, or that the stream has failed. */
  void readable();
}
