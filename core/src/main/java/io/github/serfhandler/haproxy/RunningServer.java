package io.github.serfhandler.haproxy;

/**
 * A server of the running HAProxy (management guide, 9.3, {@code show servers state}). Immutable.
 *
 * @param addr the address, without brackets
 * @param port the port; 0 if the server has none
 * @param admin the administrative state flags, {@code SRV_ADMF_*} in HAProxy's {@code server-t.h}
 * @param weight the last weight that was set
 * @param check the check state flags, {@code CHK_ST_*}
 * @param stopped whether the server is in maintenance or its check has failed
 */
record RunningServer(
    String backend,
    String name,
    String addr,
    int port,
    int admin,
    int weight,
    int check,
    boolean stopped) {
  private static final int FORCED_MAINT = 0x01;
  private static final int FORCED_DRAIN = 0x08;
  private static final int CHECK_CONFIGURED = 0x02;
  private static final int CHECK_ENABLED = 0x04;

  /**
   * Returns whether the server was forced into maintenance and receives no connections. Ignores the
   * flag 0x04, which the configuration file sets permanently.
   */
  boolean isMaint() {
    return (admin & FORCED_MAINT) != 0;
  }

  /** Returns whether the server is draining and receives no new connections. */
  boolean isDrain() {
    return (admin & FORCED_DRAIN) != 0 && !isMaint();
  }

  /** Returns whether the server was forced into maintenance or drain. */
  boolean isOutOfRotation() {
    return forced() != 0;
  }

  /**
   * Returns the forced maintenance and drain flags, without the flags that come from the
   * configuration file.
   */
  int forced() {
    return admin & (FORCED_MAINT | FORCED_DRAIN);
  }

  /**
   * Returns whether the server is configured with a check. Without one, checks cannot be enabled at
   * run time.
   */
  boolean hasCheck() {
    return (check & CHECK_CONFIGURED) != 0;
  }

  /** Returns whether the server's check is enabled. The check does not run during maintenance. */
  boolean isChecked() {
    return hasCheck() && (check & CHECK_ENABLED) != 0;
  }

  /** Returns whether {@link UpdatePlan} has stopped the server to move its sticky clients. */
  boolean isMarkedDown() {
    return stopped && weight == 0 && !isChecked() && !isMaint();
  }

  /** Returns whether this is a slot that has never had an instance. */
  boolean isSpare() {
    return HaproxyRenderer.PLACEHOLDER_ADDRESS.equals(addr + ':' + port);
  }

  /** Returns a copy that gets no new connections, and that no current server is equal to. */
  RunningServer inOldProcess() {
    return new RunningServer(
        backend, name + " (old process)", addr, port, FORCED_MAINT, 0, 0, true);
  }

  /** Returns {@code BACKEND/SERVER}, the server's name in runtime commands. */
  String path() {
    return backend + "/" + name;
  }

  /** Returns a key that identifies the server until its slot gets another address. */
  String key() {
    return path() + ' ' + endpoint();
  }

  /** Returns the address and port, separated by a space. */
  String endpoint() {
    return addr + ' ' + port;
  }
}
