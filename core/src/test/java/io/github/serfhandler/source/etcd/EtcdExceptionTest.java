package io.github.serfhandler.source.etcd;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.source.etcd.EtcdException.Kind;
import java.io.EOFException;
import java.io.IOException;
import java.net.ConnectException;
import java.net.SocketException;
import java.net.URI;
import java.util.List;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.SSLHandshakeException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the handling of error messages from different versions of etcd and Java. */
class EtcdExceptionTest {
  private static final URI SERVER = URI.create("http://u:secret@10.0.0.1:2379/x");
  private static final String HEAD = "listing /a at etcd http://10.0.0.1:2379: ";

  @ParameterizedTest
  @CsvSource({
    "16, etcdserver: invalid auth token, TOKEN, invalid auth token; set",
    "3, etcdserver: user name is empty, TOKEN, user name is empty; set",
    "3, etcdserver: revision of auth store is old, TOKEN, revision",
    "7, etcdserver: permission denied, DENIED, permission denied; give",
    "0, rpc error: code = PermissionDenied desc = etcdserver: permission denied, DENIED, permission"
        + " denied; give",
    "11, etcdserver: mvcc: required revision has been compacted, OTHER, mvcc: required",
    "14, etcdserver: no leader, SERVER, no leader",
    "8, grpc: received message larger than max (9 vs. 4), TOO_LONG, grpc",
    "8, etcdserver: too many requests, SERVER, too many requests",
    "9, etcdserver: rpc not supported for learner, SERVER, rpc not supported for learner",
    "14, etcdserver: rpc not supported for learner, SERVER, rpc not supported for learner",
    "9, etcdserver: not capable, SERVER, not capable",
    "1, context canceled, SERVER, context canceled",
    "15, etcdserver: corrupt cluster, SERVER, corrupt cluster",
    "9, etcdserver: authentication is not enabled, NO_LOGIN, authentication is not enabled",
    "3, 'etcdserver: authentication failed, invalid user ID or password', OTHER, authentication",
    "2, '', SERVER, an error without a message"
  })
  void recognisesTheErrorsOfEtcd(long code, String text, Kind kind, String line) {
    EtcdException error = EtcdException.rejected("listing /a", SERVER, code, text);
    assertThat(error.is(kind)).isTrue();
    assertThat(error).message().startsWith(HEAD + line);
  }

  @ParameterizedTest
  @CsvSource({
    "404, 404 page not found, --enable-grpc-gateway=true",
    "400, CommonName of client sending a request against gateway will be ignored, certificate"
        + " without CN",
    "503, '{\"error\":\"connection closed\",\"code\":14}',"
        + " 'extendedKeyUsage=serverAuth,clientAuth'",
    "401, '{\"error\":\"etcdserver: invalid auth token\",\"code\":16}', set etcd.user"
  })
  void explainsHowToEnableTheGateway(int status, String body, String remedy) {
    URI secure = URI.create("https://10.0.0.1:2379");
    assertThat(EtcdException.answered("listing /a", secure, status, body.getBytes(UTF_8)))
        .hasMessageContaining(remedy);
  }

  private static String failed(Throwable cause) {
    return String.valueOf(EtcdException.failed("listing /a", SERVER, cause).getMessage());
  }

  @Test
  void recognisesTheErrorsOfJava() {
    assertThat(failed(new ConnectException()))
        .isEqualTo(
            HEAD + "cannot connect; check that etcd is running at this address (etcd.endpoints)");
    assertThat(failed(new TimeoutException()))
        .startsWith(HEAD + "timed out; check that etcd is reachable");
    assertThat(failed(new SSLHandshakeException("Received fatal alert: bad_certificate")))
        .contains(
            HEAD
                + "cannot establish a TLS connection: Received fatal alert: bad_certificate; see ");
    for (IOException cause :
        List.of(
            new IOException("chunked transfer encoding", new EOFException("EOF reached")),
            new IOException("fixed content-length: 9", new SocketException("Connection reset")),
            new EOFException())) {
      assertThat(failed(cause)).isEqualTo(HEAD + "the connection was closed");
    }
    assertThat(failed(new IOException("illegal character in chunk size")))
        .endsWith("check that this is etcd's client port");
  }
}
