package io.github.serfhandler.handler.dispatch;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.legacy.LegacyStatusFormat;
import io.github.serfhandler.config.publish.ConfigEvent;
import io.github.serfhandler.config.publish.ConfigMessage;
import io.github.serfhandler.handler.ConfigHandler;
import io.github.serfhandler.handler.Handler;
import io.github.serfhandler.handler.LocalNode;
import io.github.serfhandler.handler.Messages;
import io.github.serfhandler.handler.SerfHandlerProxy;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.legacy.ResponseToken;
import java.util.List;

/**
 * Reports that a node receives no configuration, because custom handlers have replaced the built-in
 * {@link ConfigHandler}. Stateless.
 */
public final class MissingConfigHandler {
  private static final String CAUSE = "custom handlers replace the built-in ConfigHandler";
  private static final String REMEDY = "register a ConfigHandler for the role default";

  private MissingConfigHandler() {}

  /** Returns the problem if the node's roles have no {@link ConfigHandler}. */
  static List<Problem> problems(SerfHandlerProxy proxy, LocalNode node) {
    return isMissing(proxy, node)
        ? List.of(
            Problem.warning(
                    ProblemCode.CONFIG_HANDLER_MISSING, "configuration is not being received")
                .because(CAUSE)
                .fix(REMEDY + "; if the node needs no configuration, set config.sync to off"))
        : List.of();
  }

  /**
   * Returns the response to a query that no handler has handled. It is empty unless the query is
   * about the configuration of one of this node's products.
   */
  public static Payload response(SerfHandlerProxy proxy, QueryEvent query, LocalNode node) {
    // An error would fail each rolling update, whereas a silent node is skipped with a warning.
    boolean isRollout = query.name().equals(ConfigEvent.BATCH.wireName());
    return Messages.isInternal(query)
            && !isRollout
            && isMissing(proxy, node)
            && concerns(query, node)
        ? Payload.ofText(ResponseToken.ERROR.write(CAUSE + "; " + REMEDY))
        : Payload.EMPTY;
  }

  private static boolean isMissing(SerfHandlerProxy proxy, LocalNode node) {
    for (Handler handler : proxy.handlersFor(node.self().roles())) {
      if (handler instanceof ConfigHandler) {
        return false;
      }
    }
    return true;
  }

  private static boolean concerns(QueryEvent query, LocalNode node) {
    try {
      String subject = query.payload().text();
      if (!query.name().equals(ConfigEvent.STATUS.wireName())) {
        subject = ConfigMessage.parse(query.payload().bytes()).product();
      } else if (LegacyStatusFormat.isQuery(subject)) {
        subject = LegacyStatusFormat.subject(subject);
      }
      return subject.isEmpty()
          ? !node.subscription().products().isEmpty()
          : node.subscription().products().contains(subject.split("/", 2)[0]);
    } catch (RejectedException e) {
      return false;
    }
  }
}
