package io.github.serfhandler.exec;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.FileDescriptor;
import java.io.IOException;
import java.io.InputStream;
import java.lang.ProcessBuilder.Redirect;
import java.lang.reflect.Constructor;
import java.lang.reflect.InaccessibleObjectException;
import java.net.ProtocolFamily;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.DatagramChannel;
import java.nio.channels.NetworkChannel;
import java.nio.channels.spi.SelectorProvider;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/**
 * Exchanges sockets with systemd's file descriptor store. Stateless.
 *
 * <p>Java has no public API for this. The class uses internals of the JDK that are the same in the
 * versions 17 to 25, and that the manifest of {@code serf-handler.jar} opens. A Perl script sends
 * the messages, because {@code systemd-notify} can attach a descriptor only since systemd 254.
 */
final class Descriptors {
  // The names of the stored descriptors, which the unit repeats.
  private static final String TCP = "tcp";
  private static final String UDP = "udp";
  private static final String UNIX = "unix";

  private static final long TIMEOUT_SECONDS = 5;

  private Descriptors() {}

  /** Returns the channel of an inherited descriptor; empty if {@link #store} did not name it. */
  static Optional<NetworkChannel> channel(String name, int number) throws IOException {
    SelectorProvider provider = SelectorProvider.provider();
    try {
      FileDescriptor descriptor = new FileDescriptor();
      setNumber(descriptor, number);
      Object channel =
          switch (name) {
            case UDP ->
                constructor(
                        "sun.nio.ch.DatagramChannelImpl",
                        SelectorProvider.class,
                        FileDescriptor.class)
                    .newInstance(provider, descriptor);
            case TCP, UNIX ->
                constructor(
                        "sun.nio.ch.ServerSocketChannelImpl",
                        SelectorProvider.class,
                        ProtocolFamily.class,
                        FileDescriptor.class,
                        boolean.class)
                    .newInstance(
                        provider,
                        name.equals(TCP)
                            ? StandardProtocolFamily.INET6
                            : StandardProtocolFamily.UNIX,
                        descriptor, /* bound */
                        true);
            default -> null;
          };
      return Optional.ofNullable((NetworkChannel) channel);
    } catch (ReflectiveOperationException | InaccessibleObjectException e) {
      throw new IOException("this Java cannot use an inherited socket: " + e, e);
    }
  }

  /** Adds a listening socket to the store. */
  static void store(NetworkChannel channel) throws IOException, InterruptedException {
    boolean isUnix = channel.getLocalAddress() instanceof UnixDomainSocketAddress;
    String name = channel instanceof DatagramChannel ? UDP : isUnix ? UNIX : TCP;
    try {
      // The kind of redirection that connects the programs of a pipeline takes any descriptor.
      Object input = constructor("java.lang.ProcessBuilder$RedirectPipeImpl").newInstance();
      setNumber(call(input, "getFd"), (int) call(channel, "getFDVal"));
      send((Redirect) input, List.of("FDSTORE=1\nFDNAME=" + name));
    } catch (ReflectiveOperationException | InaccessibleObjectException e) {
      throw new IOException("this Java cannot pass a socket to a program: " + e, e);
    }
  }

  /** Removes the sockets from the store. */
  static void emptyStore() throws IOException, InterruptedException {
    String removal = "FDSTOREREMOVE=1\nFDNAME=";
    send(Redirect.PIPE, List.of(removal + TCP, removal + UDP, removal + UNIX));
  }

  private static void send(Redirect input, List<String> messages)
      throws IOException, InterruptedException {
    List<String> argv =
        new ArrayList<>(List.of("perl", "-e", script(), System.getProperty("os.arch")));
    argv.addAll(messages);
    Process perl = new ProcessBuilder(argv).redirectInput(input).redirectErrorStream(true).start();
    try {
      if (!perl.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
        throw new IOException("systemd does not respond");
      } else if (perl.exitValue() != 0) {
        throw new IOException(new String(perl.getInputStream().readAllBytes(), UTF_8).strip());
      }
    } finally {
      perl.destroyForcibly();
    }
  }

  private static String script() throws IOException {
    try (InputStream in = Descriptors.class.getResourceAsStream("notify-systemd.pl")) {
      return new String(Objects.requireNonNull(in).readAllBytes(), UTF_8);
    }
  }

  private static Constructor<?> constructor(String type, Class<?>... parameters)
      throws ReflectiveOperationException {
    Constructor<?> constructor = Class.forName(type).getDeclaredConstructor(parameters);
    constructor.setAccessible(true);
    return constructor;
  }

  private static Object call(Object target, String name) throws ReflectiveOperationException {
    var method = target.getClass().getDeclaredMethod(name);
    method.setAccessible(true);
    return method.invoke(target);
  }

  private static void setNumber(Object descriptor, int number) throws ReflectiveOperationException {
    var field = FileDescriptor.class.getDeclaredField("fd");
    field.setAccessible(true);
    field.setInt(descriptor, number);
  }
}
