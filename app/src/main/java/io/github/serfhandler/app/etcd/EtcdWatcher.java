package io.github.serfhandler.app.etcd;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The {@code etcdctl} process that runs this command. Immutable. Its times, in epoch milliseconds,
 * enclose the time of the change in etcd.
 *
 * @param id the process ID and start time; empty if no ancestor is {@code etcdctl}
 * @param watchesSince when the process started, or else this command; 0 if it replays earlier
 *     changes
 * @param reportedAt when it started this command
 */
public record EtcdWatcher(String id, long watchesSince, long reportedAt) {
  private static final long MILLIS_PER_TICK = 10;

  /** Searches the ancestors of this process. */
  public static EtcdWatcher find() {
    long now = System.currentTimeMillis();
    long ownStart = now;
    try {
      // The start times of ProcessHandle are up to a second too early.
      long boot = now - (long) (1000 * Double.parseDouble(read("uptime").split(" ", 2)[0]));
      long childStart = now;
      String id = "self";
      while (!id.equals("0")) {
        // See proc(5): PID (NAME) STATE PARENT ... The name may contain any character.
        String stat = read(id + "/stat");
        int end = stat.lastIndexOf(')');
        String[] fields = stat.substring(end + 2).split(" ", -1);
        long start = boot + MILLIS_PER_TICK * Long.parseLong(fields[19]);
        ownStart = id.equals("self") ? start : ownStart;
        if (stat.contains("(etcdctl")) {
          boolean replays = read(id + "/cmdline").matches("(?s).*\0--?(after-index|rev)\\b.*");
          return new EtcdWatcher(id + "@" + fields[19], replays ? 0 : start, childStart);
        }
        childStart = start;
        id = fields[1];
      }
    } catch (IOException e) {
      // An ancestor has just exited, or is hidden from this user.
    }
    return new EtcdWatcher("", ownStart, ownStart);
  }

  private static String read(String file) throws IOException {
    return Files.readString(Path.of("/proc", file), ISO_8859_1);
  }
}
