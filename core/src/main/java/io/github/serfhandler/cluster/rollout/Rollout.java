package io.github.serfhandler.cluster.rollout;

import io.github.serfhandler.cluster.rollout.BatchPlanner.Place;
import io.github.serfhandler.cluster.rollout.BatchResponse.State;
import io.github.serfhandler.cluster.rollout.Peers.Peer;
import io.github.serfhandler.config.Key;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Leads the rollout of one version: asks all nodes whether they accept it, lends it to one of them,
 * then to more, and says when to publish it. Has neither clock nor network: every {@link #ROUND}
 * the caller passes the {@link #members}, does the next {@link #step}, and passes on the {@link
 * #answered answers}. Not thread-safe.
 *
 * <p>The next turn starts only after every node that has the version has said that all has worked
 * for the time of proof, and while all of them are there. If one rejects the version, gives it back
 * or does not answer in time, all give it back, the last turn first, and wait for each other again:
 * the next turn goes when all others work, or are known to be broken. The last instance of a
 * service in use does not restart while others are drained, see {@link Peers#obstacle}.
 *
 * <p>Nothing has to survive: if this ends in the middle, the nodes give the version back by
 * themselves, see {@link RolloutParticipant}; a new object continues where this one ended.
 */
public final class Rollout {
  /** The time between two steps. */
  public static final Duration ROUND = Duration.ofSeconds(2);

  /** How long each turn must work before the next, unless somebody says otherwise. */
  public static final Duration SOAK = Duration.ofSeconds(10);

  /** How long a node may take until it works, unless somebody says otherwise. */
  public static final Duration TIMEOUT = Duration.ofMinutes(2);

  /** One question does not reach all nodes. */
  private static final int QUESTIONS = 5;

  /** A node that has not answered so many is of an older version, or does not run it. */
  private static final int MAX_QUESTIONS = 10;

  /** The same if another publisher of this version may just have ended. */
  private static final int QUESTIONS_TO_SUCCEED =
      (int) (RolloutParticipant.SUCCESSION.toSeconds() / ROUND.toSeconds()) + 2;

  /** What a node says that has never had the version. */
  private static final Set<State> WITHOUT_IT =
      EnumSet.of(State.READY, State.FETCHING, State.REJECTED, State.OTHER);

  /** How often who ends a rollout says so, before the nodes give the version back. */
  private static final int TAKEOVERS = 3;

  /** How long a node may be silent about a version beyond the time in which it has to work. */
  private static final long SILENCE_NANOS = Duration.ofSeconds(20).toNanos();

  /** For how long an answer shows that a node is there. */
  private static final long RECENT_NANOS = ROUND.multipliedBy(2).toNanos();

  /**
   * A member of the cluster. Immutable.
   *
   * @param isAlive whether Serf reaches it
   * @param services its services that are in use, one entry for each instance
   * @param down its services that are drained or do not work
   */
  public record Member(String name, boolean isAlive, List<String> services, List<String> down) {
    public Member {
      services = List.copyOf(services);
      down = List.copyOf(down);
    }
  }

  /**
   * A turn, for people. Immutable.
   *
   * @param number from 1
   * @param nodes the nodes in their order
   * @param took the nanoseconds until all of them had worked for long enough
   * @param doubt what proves nothing on one of them, because it did not work before; else empty
   */
  public record Turn(int number, List<String> nodes, long took, String doubt) {}

  /**
   * A node on which the version did not work, for people. Immutable.
   *
   * @param turn the number of its turn
   * @param reason in the words of the node
   */
  public record FailedTurn(int turn, String node, String reason) {}

  /** What has prevented a publication, for who decides whether to try it again. */
  public enum End {
    /** Somebody else leads it, or has published or tries another version. */
    BUSY,
    /** Some nodes are missing, or do not accept the version. */
    NOT_NOW,
    /** It did not work, or somebody has taken it back. */
    FAILED
  }

  /** What the caller has to do. */
  public enum Kind {
    /** Send a {@link BatchQuery} with this window and turn. */
    ASK,
    /** Publish the version to all nodes, and end. */
    PUBLISH,
    /** End; {@link #failure} says why. */
    END
  }

  /**
   * The next step. Immutable.
   *
   * @param expected the nodes that have to answer; a question can leave out all others
   */
  public record Step(Kind kind, Window window, int turn, Set<String> expected) {
    private static Step of(Kind kind) {
      return new Step(kind, Window.QUESTION, 0, Set.of());
    }
  }

  private enum Phase {
    ASKING,
    LENDING,
    /** It has to be taken back from the next step on. */
    FAILED,
    RETURNING,
    /** It has ended, and all nodes have given the version back. */
    RETURNED,
    ENDED
  }

  /** Who wants it, and what for. */
  private enum Purpose {
    COMMAND,
    /** See {@link #ofStore}. */
    STORE,
    /** The same for a store that was not followed before. */
    NEW_STORE,
    /** See {@link #ofReturn}. */
    RETURN
  }

  /**
   * Why the version will not be published. Immutable.
   *
   * @param turn the node on which it did not work; null if it has not failed on one
   * @param isNumberUsed see {@link Rollout#isNumberUsed}
   */
  private record Failure(End end, String reason, @Nullable FailedTurn turn, boolean isNumberUsed) {
    Failure(End end, String reason) {
      this(end, reason, null, false);
    }
  }

  private final Key key;
  private final Purpose purpose;
  private final long soakSeconds;
  private final long timeoutNanos;
  private final Peers peers;
  private final List<Turn> turns = new ArrayList<>();

  private Phase phase = Phase.ASKING;
  private int questions;
  private Window window = Window.QUESTION;
  private int turn;

  /** The nodes of the turn that is on its way, forward or back, in their order. */
  private List<Peer> current = List.of();

  private long startedAt;

  /** Since when the next turn could begin; null while the current one is on its way. */
  private @Nullable Long provenAt;

  private int planned;

  /** Whether the last message was a question in the middle of a turn. */
  private boolean wasQuestion;

  /** The nodes of the next turn that were asked whether they are still there. */
  private List<Peer> quiet = List.of();

  /** Null as long as the version may be published. The first one counts. */
  private @Nullable Failure failure;

  /** The nodes that have said that they work with the old version again. */
  private final List<String> returned = new ArrayList<>();

  private int takeovers;

  /** Since when there is an {@link Peers#obstacle}; null while there is none. */
  private @Nullable Long blockedSince;

  /**
   * Creates a rollout that begins with the first step.
   *
   * @param soak how long each turn must work before the next
   * @param timeout how long a node may take until all works
   */
  public Rollout(Key key, Duration soak, Duration timeout) {
    this(key, Purpose.COMMAND, soak, timeout);
  }

  private Rollout(Key key, Purpose purpose, Duration soak, Duration timeout) {
    this.key = key;
    this.purpose = purpose;
    this.peers = new Peers(key);
    this.soakSeconds = soak.toSeconds();
    this.timeoutNanos = timeout.toNanos();
  }

  /**
   * Returns one that only ends the rollout of a version, whoever leads it: all nodes give it back,
   * in turns.
   */
  public static Rollout ofReturn(Key key) {
    return new Rollout(key, Purpose.RETURN, Duration.ZERO, RolloutParticipant.SILENCE);
  }

  /**
   * Returns one that nobody has demanded, because it is for a change in a store. It does not try
   * again what did not work. A key that no node has yet takes no turns if no file and no rule uses
   * it.
   *
   * @param isFirst whether a new key never takes turns, because the store was not followed before
   */
  public static Rollout ofStore(Key key, Duration soak, Duration timeout, boolean isFirst) {
    return new Rollout(key, isFirst ? Purpose.NEW_STORE : Purpose.STORE, soak, timeout);
  }

  private boolean isReturn() {
    return purpose == Purpose.RETURN;
  }

  private boolean isOfStore() {
    return purpose == Purpose.STORE || purpose == Purpose.NEW_STORE;
  }

  /** Takes the members that belong to the product, those that have failed included. */
  public void members(Collection<Member> members, long now) {
    peers.update(members, now);
    current = current.stream().filter(peer -> peers.get(peer.name) != null).toList();
  }

  /** Takes the members that have only Serf: nobody asks them, or keeps a place in a turn free. */
  void serfOnly(Set<String> names) {
    peers.all().forEach(peer -> peer.hasOnlySerf = peer.isNew && names.contains(peer.name));
  }

  /** Takes the answer of a node. */
  public void answered(String node, BatchResponse answer, long now) {
    Peer peer = peers.get(node);
    if (peer == null) {
      return;
    }
    boolean isFirst = peer.answer == null || peer.isFetching();
    peer.answer = answer;
    peer.questions = 0;
    peer.isNew = false;
    if (!peer.isFetching()) { // Else it would not be late, however long that takes.
      peer.heardAt = now;
    }
    if (isFirst || !WITHOUT_IT.contains(answer.state())) {
      peer.position = Window.position(node, key, answer.usesKey());
    }
    peer.isOffered |=
        answer.state() == State.LENT
            || (isReturn() && (answer.state() == State.BUSY || isGoingBack(answer)));
    turn = peer.isOffered ? Math.max(turn, answer.turn()) : turn;
    if (phase == Phase.LENDING) {
      switch (answer.state()) {
        case BUSY -> end(End.BUSY, "somebody else leads it now, or has ended it");
        case REJECTED -> {
          peer.isOffered = false;
          fail(End.FAILED, rejection(node, answer));
        }
        case OTHER -> {
          peer.isOffered = false;
          fail(End.BUSY, answer.reason());
        }
        case RETURNED -> {
          End how = answer.isFaulty() ? End.FAILED : End.NOT_NOW;
          if (answer.reason().isEmpty()) {
            end(how, "somebody else has ended it");
          } else {
            failed(how, node, answer.reason(), describeFault(node, answer));
          }
        }
        case READY -> {
          if (isFaulty(answer)) {
            fail(End.FAILED, describeFault(node, answer));
          } else if (!current.contains(peer)) {
            peer.isOffered = false; // It has lost its disk since its turn, and gets another one.
          }
        }
        default -> {}
      }
    }
  }

  /** Ends the rollout, because those who use a service of a node do not reach it any more. */
  void unreached(String node, String reason) {
    failed(End.FAILED, node, reason, "it failed on %s: %s".formatted(node, reason));
  }

  private boolean isFaulty(BatchResponse answer) {
    return isOfStore() && answer.isFaulty();
  }

  private static String describeFault(String node, BatchResponse answer) {
    return answer.reason().isEmpty()
        ? "somebody has taken it back"
        : "it failed on %s: %s".formatted(node, answer.reason());
  }

  private void failed(End how, String node, String reason, String text) {
    int number =
        turns.stream()
            .filter(one -> one.nodes().contains(node))
            .mapToInt(Turn::number)
            .findAny()
            .orElse(turn);
    fail(new Failure(how, text, new FailedTurn(number, node, reason), false));
  }

  private static String rejection(String node, BatchResponse answer) {
    return "%s rejects it: %s".formatted(node, answer.reason());
  }

  private static String describeFetching(String node, BatchResponse answer) {
    return "%s does not get its content: %s".formatted(node, answer.reason());
  }

  /** Ends this without a message: the nodes listen to somebody else by now. */
  private void end(End how, String reason) {
    failure = new Failure(how, reason);
    phase = Phase.ENDED;
  }

  /** Ends the rollout: the nodes give the version back. */
  public void fail(String reason) {
    fail(End.NOT_NOW, reason);
  }

  private void fail(End how, String reason) {
    fail(new Failure(how, reason));
  }

  private void fail(Failure found) {
    failure = failure == null ? found : failure;
    if (phase == Phase.ASKING || phase == Phase.LENDING) {
      phase = Phase.FAILED;
    }
  }

  /** Returns why the version will not be published; empty as long as it may be. */
  public Optional<String> failure() {
    return Optional.ofNullable(failure).map(Failure::reason);
  }

  /** Returns how it has ended, or will end; empty as long as the version may be published. */
  public Optional<End> end() {
    return Optional.ofNullable(failure).map(Failure::end);
  }

  /** Returns the node on which the version did not work; empty if it has not failed on one. */
  public Optional<FailedTurn> failedTurn() {
    return Optional.ofNullable(failure).map(Failure::turn);
  }

  /** Returns the nodes that have had the version and work with the old one again. */
  public List<String> returned() {
    return Collections.unmodifiableList(returned);
  }

  /** Returns whether all nodes have given back what some may have had. */
  boolean isTakenBack() {
    return phase == Phase.RETURNED && (isReturn() || turn > 0);
  }

  /**
   * Returns whether this ended because nodes have had the number before, so that the content needs
   * a higher one.
   */
  public boolean isNumberUsed() {
    return failure != null && failure.isNumberUsed;
  }

  /** Returns the turns that have worked. */
  public List<Turn> turns() {
    return Collections.unmodifiableList(turns);
  }

  /**
   * Returns a node that waits for the content, or for another node, and why; empty if none does.
   */
  public Optional<String> fetching() {
    return peers.all().stream()
        .filter(Peer::isFetching)
        .map(peer -> describeFetching(peer.name, Objects.requireNonNull(peer.answer)))
        .findFirst()
        .or(() -> isBlocked() ? peers.obstacle(/* isFinal= */ false) : Optional.empty());
  }

  /** Returns whether all nodes with the version work, and the next ones have to wait. */
  private boolean isBlocked() {
    return phase == Phase.LENDING
        && blockedSince != null
        && peers.all().stream().filter(peer -> peer.isOffered).allMatch(this::isProven);
  }

  /** Returns the nodes of the turn that is on its way. */
  public List<String> current() {
    return current.stream().map(peer -> peer.name).toList();
  }

  /** Returns how many turns there will be if all goes well; known with the first one. */
  public int planned() {
    return planned;
  }

  /** Returns how many nodes take part. */
  public int nodes() {
    return peers.participants().size();
  }

  /** Returns how many nodes the product has. */
  public int size() {
    return peers.all().size();
  }

  /** Returns the nodes that may still have the version. */
  public List<String> having() {
    return peers.places(peer -> peer.isOffered).stream().map(Place::node).toList();
  }

  /** Returns what to do now. */
  public Step step(long now) {
    quiet = List.of();
    if (isReturn() && takeovers < TAKEOVERS) {
      takeovers++;
      return new Step(Kind.ASK, Window.TAKEOVER, 0, Set.of());
    }
    if (phase == Phase.ASKING) {
      List<Peer> open = peers.all().stream().filter(Peer::isOpen).toList();
      boolean isBusy = !isReturn() && open.stream().anyMatch(Peer::takesPart);
      if ((questions == 0 && !peers.all().isEmpty())
          || (questions < (isBusy ? QUESTIONS_TO_SUCCEED : QUESTIONS) && !open.isEmpty())) {
        questions++;
        return question(open);
      }
      begin();
      if (phase == Phase.LENDING
          && isOfStore()
          && peers.participants().stream().allMatch(this::isUnused)) {
        phase = Phase.ENDED;
        return Step.of(Kind.PUBLISH);
      }
    }
    if (phase == Phase.LENDING) {
      checkObstacle(now);
    }
    if (phase == Phase.LENDING) {
      boolean isProven = isProven(now);
      List<Peer> open = isProven ? peers.silent(QUESTIONS) : unheard();
      wasQuestion = !wasQuestion && !open.isEmpty();
      if (wasQuestion) {
        return question(open);
      }
      provenAt = !isProven ? null : provenAt == null ? (Long) now : provenAt;
      quiet = provenAt == null ? List.of() : quiet(provenAt - RECENT_NANOS);
      if (!quiet.isEmpty()) {
        wasQuestion = true;
        Window both = new Window(window.after(), quiet.get(quiet.size() - 1).position, null);
        quiet.addAll(current); // Somebody else may lead them by now.
        return question(quiet, both);
      }
      if (isProven && !next(now)) {
        phase = Phase.ENDED;
        return Step.of(Kind.PUBLISH);
      }
    }
    if (phase == Phase.FAILED) {
      phase = Phase.RETURNING;
      window = Window.TAKEOVER; // Nobody gets it any more.
      current = List.of();
      startedAt = now;
    }
    if (phase == Phase.RETURNING) {
      List<Peer> others = takeBack(now);
      wasQuestion = !wasQuestion && !others.isEmpty();
      if (wasQuestion) {
        return question(others);
      }
    }
    return phase == Phase.ENDED || phase == Phase.RETURNED
        ? Step.of(Kind.END)
        : new Step(Kind.ASK, window, turn, Set.copyOf(current()));
  }

  private boolean isUnused(Peer peer) {
    BatchResponse answer = peer.answer;
    return answer != null
        && answer.isNew()
        && !peer.isOffered
        && (purpose == Purpose.NEW_STORE || !answer.usesKey());
  }

  /** Returns whether all have answered the last question before a turn, so that it can begin. */
  boolean isAnswered() {
    return phase == Phase.ASKING
        ? questions > 0 && peers.all().stream().noneMatch(Peer::isOpen)
        : !quiet.isEmpty() && quiet.stream().allMatch(peer -> peer.questions == 0);
  }

  private static Step question(Collection<Peer> asked) {
    return question(asked, Window.QUESTION);
  }

  private static Step question(Collection<Peer> asked, Window window) {
    asked.forEach(peer -> peer.questions++);
    return new Step(
        Kind.ASK,
        window,
        0,
        asked.stream().map(peer -> peer.name).collect(Collectors.toUnmodifiableSet()));
  }

  /**
   * Returns the nodes to ask while a turn is on its way: those that have not answered yet, and
   * those of earlier turns whose last answer was that something does not work.
   */
  private List<Peer> unheard() {
    List<Peer> open = new ArrayList<>(peers.silent(MAX_QUESTIONS));
    for (Peer peer : peers.all()) {
      if (peer.isOffered && peer.isAlive && !current.contains(peer) && !isProven(peer)) {
        open.add(peer);
      }
    }
    return open;
  }

  /**
   * Returns the nodes of the next turn that have not answered since this time, in their order: they
   * may have ended. Once they have the version, their silence counts as a failure. So one that does
   * not answer now does not take part any more.
   */
  private List<Peer> quiet(long since) {
    List<Peer> quiet = new ArrayList<>();
    boolean isChanged = false;
    for (Peer peer : peers.at(peers.choose())) {
      if (!peer.isFetching() && peer.heardAt - since < 0) {
        if (peer.questions < MAX_QUESTIONS) {
          quiet.add(peer);
        } else {
          peer.answer = null;
          isChanged = true;
        }
      }
    }
    return isChanged ? quiet(since) : quiet;
  }

  /** Evaluates the first answers. */
  private void begin() {
    if (isReturn()) {
      phase = Phase.FAILED;
      return;
    }
    phase = Phase.LENDING;
    for (Peer peer : peers.participants()) {
      BatchResponse answer = peer.answer;
      if (answer != null && isFaulty(answer)) {
        fail(End.FAILED, describeFault(peer.name, answer)); // Nobody may lead those that have it.
        return;
      }
    }
    failure = refusal();
    if (failure != null) {
      // Whoever has lent it goes on, or the nodes give it back by themselves.
      phase = Phase.ENDED;
      return;
    }
    List<Place> having = peers.places(peer -> peer.isOffered);
    String last = having.isEmpty() ? Window.FIRST : having.get(having.size() - 1).position();
    window = new Window(last, last, last);
    planned = turn + peers.turnsLeft();
    if (peers.participants().stream().anyMatch(Rollout::hasPart)) {
      // They would get the other keys only with the publication, all together.
      fail(End.BUSY, "some of the keys are on their way already");
    }
  }

  /** Returns why no turn may begin after the first answers; null if one may. */
  private @Nullable Failure refusal() {
    String reason = null;
    End end = End.NOT_NOW;
    boolean isNumberUsed = false;
    for (Peer peer : peers.participants()) {
      BatchResponse answer = Objects.requireNonNull(peer.answer);
      switch (answer.state()) {
        case RETURNED -> {
          isNumberUsed = true;
          reason = peer.name + " has given this version back";
        }
        case BUSY, OTHER -> {
          end = End.BUSY;
          reason = answer.reason();
        }
        case REJECTED -> reason = rejection(peer.name, answer);
        case FETCHING -> reason = describeFetching(peer.name, answer);
        default -> {}
      }
    }
    if (reason == null) {
      reason = peers.obstacle(/* isFinal= */ true).orElse(null);
    }
    if (reason == null && peers.participants().isEmpty()) {
      reason = peers.all().isEmpty() ? "no node belongs to " + key.product() : "no node answers";
    }
    return reason == null ? null : new Failure(end, reason, null, isNumberUsed);
  }

  private static boolean hasPart(Peer peer) {
    return peer.answer != null && peer.answer.hasPart();
  }

  private void checkObstacle(long now) {
    Optional<String> obstacle = peers.obstacle(/* isFinal= */ false);
    if (obstacle.isEmpty()) {
      blockedSince = null;
    } else if (blockedSince == null) {
      blockedSince = now;
    } else if (now - blockedSince > timeoutNanos) {
      fail(End.NOT_NOW, obstacle.get());
    }
  }

  private boolean isProven(Peer peer) {
    BatchResponse answer = peer.answer;
    return peer.isAlive
        && answer != null
        && answer.state() == State.LENT
        && answer.worksFor(soakSeconds);
  }

  /**
   * Returns whether a node that does not work since then is broken, or does not answer any more.
   */
  private boolean isLate(long since, long now) {
    return now - since > timeoutNanos + SILENCE_NANOS;
  }

  /** Returns whether the version has worked for long enough on all nodes that have it. */
  private boolean isProven(long now) {
    boolean isProven = blockedSince == null;
    for (Peer peer : peers.all()) {
      if (peer.isOffered) {
        boolean works = isProven(peer);
        isProven &= works;
        if (!works && isLate(peer.heardAt, now)) {
          BatchResponse answer = peer.answer;
          if (answer != null && peer.isFetching()) {
            fail(End.NOT_NOW, describeFetching(peer.name, answer));
          } else {
            failed(
                End.NOT_NOW, // It may have ended for another reason.
                peer.name,
                "no answer any more",
                peer.name + " does not answer any more");
          }
        }
      }
    }
    return isProven && phase == Phase.LENDING;
  }

  /** Starts the next turn; returns false if all nodes have the version. */
  private boolean next(long now) {
    if (!current.isEmpty()) {
      turns.add(new Turn(turn, current(), now - startedAt, doubt()));
      current = List.of();
    }
    provenAt = null;
    List<Place> chosen = peers.choose();
    if (chosen.isEmpty()) {
      return false;
    }
    String until = chosen.get(chosen.size() - 1).position();
    window = new Window(peers.before(chosen.get(0)), until, later(until, window.keep()));
    turn++;
    startedAt = now;
    current = peers.at(chosen);
    for (Peer peer : current) {
      peer.isOffered = true;
      peer.heardAt = now;
    }
    return true;
  }

  private String doubt() {
    for (Peer peer : current) {
      if (peer.answer != null && !peer.answer.reason().isEmpty()) {
        return "on %s, %s".formatted(peer.name, peer.answer.reason());
      }
    }
    return "";
  }

  private static String later(String position, @Nullable String other) {
    return other == null || position.compareTo(other) > 0 ? position : other;
  }

  /**
   * Lets the next nodes give the version back, the last ones first. As on the way forward, they
   * wait until all others work, or are known to be broken.
   *
   * @return the others that do not work yet
   */
  private List<Peer> takeBack(long now) {
    boolean isLate = isLate(startedAt, now);
    for (Peer peer : current) {
      if (peer.isOffered) {
        BatchResponse answer = peer.heardAt > startedAt ? peer.answer : null;
        peer.isOffered = !isBack(answer);
        if (!peer.isOffered && answer != null && answer.state() == State.RETURNED) {
          returned.add(peer.name);
        } else if (peer.isOffered && peer.isAlive && !isLate) {
          return List.of();
        }
      }
    }
    current.forEach(peer -> peer.isOffered = false);
    List<Place> having = new ArrayList<>(peers.places(peer -> peer.isOffered));
    boolean hasBegun = !window.equals(Window.TAKEOVER);
    if (hasBegun || !having.isEmpty()) { // Who does not answer may have it as well.
      peers.silentPlaces().stream()
          .filter(place -> place.position().compareTo(window.after()) <= 0)
          .forEach(having::add);
    }
    if (having.isEmpty()) {
      phase = Phase.RETURNED;
      return List.of();
    }
    having.sort(Peers.ORDER.reversed());
    // At once where the version does not work: that takes nothing away.
    List<Place> broken = having.stream().takeWhile(place -> isBroken(place.node())).toList();
    List<Place> chosen =
        broken.isEmpty()
            ? peers.allInUse().first(having.stream().map(Place::inUse).toList(), having.size())
            : broken;
    Set<String> next = chosen.stream().map(Place::node).collect(Collectors.toSet());
    List<Peer> others =
        peers.all().stream()
            .filter(peer -> peer.isAlive && isBroken(peer.name) && !next.contains(peer.name))
            .toList();
    boolean isLast =
        peers.places(peer -> next.contains(peer.name)).stream().anyMatch(peers.order()::isLast);
    if (!isLate && (isLast || !others.isEmpty())) {
      return others;
    }
    others.forEach(peer -> peer.isOffered = false); // They are broken.
    String keep =
        having.size() == chosen.size() ? Window.FIRST : having.get(chosen.size()).position();
    window = new Window(keep, chosen.get(0).position(), keep);
    current = peers.at(chosen);
    startedAt = now;
    return List.of();
  }

  /** Returns whether a node does not work since it was offered the version, as far as is known. */
  private boolean isBroken(String node) {
    Peer peer = peers.get(node);
    return peer != null && peer.isOffered && peer.answer != null && !peer.answer.worksFor(0);
  }

  /** Returns whether a node has given the version back, and does not work yet. */
  private static boolean isGoingBack(BatchResponse answer) {
    return answer.state() == State.RETURNED && !answer.worksFor(0);
  }

  /** Returns whether a node works with the old version, which it may never have left. */
  private static boolean isBack(@Nullable BatchResponse answer) {
    return answer != null
        && answer.state() != State.LENT
        && answer.state() != State.BUSY
        && !isGoingBack(answer);
  }
}
