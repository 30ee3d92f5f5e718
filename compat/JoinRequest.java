import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.config.sync.MessageCipher;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;

/** Prints the body of a join request for make-setup. The arguments are a token and the JSON. */
class JoinRequest {
  public static void main(String[] args) throws Exception {
    byte[] token = Base64.getUrlDecoder().decode(args[0].substring(args[0].indexOf('.') + 1));
    MessageCipher cipher = MessageCipher.derivedFrom(List.of(Arrays.copyOfRange(token, 16, 32)));
    System.out.write(token, 0, 16);
    System.out.write(cipher.request(args[1].getBytes(UTF_8)));
    System.out.flush();
  }
}
