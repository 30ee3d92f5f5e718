package io.github.serfhandler.config.antientropy;

import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.antientropy.Digest.Item;
import io.github.serfhandler.config.antientropy.KeyTable.KeySum;
import io.github.serfhandler.config.antientropy.KeyTable.LocalKey;
import io.github.serfhandler.config.antientropy.PersistentConflicts.Answer;
import io.github.serfhandler.config.metadata.NodeMetadata;
import io.github.serfhandler.config.metadata.SharedMetadata;
import io.github.serfhandler.gossip.GossipBudget.Priority;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Runs anti-entropy for one product. Not thread-safe.
 *
 * <p>Whenever its {@link TrickleTimer} fires, the node sends a digest: the sum of all keys or, if
 * there are few, a list of them. A node with different data responds after a random delay, unless
 * another node does so first. It responds:
 *
 * <ul>
 *   <li>to a different sum, with the sums of its 16 parts or, for few keys, with a list;
 *   <li>to a list with missing or outdated keys, with the updates themselves (repairs);
 *   <li>to a list with newer keys, with its own list, so that other nodes see what it lacks.
 * </ul>
 *
 * <p>After a start or a network partition, the node asks a few nodes directly for their digests
 * instead of broadcasting its own. If one of them may be ahead, it pulls from that node and asks
 * again, so that only a remaining difference is broadcast.
 *
 * <p>A node that has more local changes than gossip can deliver promptly sends a digest without
 * items, which asks the others to pull from it. They would otherwise reuse its version numbers.
 *
 * <p>If a tombstone is missing from the list of a node that has too many keys, this node archives
 * it too instead of sending it, so that all nodes agree again.
 *
 * <p>Only prefixes are queued, and the message is built when it is sent. A queued prefix is dropped
 * when another node sends the same data. A node that has just sent a message responds without the
 * long delay of the others, so that one node on each side continues the exchange.
 *
 * <p>The order of JSON fields travels with the content, but is tracked in a second table for
 * clusters with older releases. Those releases forward every content sorted, and their digests
 * would differ forever if the order were part of the first table. Without the second table, a node
 * that received a version from such a release, or was upgraded from one, would keep different files
 * than the rest. Some earlier releases also send and expect this table.
 *
 * <p>If the contents are equal, nodes compare the field orders in the same way. The second table
 * has only the keys whose fields are not sorted by name, with the hash of the order in place of the
 * content hash. It sends no periodic digests of its own; its sum is included in the content
 * digests.
 */
final class ProductSync {
  private static final int MAX_ANSWERS = 256;
  private static final long NEVER = Long.MAX_VALUE;

  /** Number of message delays after which a message has certainly arrived. */
  private static final int ARRIVAL_DELAYS = 4;

  /**
   * The number of digests after startup that carry the "just started" flag, unless an equal digest
   * arrives first.
   */
  private static final int STARTUP_DIGESTS = 3;

  /** The number of periodic digests that direct requests replace if nobody responds. */
  private static final int DIRECT_ATTEMPTS = 4;

  /** The number of pulls by other nodes that one delayed key justifies. */
  private static final int PULLS_PER_KEY = 8;

  /** The pause between repairs of a key doubles this often at most. */
  private static final int MAX_DOUBLINGS = 16;

  /** Maximum length of one list entry. {@code LIST_LENGTH} covers the rest of the item. */
  private static final int LINE_LENGTH = 46;

  private static final int LIST_LENGTH = HashPrefix.MAX_DIGITS + 8;

  /**
   * An order hash that supersedes every other, because an update that was sent includes its field
   * order.
   */
  private static final String ANY_ORDER = "f".repeat(64);

  private final String product;

  /** The second table, which compares field orders; null if this object is that table. */
  private final @Nullable ProductSync orders;

  private final GossipSender sender;
  private final KeyTable keys = new KeyTable();
  private final TrickleTimer trickle;
  private final PullScheduler pulls;
  private final PersistentConflicts conflicts;

  /** Keys to broadcast, because another node does not have them. */
  private final List<LocalKey> repairs = new ArrayList<>(0);

  /** Keys to broadcast immediately and in order, because only this node has their new versions. */
  private final Set<LocalKey> localChanges = new LinkedHashSet<>(0);

  /**
   * Whether this node was the first to broadcast the last change that it found in a source. If so,
   * it broadcasts further changes without delay, while other nodes that sync from the same source
   * wait.
   */
  private boolean isFirstSender;

  /** The prefixes to respond with, and whether each response may be a list. */
  private final Map<HashPrefix, Boolean> answers = new LinkedHashMap<>(2);

  /** Number of keys that fit in a list. */
  private final int maxListKeys;

  private long answersAt = NEVER;
  private long repairsAt = NEVER;
  private long exchangeUntil = Long.MIN_VALUE;

  /** When to ask the other nodes to pull the local changes that are still queued. */
  private long backlogAt = NEVER;

  /** Whether the periodic digest must be sent. */
  private boolean digestDue;

  /** When to ask the budget for the periodic digest. */
  private long digestAt = NEVER;

  /** The remaining direct requests; negative after a response. */
  private int directAttempts = DIRECT_ATTEMPTS;

  /** The state of the one pull that a direct comparison may cause. */
  private enum DirectPull {
    ALLOWED,
    STARTED,
    USED
  }

  private DirectPull directPull = DirectPull.ALLOWED;

  /** How many of the next digests say that this node has just started. */
  private int firstDigests = STARTUP_DIGESTS;

  /** Whether the last received digest differed from the local data. */
  private boolean outOfSync;

  ProductSync(String product, GossipSender sender, long now) {
    this(product, true, new TrickleTimer(sender.settings, sender.delays(), now), sender);
  }

  private ProductSync(
      String product, boolean hasOrders, TrickleTimer trickle, GossipSender sender) {
    this.product = product;
    this.orders = hasOrders ? new ProductSync(product, false, trickle, sender) : null;
    this.sender = sender;
    this.trickle = trickle;
    this.pulls = new PullScheduler(product, sender);
    this.conflicts = new PersistentConflicts(sender.settings.imax().toNanos());
    int room = sender.settings.payload() - Digest.emptyLength(product, "", true) - LIST_LENGTH;
    this.maxListKeys = Math.max(1, Math.min(AntiEntropySettings.LEAF, room / LINE_LENGTH));
  }

  /** Records the revision of a key on this node. */
  void stored(String name, Version revision, long now) {
    long hash = KeyDigest.keyHash(name);
    LocalKey key = keys.find(hash);
    if (key != null && !key.name.equals(name)) {
      if (key.name.compareTo(name) < 0) {
        return;
      }
      remove(key);
      key = null;
    }
    if (key == null) {
      keys.add(new LocalKey(name, hash, revision, now));
    } else if (key.revision.equals(revision)) {
      return;
    } else {
      keys.update(key, revision);
      key.updatedAt = now;
      cancelRepair(key);
    }
    // Needless metadata is deleted slowly, which would keep the interval short for a long time.
    if (!revision.deleted() || !name.startsWith(SharedMetadata.KEY_PREFIX)) {
      compareSoon(now);
    }
  }

  /**
   * Records the order of a key's JSON fields; {@code order} is empty if they are sorted by name.
   */
  void ordered(String name, long number, String order, long now) {
    ProductSync table = Objects.requireNonNull(orders);
    if (order.isEmpty()) {
      table.removed(name, now);
    } else {
      table.stored(name, orderOf(number, order), now);
    }
  }

  /** Returns the pseudo-revision that represents a field order in the second table. */
  private static Version orderOf(long number, String order) {
    return new Version(number, false, order + "0".repeat(ANY_ORDER.length() - order.length()));
  }

  /** Removes a key. */
  void removed(String name, long now) {
    LocalKey key = keys.find(KeyDigest.keyHash(name));
    if (key != null && key.name.equals(name)) {
      remove(key);
      compareSoon(now);
    }
    if (orders != null) {
      orders.removed(name, now);
    }
  }

  private void remove(LocalKey key) {
    cancelRepair(key);
    localChanges.remove(key);
    keys.remove(key);
  }

  /** Broadcasts a key soon, unless another node does so first. */
  void broadcast(String name, long now) {
    if (!name.startsWith(SharedMetadata.KEY_PREFIX) && !sender.network.self().isEmpty()) {
      backlogAt = Math.min(backlogAt, now + sender.delays().imin());
    }
    LocalKey key = keys.find(KeyDigest.keyHash(name));
    if (key == null || !key.name.equals(name) || key.repairPending) {
      return;
    }
    // Only one node publishes the metadata of its instances, but all may do so at the same time.
    boolean isMetadata = NodeMetadata.isKey(name);
    key.isLocalChange = !isMetadata;
    if (isFirstSender && key.isLocalChange) {
      localChanges.add(key);
      return;
    }
    key.repairPending = true;
    repairs.add(key);
    repairsAt = Math.min(repairsAt, now + (isMetadata ? 0 : sender.delays().biasedDelay()));
  }

  /**
   * Broadcasts a key without waiting for other nodes, or for the repairs that one of them needs.
   */
  void broadcastFirst(String name, long now) {
    broadcast(name, now);
    LocalKey key = keys.find(KeyDigest.keyHash(name));
    if (key != null && cancelRepair(key)) {
      localChanges.add(key);
    }
  }

  /** Sends a digest soon, because differences are likely. */
  void compareSoon(long now) {
    if (orders != null) {
      orders.conflicts.reset();
    }
    conflicts.reset();
    trickle.inconsistent(sender.delays(), now);
  }

  /** Compares with a few nodes soon, because this node may have missed changes. */
  void compareDirectly(long now) {
    directPull = DirectPull.ALLOWED;
    directAttempts = DIRECT_ATTEMPTS;
    compareSoon(now);
  }

  /** Returns the digest of all keys for a node that has sent its own to request it. */
  Digest respondDirectly(Digest request) {
    if (isEqual(request)) {
      // That node will broadcast nothing, so no other message shows that it has caught up.
      outOfSync = false;
      Objects.requireNonNull(orders).outOfSync = false;
    }
    return directDigest();
  }

  private boolean isEqual(Digest direct) {
    Digest own = directDigest();
    return direct.items().equals(own.items()) && direct.orders().equals(own.orders());
  }

  Digest directDigest() {
    GossipNetwork network = sender.network;
    Optional<KeySum> ordersSum = Optional.of(Objects.requireNonNull(orders).keys.sum());
    return new Digest(
        product,
        false,
        ordersSum,
        network.self(),
        network.archivesDeletions(),
        false,
        List.of(item(HashPrefix.ALL, true)));
  }

  /** Handles a digest that this node has requested. */
  void receivedDirectDigest(Digest digest, long now) {
    if (directPull == DirectPull.STARTED) {
      return; // The next comparison shows what is left.
    }
    if (isEqual(digest)) {
      // One equal node does not disprove a difference from another.
      if (directAttempts >= 0 && !isOutOfSync()) {
        trickle.settle(sender.delays(), now);
      }
    } else if (directPull == DirectPull.ALLOWED
        && digest.items().stream().anyMatch(this::mayBeAhead)
        && !digest.node().isEmpty()
        && sender.network.canPull(digest.node())) {
      directPull = DirectPull.STARTED;
      directAttempts = 1;
      sender.network.pull(product, digest.node());
      compareSoon(now);
      return;
    } else {
      continueExchange(now); // No other node has received the digest, so none will respond.
      receivedDigest(digest, now);
    }
    directAttempts = -1;
  }

  /** Returns whether a requested digest proves that its sender has no newer version. */
  boolean hasAllOf(Digest direct) {
    return direct.items().stream()
        .allMatch(item ->
            item.lines().isPresent()
                ? !mayBeAhead(item)
                : item.sum().equals(keys.sum(item.prefix())));
  }

  /** Returns whether another node's keys suggest that it has a version which this node lacks. */
  private boolean mayBeAhead(Item theirs) {
    if (theirs.lines().isEmpty()) {
      return theirs.sum().count() >= keys.sum(theirs.prefix()).count();
    }
    for (KeyDigest line : theirs.lines().get()) {
      LocalKey mine = keys.find(line.key());
      if (mine == null || line.isNewerThan(mine.line)) {
        return true;
      }
    }
    return false;
  }

  /** Records an update from the network; returns whether this node sent it. */
  boolean received(String name, Version revision, long now) {
    boolean ownOrder =
        orders != null && orders.received(name, orderOf(revision.number(), ANY_ORDER), now);
    LocalKey key = keys.find(KeyDigest.keyHash(name));
    if (key == null || !key.name.equals(name) || key.revision.isNewerThan(revision)) {
      return ownOrder;
    }
    boolean own = key.repairSent;
    // If several nodes were first at the same time, about one of them keeps that role.
    if (key.isLocalChange) {
      isFirstSender = own || (isFirstSender && sender.random.nextBoolean());
    }
    localChanges.remove(key);
    key.repairSent = false;
    key.repairs += own ? 0 : 1;
    key.updatedAt = now;
    if (cancelRepair(key) && !own && !repairs.isEmpty() && !isInExchange(now)) {
      repairsAt = now + sender.delays().biasedDelay(); // Another node sends the same repairs.
    }
    return own || ownOrder;
  }

  /** Cancels a key's pending repair, and returns whether there was one. */
  private boolean cancelRepair(LocalKey key) {
    boolean pending = key.repairPending;
    if (pending) {
      LocalKey unused = takeRepair(repairs.indexOf(key));
    }
    if (repairs.isEmpty()) {
      repairsAt = NEVER;
    }
    return pending;
  }

  private LocalKey takeRepair(int index) {
    LocalKey key = repairs.get(index);
    LocalKey last = repairs.remove(repairs.size() - 1);
    if (last != key) {
      repairs.set(index, last);
    }
    key.repairPending = false;
    return key;
  }

  /** Handles a digest of another node. */
  void receivedDigest(Digest digest, long now) {
    ProductSync table = Objects.requireNonNull(orders);
    if (digest.items().isEmpty() && sender.network.canPull(digest.node())) {
      sender.network.pull(product, digest.node());
    } else if (digest.ofOrders()) {
      table.received(digest, now);
    } else if (received(digest, now) && digest.orders().isPresent()) {
      Item item = Item.ofSum(HashPrefix.ALL, digest.orders().get());
      table.received(new Digest(product, digest.node(), false, List.of(item)), now);
    }
  }

  /**
   * Compares a digest with the local keys and schedules responses. Returns whether they are equal.
   */
  private boolean received(Digest digest, long now) {
    List<Item> different = new ArrayList<>();
    KeySum all = null;
    long more = 0;
    for (Item item : digest.items()) {
      KeySum mine = keys.sum(item.prefix());
      if (mine.equals(item.sum())) {
        receivedEqual(item.prefix(), now);
      } else {
        different.add(item);
        long here = (long) item.sum().count() - mine.count();
        more = Math.abs(here) > Math.abs(more) ? here : more;
        all = item.prefix().equals(HashPrefix.ALL) ? item.sum() : all;
      }
    }
    if (different.isEmpty()) {
      return true;
    }
    outOfSync = true;
    if (digest.hasStarted()) {
      conflicts.reset();
    }
    Answer answer = all == null ? Answer.NORMAL : conflicts.received(all, now);
    if (answer == Answer.NONE) {
      return false;
    }
    if (answer == Answer.NORMAL && !conflicts.exist()) {
      trickle.inconsistent(sender.delays(), now);
    }
    if (pulls.resolves(digest.node(), all, keys.sum(), more, different.size(), now)) {
      return false;
    }
    for (Item item : different) {
      if (item.lines().isPresent()) {
        compare(item, item.lines().get(), digest, now);
      } else if (repairs.size() <= maxListKeys) {
        answerSum(item, now);
      }
    }
    return false;
  }

  private void receivedEqual(HashPrefix prefix, long now) {
    boolean all = prefix.equals(HashPrefix.ALL);
    boolean waited = answers.containsKey(prefix);
    dropAnswer(prefix);
    if (all || waited) {
      exchangeUntil = now;
    }
    if (all) {
      trickle.consistent();
      digestAt = NEVER;
      pulls.onEqualDigest(keys.sum(), now);
      outOfSync = false;
      firstDigests = 0;
    }
  }

  private void answerSum(Item item, long now) {
    HashPrefix prefix = item.prefix();
    if (isList(prefix) || prefix.digits() == HashPrefix.MAX_DIGITS) {
      queueAnswer(prefix, true, now);
      return;
    }
    dropAnswer(prefix);
    // Most parts are equal, and sums are shorter than lists.
    for (int i = 0; i < HashPrefix.FANOUT; i++) {
      queueAnswer(prefix.child(i), false, now);
    }
  }

  /**
   * Responds to a digest's list that differs from the local one. Both lists are sorted by key hash.
   */
  private void compare(Item item, List<KeyDigest> theirs, Digest digest, long now) {
    List<LocalKey> mine = keys.within(item.prefix());
    List<LocalKey> missing = new ArrayList<>();
    int at = 0;
    for (KeyDigest line : theirs) {
      while (at < mine.size() && Long.compareUnsigned(mine.get(at).line.key(), line.key()) < 0) {
        missing.add(mine.get(at));
        at++;
      }
      LocalKey key = null;
      if (at < mine.size() && mine.get(at).line.key() == line.key()) {
        key = mine.get(at);
        at++;
      }
      if (key == null || line.isNewerThan(key.line)) {
        request(item, line.key(), now);
      } else if (key.line.isNewerThan(line)) {
        queueRepair(key, digest.hasStarted(), now);
      }
    }
    missing.addAll(mine.subList(at, mine.size()));
    List<String> archived = new ArrayList<>();
    for (LocalKey key : missing) {
      if (digest.archives() && key.revision.deleted()) {
        archived.add(key.name);
      } else {
        queueRepair(key, digest.hasStarted(), now);
      }
    }
    if (!archived.isEmpty()) {
      sender.network.archive(product, archived);
    }
  }

  /**
   * Queues a repair of a key that another node lacks, unless the key was just sent. The delay backs
   * off, because the other node may reject the revision or be unable to store it. A restart of that
   * node resets the backoff.
   */
  private void queueRepair(LocalKey key, boolean hasStarted, long now) {
    key.isLocalChange = false; // From now on, messages with it may be repairs.
    key.repairs = hasStarted ? 0 : key.repairs;
    long arrival = ARRIVAL_DELAYS * sender.delays().delay();
    long pause =
        Math.min(arrival << Math.min(key.repairs, MAX_DOUBLINGS), sender.settings.imax().toNanos());
    if (now - key.updatedAt < pause || key.repairPending) {
      return;
    }
    key.repairPending = true;
    repairs.add(key);
    if (repairsAt == NEVER) {
      repairsAt = now + answerDelay(now);
    }
  }

  /** Responds to a newer key with a list, which shows other nodes what this node lacks. */
  private void request(Item item, long key, long now) {
    HashPrefix prefix = item.prefix();
    while (!isList(prefix) && prefix.digits() < HashPrefix.MAX_DIGITS) {
      prefix = prefix.towards(key);
    }
    queueAnswer(prefix, true, now);
  }

  private void queueAnswer(HashPrefix prefix, boolean list, long now) {
    if (answers.size() >= MAX_ANSWERS && !answers.containsKey(prefix)) {
      return; // The next digest requests it again.
    }
    answers.merge(prefix, list, Boolean::logicalOr);
    if (answersAt == NEVER) {
      answersAt = now + answerDelay(now);
    }
  }

  private void dropAnswer(HashPrefix prefix) {
    if (answers.remove(prefix) != null && answers.isEmpty() && !digestDue) {
      answersAt = NEVER;
    }
  }

  private boolean isList(HashPrefix prefix) {
    return keys.sum(prefix).count() <= maxListKeys;
  }

  private boolean isInExchange(long now) {
    return now < exchangeUntil;
  }

  private long answerDelay(long now) {
    ResponseDelays delays = sender.delays();
    return isInExchange(now) ? delays.uniformDelay(delays.delay()) : delays.biasedDelay();
  }

  /** Returns the time of the next {@link #run}. */
  long next() {
    long next = Math.min(Math.min(pulls.next(), digestAt), Math.min(answersAt, repairsAt));
    next = Math.min(next, backlogAt);
    next = localChanges.isEmpty() ? next : Math.min(next, sender.budget.nextChangeAt());
    return orders == null ? next : Math.min(next, Math.min(trickle.next(), orders.next()));
  }

  /** Does pending work; sends at most one message. */
  void run(long now) {
    if (orders != null) {
      orders.run(now);
    }
    if (orders != null && trickle.next() <= now && trickle.run(sender.delays(), now)) {
      if (directAttempts > 0 && sender.network.requestDigests(product, directDigest().payload())) {
        directAttempts--;
        directPull = directPull == DirectPull.STARTED ? DirectPull.USED : directPull;
      } else {
        digestAt = now;
      }
    }
    if (backlogAt <= now) {
      backlogAt = NEVER;
      if ((localChanges.size() + repairs.size()) * PULLS_PER_KEY >= sender.delays().nodes()) {
        sender.sendDigest(
            new Digest(product, sender.network.self(), /* archives= */ false, List.of()).payload(),
            now);
        return;
      }
    }
    if (digestAt <= now) {
      long wait = sender.network.tryAcquire(Priority.BACKGROUND);
      digestAt = wait > 0 ? now + wait : NEVER;
      if (wait == 0) {
        digestDue = true;
        answersAt = Math.min(answersAt, now);
      }
    }
    pulls.run(keys.sum(), now);
    if (!localChanges.isEmpty() && sender.budget.nextChangeAt() <= now) {
      LocalKey key = localChanges.iterator().next();
      localChanges.remove(key);
      sender.budget.sentChange(now);
      send(key, now);
      return;
    }
    if (Math.min(answersAt, repairsAt) > now) {
      return;
    }
    long at = sender.nextAttempt(now, isInExchange(now));
    if (at <= now && !(digestDue && answersAt < repairsAt)) {
      at = now + overloadDelay(now);
    }
    if (at > now) {
      answersAt = answersAt <= now ? at : answersAt;
      repairsAt = repairsAt <= now ? at : repairsAt;
      return;
    }
    if (repairsAt <= answersAt || (!sendDigest(now) && repairsAt <= now)) {
      sendRepair(now);
    }
  }

  /** Returns how long overload delays the next response. Users' changes are not delayed. */
  private long overloadDelay(long now) {
    long wait = sender.network.tryAcquire(Priority.PROMPT);
    if (wait == 0) {
      return 0;
    }
    for (int i = repairs.size() - 1; i >= 0 && repairsAt <= now; i--) {
      if (repairs.get(i).isLocalChange) {
        localChanges.add(takeRepair(i));
      }
    }
    repairsAt = repairs.isEmpty() ? NEVER : repairsAt;
    return wait + answerDelay(now);
  }

  /**
   * Broadcasts a randomly chosen pending key, so that two nodes are unlikely to send the same one.
   */
  private void sendRepair(long now) {
    LocalKey key = takeRepair(sender.random.nextInt(repairs.size()));
    try {
      send(key, now);
    } finally {
      // Also after a network failure, to avoid an endless loop.
      repairsAt = repairs.isEmpty() ? NEVER : sender.budget.ownAt();
    }
  }

  private void send(LocalKey key, long now) {
    key.repairSent = true;
    key.repairs++;
    key.updatedAt = now;
    continueExchange(now);
    sender.sendRepair(product, key.name, now);
  }

  /** Sends a digest with as many queued prefixes as fit; returns false if there were none. */
  private boolean sendDigest(long now) {
    String node = sender.network.self();
    boolean archives = sender.network.archivesDeletions();
    Optional<KeySum> ordersSum =
        digestDue && orders != null && orders.keys.sum().count() > 0
            ? Optional.of(orders.keys.sum())
            : Optional.empty();
    int limit = sender.settings.payload() - (ordersSum.isPresent() ? Digest.ORDERS_LENGTH : 0);
    int room = limit - Digest.emptyLength(product, node, archives);
    List<Item> items = new ArrayList<>();
    if (digestDue) {
      // The periodic digest goes first, so that requests from other nodes cannot starve it.
      digestDue = false;
      answers.remove(HashPrefix.ALL);
      Item item = item(HashPrefix.ALL, true);
      node = item.length() > room ? "" : node;
      room = limit - Digest.emptyLength(product, node, archives) - item.length();
      ordersSum = room < 0 ? Optional.empty() : ordersSum;
      items.add(item);
    }
    Iterator<Map.Entry<HashPrefix, Boolean>> queued = answers.entrySet().iterator();
    while (queued.hasNext() && items.size() < Digest.MAX_ITEMS) {
      Map.Entry<HashPrefix, Boolean> one = queued.next();
      Item item = item(one.getKey(), one.getValue());
      int length = item.length();
      if (length > room && items.isEmpty() && !node.isEmpty()) {
        node = "";
        room = limit - Digest.emptyLength(product, node, archives);
      }
      if (length > room) {
        break;
      }
      items.add(item);
      room -= length;
      queued.remove();
    }
    if (!items.isEmpty()) {
      boolean hasStarted = firstDigests > 0 && room >= Digest.STARTED_LENGTH;
      firstDigests -= hasStarted ? 1 : 0;
      Digest digest =
          new Digest(product, orders == null, ordersSum, node, archives, hasStarted, items);
      sender.sendDigest(digest.payload(), now);
      continueExchange(now);
    }
    answersAt = answers.isEmpty() ? NEVER : sender.budget.ownAt();
    return !items.isEmpty();
  }

  private Item item(HashPrefix prefix, boolean list) {
    KeySum sum = keys.sum(prefix);
    return sum.count() > (list ? maxListKeys : 1)
        ? Item.ofSum(prefix, sum)
        : Item.ofLines(prefix, keys.within(prefix).stream().map(key -> key.line).toList());
  }

  /** After a sent message, this node continues the exchange with short delays. */
  private void continueExchange(long now) {
    exchangeUntil = now + 2 * sender.delays().window();
  }

  boolean isOutOfSync() {
    return outOfSync || (orders != null && orders.outOfSync);
  }
}
