package io.github.serfhandler.membership;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.StateTag;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.client.TagChange;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.config.sync.PeerPortTag;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.schedule.Reactions;
import java.lang.System.Logger.Level;
import java.time.Duration;

/**
 * Deletes, once, the Serf tags of an earlier process that no longer apply: the mark of an
 * uninstalled package or of a shutdown, and a peer port that nothing serves. Confined to the thread
 * that writes the files.
 */
public final class LeftoverTags implements SnapshotListener {
  private static final Duration RETRY = Duration.ofSeconds(3);

  private final SerfClient client;
  private final boolean hasPeerPort;
  private final System.Logger log;
  private boolean isDone;

  /**
   * Creates a listener that acts on the first pass.
   *
   * @param hasPeerPort whether this process serves the peer port, and therefore maintains its tag
   */
  public LeftoverTags(SerfClient client, boolean hasPeerPort, System.Logger log) {
    this.client = client;
    this.hasPeerPort = hasPeerPort;
    this.log = log;
  }

  @Override
  public void passed(PassResult result) {
    Node self = isDone ? null : result.snapshot().node(result.agentName()).orElse(null);
    if (self == null) {
      return;
    }
    try {
      if (self.tags().containsKey(StateTag.NAME)) {
        client.setTags(TagChange.none().delete(StateTag.NAME));
      }
      if (!hasPeerPort
          && self.tags().containsKey(Publisher.PEER_TAG)
          && !PeerPortTag.isServed(self.member())) {
        client.setTags(TagChange.none().delete(Publisher.PEER_TAG));
      }
      isDone = true;
    } catch (SerfException e) {
      log.log(Level.DEBUG, "cannot delete an outdated tag; retrying: " + e.getMessage());
      Reactions.pollIn(RETRY);
    }
  }
}
