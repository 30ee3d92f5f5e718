package io.github.serfhandler.client;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.DoubleSupplier;

/**
 * Address of the Serf agent, auth key, timeouts and the behavior of streams. Immutable. {@link
 * Builder} describes them.
 */
public record SerfClientOptions(
    InetSocketAddress address,
    String authKey,
    OptionalInt agentUid,
    Duration connectTimeout,
    Duration commandTimeout,
    int queueCapacity,
    boolean reconnects) {

  private static final int DEFAULT_QUEUE_CAPACITY = 4096;

  /**
   * Creates options with the default stream behavior: a queue of 4096 records and automatic
   * reconnection.
   */
  public SerfClientOptions(
      InetSocketAddress address,
      String authKey,
      OptionalInt agentUid,
      Duration connectTimeout,
      Duration commandTimeout) {
    this(address, authKey, agentUid, connectTimeout, commandTimeout, DEFAULT_QUEUE_CAPACITY, true);
  }

  /** Returns the default options: the Serf agent at 127.0.0.1:7373, without an auth key. */
  public static SerfClientOptions defaults() {
    return builder().build();
  }

  public static Builder builder() {
    return new Builder();
  }

  /**
   * Returns {@link DecodeLimits#DEFAULT}.
   *
   * @deprecated The limits are fixed.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public DecodeLimits limits() {
    return DecodeLimits.DEFAULT;
  }

  /**
   * Returns a value if streams reconnect.
   *
   * @deprecated Use {@link #reconnects}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public Optional<Backoff> reconnect() {
    return reconnects ? Optional.of(Backoff.DEFAULT) : Optional.empty();
  }

  /**
   * Returns a source of random numbers.
   *
   * @deprecated Streams use a built-in backoff.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public DoubleSupplier random() {
    return Math::random;
  }

  /** Returns a description that never contains the auth key. */
  @Override
  public String toString() {
    return "SerfClientOptions[%s, %s, connectTimeout %s, commandTimeout %s]"
        .formatted(
            address,
            authKey.isEmpty() ? "no auth key" : "with an auth key",
            connectTimeout,
            commandTimeout);
  }

  /** Builds {@link SerfClientOptions}. Not thread-safe. */
  public static final class Builder {
    private InetSocketAddress address = InetSocketAddress.createUnresolved("127.0.0.1", 7373);
    private String authKey = "";
    private OptionalInt agentUid = OptionalInt.empty();
    private Duration connectTimeout = Duration.ofSeconds(3);
    private Duration commandTimeout = Duration.ofSeconds(10);
    private int queueCapacity = DEFAULT_QUEUE_CAPACITY;
    private boolean reconnects = true;

    private Builder() {}

    /**
     * Sets the RPC address; default 127.0.0.1:7373. A host name is resolved again on every connect,
     * even if the address is already resolved.
     */
    @CanIgnoreReturnValue
    public Builder address(InetSocketAddress address) {
      this.address = address;
      return this;
    }

    /** Sets the RPC address from a host and port; see {@link #address(InetSocketAddress)}. */
    @CanIgnoreReturnValue
    public Builder address(String host, int port) {
      return address(InetSocketAddress.createUnresolved(host, port));
    }

    /**
     * Sets the auth key, which is the Serf agent's {@code rpc_auth}. The default of {@code ""}
     * means none.
     */
    @CanIgnoreReturnValue
    public Builder authKey(String authKey) {
      this.authKey = authKey;
      return this;
    }

    /**
     * Sets the user ID of the Serf agent; default none. On this machine, the auth key is sent only
     * to a process that belongs to root, to this process's user, or to this user.
     */
    @CanIgnoreReturnValue
    public Builder agentUid(int uid) {
      this.agentUid = OptionalInt.of(uid);
      return this;
    }

    /** Sets the total timeout for connecting, the handshake and authentication; default 3 s. */
    @CanIgnoreReturnValue
    public Builder connectTimeout(Duration timeout) {
      this.connectTimeout = positive("connectTimeout", timeout);
      return this;
    }

    /**
     * Sets the timeout for a whole command, which covers waiting for other commands on the same
     * connection, connecting, and the complete reply; default 10 s. Commands that make the Serf
     * agent wait have a minimum: 15 s per address for join, 20 s for leave, 30 s for key commands,
     * and 10 s for tags and force-leave.
     */
    @CanIgnoreReturnValue
    public Builder commandTimeout(Duration timeout) {
      this.commandTimeout = positive("commandTimeout", timeout);
      return this;
    }

    /** Sets the maximum number of records that a stream buffers for its consumer; default 4096. */
    @CanIgnoreReturnValue
    public Builder queueCapacity(int records) {
      if (records < 1) {
        throw new IllegalArgumentException("queueCapacity must be positive but is " + records);
      }
      this.queueCapacity = records;
      return this;
    }

    /** Makes streams end when they lose their connection. By default they reconnect. */
    @CanIgnoreReturnValue
    public Builder noReconnect() {
      this.reconnects = false;
      return this;
    }

    /**
     * Makes streams reconnect. The argument is ignored in favor of the built-in backoff.
     *
     * @deprecated This is the default.
     */
    @Deprecated(since = "0.1", forRemoval = false)
    @CanIgnoreReturnValue
    public Builder reconnect(Backoff backoff) {
      this.reconnects = true;
      return this;
    }

    /**
     * Has no effect.
     *
     * @deprecated The limits are fixed.
     */
    @Deprecated(since = "0.1", forRemoval = false)
    @CanIgnoreReturnValue
    public Builder limits(DecodeLimits limits) {
      return this;
    }

    /**
     * Has no effect.
     *
     * @deprecated Streams use a built-in backoff.
     */
    @Deprecated(since = "0.1", forRemoval = false)
    @CanIgnoreReturnValue
    public Builder random(DoubleSupplier random) {
      return this;
    }

    public SerfClientOptions build() {
      return new SerfClientOptions(
          address, authKey, agentUid, connectTimeout, commandTimeout, queueCapacity, reconnects);
    }

    private static Duration positive(String name, Duration value) {
      if (value.isZero() || value.isNegative() || value.compareTo(Duration.ofDays(1)) > 0) {
        throw new IllegalArgumentException(
            name + " must be positive and at most one day but is " + value);
      }
      return value;
    }
  }
}
