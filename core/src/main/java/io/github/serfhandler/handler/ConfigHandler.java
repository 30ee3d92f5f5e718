package io.github.serfhandler.handler;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.config.Announcement;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.NextVersion;
import io.github.serfhandler.config.PurgeMarker;
import io.github.serfhandler.config.Purges;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateResult;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.ConfigEvent;
import io.github.serfhandler.config.publish.ConfigMessage;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.handler.dispatch.ConfigCallbacks;
import io.github.serfhandler.problem.legacy.ResponseToken;
import java.lang.System.Logger.Level;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Applies configuration messages to this node's {@link Replica}, which writes the files {@code
 * PRODUCT/KEY.json}. It handles the user events and queries {@code config_updated}, {@code
 * config_deleted} and {@code config_announced}, the user event {@code config_digest}, and the
 * queries {@code config_status}, {@code config_turn} and {@code config_preview}.
 *
 * <p>Messages for products that the node neither subscribes to nor stores are ignored. The response
 * to a query with an update is {@code ok} if the node has that version or a newer one afterwards,
 * and {@code error: REASON} if the update is rejected. A second line after {@code ok} reports a
 * conflict, in which the node keeps different content with the same version number, or says which
 * files, reloads or commands are still pending. A rejected update changes nothing, and is logged
 * and counted. If this node cannot store an update, the handler fails, and the response to a query
 * says why.
 *
 * <p>Override {@link #configChanged} to react to each version that is applied.
 *
 * <p>The log and the responses never contain configuration values.
 */
public class ConfigHandler extends SerfHandler {
  /** The name of the user event and the query that carry a configuration update. */
  public static final String CONFIG_UPDATED = "config_updated";

  private static final Payload OK = Payload.ofText(ResponseToken.OK);
  private static final Payload CONFLICT = Payload.ofText(ResponseToken.CONFLICT);
  private static final int MAX_REASON = 240;
  private static final int MAX_LOGGED = 256;

  /**
   * How long a response waits for an update to be applied. This suffices for writing files; the
   * sender must poll for anything slower.
   */
  private static final Duration EFFECTS_TIMEOUT = Duration.ofMillis(300);

  /** The timeout is long because an interrupted update is lost if no other node has it. */
  private static final Duration TIMEOUT = Duration.ofMinutes(5);

  private final AtomicLong rejected = new AtomicLong();

  /** Recent rejections, so that a message that other nodes repeat is logged only once. */
  private final Set<String> logged = new HashSet<>();

  /** Creates a handler for the configuration of the local node. */
  @SuppressWarnings("this-escape") // Nothing calls the methods before a node is attached.
  public ConfigHandler() {
    for (ConfigEvent kind : ConfigEvent.values()) {
      MessageMethod method = new MessageMethod(kind);
      if (kind != ConfigEvent.STATUS && kind != ConfigEvent.BATCH && kind != ConfigEvent.PREVIEW) {
        onEvent(kind.wireName(), method);
      }
      if (kind != ConfigEvent.DIGEST) {
        onQuery(kind.wireName(), method);
      }
    }
  }

  // This is a class and not a lambda because the first lambda in a process costs milliseconds, and
  // Serf forks a process for every event of any kind.
  private final class MessageMethod implements EventMethod, QueryMethod {
    private final ConfigEvent kind;

    MessageMethod(ConfigEvent kind) {
      this.kind = kind;
    }

    @Override
    public void handle(UserEvent event) throws InterruptedException {
      Payload unused = handleMessage(kind, event.payload(), "event");
    }

    @Override
    public @Nullable Payload answer(QueryEvent query) throws InterruptedException {
      return handleMessage(kind, query.payload(), "query");
    }
  }

  /**
   * Called after a version of a key has been applied on this node, however it arrived. This
   * includes deletions, staged versions and their rollback. Does nothing by default.
   *
   * <p>The versions of a key are delivered in order, at least once. A version is skipped only if it
   * has been rolled back or has left the key's history before its call. Successful calls are
   * recorded on disk under the handler's {@link #name}, so a restart does not repeat them, and a
   * new handler first receives the current version of each key.
   *
   * <p>Under {@code agent}, the calls are made one at a time on a separate thread, so that they do
   * not delay configuration. <b>They may run concurrently with other methods of this handler.</b> A
   * call is interrupted after {@code handlers.timeout}, unless you override {@link #timeout}.
   *
   * @param change the version, which a newer one may already have replaced in the key's file
   * @throws Exception on failure, which does not undo the change. Unless a newer version follows,
   *     the call is retried: with backoff under {@code agent}, and at the next member event under
   *     {@code event}
   */
  protected void configChanged(ConfigChange change) throws Exception {}

  /**
   * Returns the handler that calls {@link #configChanged}; null if that method is not overridden.
   *
   * @param suffix distinguishes handlers with the same name
   */
  final @Nullable Handler callbacks(String suffix) {
    if (!overrides("configChanged", ConfigChange.class)) {
      return null;
    }
    return new ConfigCallbacks(
        name() + ".configChanged" + suffix,
        overrides("timeout") ? timeout() : Optional.empty(),
        (change, node) -> {
          attach(node);
          configChanged(change);
        });
  }

  private boolean overrides(String method, Class<?>... parameters) {
    for (Class<?> type = getClass(); type != ConfigHandler.class; type = type.getSuperclass()) {
      try {
        Method unused = type.getDeclaredMethod(method, parameters);
        return true;
      } catch (NoSuchMethodException e) {
        // A superclass may declare the method.
      } catch (LinkageError e) {
        return true; // Another method names a missing optional class; an extra call is harmless.
      }
    }
    return false;
  }

  /** Returns 5 minutes, regardless of {@code handlers.timeout}. */
  @Override
  public Optional<Duration> timeout() {
    return Optional.of(TIMEOUT);
  }

  /** Returns how many messages were rejected since the start. */
  public long rejected() {
    return rejected.get();
  }

  private @Nullable Payload handleMessage(ConfigEvent kind, Payload payload, String origin)
      throws InterruptedException {
    try {
      if (kind == ConfigEvent.DIGEST) {
        replica().digestReceived(payload.bytes());
        return null;
      }
      return switch (kind) {
        case STATUS -> status(payload);
        case BATCH -> answerBatch(payload);
        case PREVIEW -> preview(ConfigMessage.parse(payload.bytes()));
        default -> update(kind, ConfigMessage.parse(payload.bytes()), origin);
      };
    } catch (RejectedException e) {
      return reject(kind.wireName(), e);
    } catch (StoreException e) {
      String reason = SafeText.shorten(String.valueOf(e.getMessage()), MAX_REASON);
      throw new HandlerException(reason, e, /* isAnswer= */ true);
    }
  }

  private LocalReplica replica() {
    return LocalReplica.of(node().replica());
  }

  private Payload reject(String what, RejectedException e) {
    rejected.incrementAndGet();
    String reason = SafeText.shorten(e.reason(), MAX_REASON);
    String line = what + " rejected: " + reason;
    logAt(isNew(line) ? Level.WARNING : Level.DEBUG, line);
    return Payload.ofText(ResponseToken.ERROR.write(reason));
  }

  private boolean isInterested(ConfigMessage message) {
    boolean isInterested =
        node().subscription().products().contains(message.product())
            || replica().keeps(message.product());
    if (!isInterested) {
      logAt(Level.DEBUG, "ignoring a message for the unrelated product " + message.product());
    }
    return isInterested;
  }

  /**
   * Handles a rolling update query about a staged version, which some nodes receive before it is
   * published.
   */
  private @Nullable Payload answerBatch(Payload payload) throws InterruptedException {
    if (!isInterested(ConfigMessage.parse(payload.bytes()))) {
      return null;
    }
    byte[] answer = replica().answerBatch(payload.bytes(), node().self().name());
    return answer.length == 0 ? null : Payload.of(answer);
  }

  private @Nullable Payload preview(ConfigMessage message) throws InterruptedException {
    return isInterested(message) ? Payload.of(message.preview(replica()).payload()) : null;
  }

  private @Nullable Payload update(ConfigEvent kind, ConfigMessage message, String origin)
      throws InterruptedException {
    if (kind == ConfigEvent.UPDATED
        && message.isPurge()
        && PurgeMarker.of(message.update()).isPresent()) {
      return purge(message, origin);
    }
    if (!isInterested(message)) {
      return null;
    }
    if (kind == ConfigEvent.ANNOUNCED) {
      Announcement announcement = message.announcement();
      try {
        replica()
            .announced(announcement)
            .ifPresent(result -> log(announcement.key(), announcement.version(), result));
        return null;
      } catch (RejectedException e) {
        return reject(kind.wireName() + " " + announcement, e);
      }
    }
    Update update = kind == ConfigEvent.DELETED ? message.deletion() : message.update();
    if (message.isTentative()
        && update.version().number() < NextVersion.of(replica(), update.key()).number()) {
      return null; // The sender asks for the version next, and chooses another number.
    }
    UpdateResult result;
    try {
      String from = message.isFromStore() ? Entry.STORE + origin : origin;
      if (replica().awaitsSet(update, from)) {
        return null;
      }
      result = replica().received(update, from);
    } catch (RejectedException e) {
      return reject(kind.wireName() + " " + update, e);
    }
    log(update.key(), update.version(), result);
    if (!message.wantsAnswer()) {
      return null;
    }
    if (update.version().losesConflictWith(result.stored())) {
      return CONFLICT;
    }
    if (!message.wantsEffects()) {
      return OK;
    }
    String pending = replica().pending(update.key(), EFFECTS_TIMEOUT);
    return pending.isEmpty()
        ? OK
        : Payload.ofText(ResponseToken.PENDING.write(SafeText.shorten(pending, MAX_REASON)));
  }

  /** Handles a purge, which also concerns a node that has left the product. */
  private @Nullable Payload purge(ConfigMessage message, String origin)
      throws InterruptedException {
    Duration timeout = message.wantsEffects() ? EFFECTS_TIMEOUT : Duration.ZERO;
    String pending =
        replica().purges().apply(message.update(), origin, isInterested(message), timeout);
    if (!message.wantsEffects()) {
      return message.wantsAnswer() && isInterested(message) ? OK : null;
    }
    return Payload.ofText(
        pending.isEmpty()
            ? Purges.ERASED
            : ResponseToken.PENDING.write(SafeText.shorten(pending, MAX_REASON)));
  }

  private @Nullable Payload status(Payload payload) throws InterruptedException {
    Set<String> products = replica().withKept(node().subscription().products());
    Optional<byte[]> answer = replica().answerStatus(payload.text(), products);
    return answer.isPresent() ? Payload.of(answer.get()) : null;
  }

  private void log(Key key, Version version, UpdateResult applied) {
    String update = key + " " + version;
    if (applied.notice().isPresent()) {
      logAt(Level.WARNING, applied.notice().get());
    }
    if (applied.changed()) {
      boolean isSudden =
          applied.result() == UpdateResult.Result.APPLIED && replica().requiresRollout(key);
      log(update + (isSudden ? " applied immediately, without a rolling update" : " applied"));
    } else {
      logAt(Level.DEBUG, update + " ignored, the stored version is " + applied.stored().number());
    }
  }

  private boolean isNew(String line) {
    if (logged.size() >= MAX_LOGGED) {
      logged.clear();
    }
    return logged.add(line);
  }

  private void logAt(Level level, String text) {
    node().log(level, name() + ": " + text);
  }
}
