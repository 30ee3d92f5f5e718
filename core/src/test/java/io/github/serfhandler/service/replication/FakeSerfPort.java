package io.github.serfhandler.service.replication;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.github.serfhandler.memberlist.SerfMessage;
import java.io.IOException;
import java.net.BindException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import javax.crypto.Cipher;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.SecretKeySpec;

/** Simulates the UDP and TCP port of a Serf agent. Thread-safe. */
final class FakeSerfPort implements AutoCloseable {
  private final ServerSocket tcp;
  private final DatagramSocket udp;
  private final BlockingQueue<byte[]> streams = new LinkedBlockingQueue<>();

  volatile boolean answersPings = true;

  /** The primary key; empty without encryption. With a key, every connection counts as a ping. */
  volatile byte[] key = {};

  /** Responses to encrypted pings wait for this latch. */
  volatile CountDownLatch hang = new CountDownLatch(0);

  /** Gets a permit for each encrypted ping. */
  final Semaphore pings = new Semaphore(0);

  private FakeSerfPort(ServerSocket tcp, DatagramSocket udp) {
    this.tcp = tcp;
    this.udp = udp;
    Thread thread = new Thread(this::serve, "fake-serf-port");
    thread.setDaemon(true);
    thread.start();
  }

  /** Opens a port that is free for both protocols. */
  static FakeSerfPort open(InetAddress address) throws IOException {
    while (true) {
      ServerSocket tcp = new ServerSocket(0, 50, address);
      try {
        return new FakeSerfPort(tcp, new DatagramSocket(tcp.getLocalPort(), address));
      } catch (BindException e) {
        tcp.close();
      }
    }
  }

  int number() {
    return tcp.getLocalPort();
  }

  private void serve() {
    while (!tcp.isClosed()) {
      try (Socket connection = tcp.accept()) {
        byte[] bytes = new byte[1500];
        int length = connection.getInputStream().read(bytes);
        if (key.length > 0) {
          pings.release();
          hang.await();
          if (answersPings) {
            connection.getOutputStream().write(SerfMessage.stream(new byte[1], key));
          }
        } else if (bytes[0] != 0) {
          streams.add(payload(bytes, length));
        } else if (answersPings) {
          connection.getOutputStream().write(2);
        }
      } catch (IOException e) {
        // The port or the connection was closed.
      } catch (InterruptedException e) {
        return;
      }
    }
  }

  /** Waits for a query over UDP, and returns its payload. */
  byte[] nextPacket() throws IOException {
    DatagramPacket packet = new DatagramPacket(new byte[1500], 1500);
    udp.receive(packet);
    if (key.length == 0) {
      return payload(packet.getData(), packet.getLength());
    }
    try {
      // The packet has a version byte, a nonce of 12 bytes, and the ciphertext.
      Cipher cipher = Cipher.getInstance("AES/GCM/NoPadding");
      GCMParameterSpec nonce = new GCMParameterSpec(128, packet.getData(), 1, 12);
      cipher.init(Cipher.DECRYPT_MODE, new SecretKeySpec(key, "AES"), nonce);
      byte[] plain = cipher.doFinal(packet.getData(), 13, packet.getLength() - 13);
      return payload(plain, plain.length);
    } catch (GeneralSecurityException e) {
      throw new AssertionError("the packet is not encrypted with the primary key", e);
    }
  }

  /** Waits for a query over TCP, and returns its payload. */
  byte[] nextStream() throws InterruptedException {
    return streams.take();
  }

  private static byte[] payload(byte[] bytes, int length) {
    String text = new String(bytes, 0, length, ISO_8859_1);
    int payload = text.indexOf("Payload") + "Payload".length();
    return text.substring(payload + (text.charAt(payload) == 0xda ? 3 : 1)).getBytes(ISO_8859_1);
  }

  @Override
  public void close() throws IOException {
    hang.countDown();
    udp.close();
    tcp.close();
  }
}
