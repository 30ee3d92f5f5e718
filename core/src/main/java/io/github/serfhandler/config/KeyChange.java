package io.github.serfhandler.config;

import java.util.List;
import java.util.Map;

/**
 * A version that has taken effect on this node. Immutable.
 *
 * @param order see {@link Update#order}
 * @param isRenewal whether the key's file had the same content before
 */
public record KeyChange(
    Key key, Version version, String order, boolean isRenewal, Authorship authorship) {
  /** A listener that receives the keys of a {@link ChangeSet} in one call. */
  public interface Listener extends Replica.Listener {
    /** Called for several keys, instead of the methods for each key. */
    void changedTogether(List<KeyChange> changes);

    /**
     * Called when a product is read for the first time. Its keys, which are given by name, may have
     * changed while no daemon was there to report it.
     */
    default void found(String product, Map<String, ConfigStore.KeyState> keys) {}
  }

  static KeyChange of(Update update) {
    return new KeyChange(
        update.key(), update.version(), update.order(), false, update.authorship());
  }

  KeyChange asRenewal(boolean renews) {
    return new KeyChange(key, version, order, renews, authorship);
  }

  KeyChange in(ChangeSetId set) {
    Authorship member = new ChangeSetId.Membership(set, -1, false).addTo(authorship);
    return new KeyChange(key, version, order, isRenewal, member);
  }

  boolean hasContentOf(KeyChange other) {
    return version.hasContentOf(other.version) && order.equals(other.order);
  }

  /** Passes this change to a listener. */
  public void sendTo(Replica.Listener listener) {
    if (isRenewal) {
      listener.renewed(key, version);
    } else {
      listener.changed(key, version, order);
    }
  }
}
