package io.github.serfhandler.network.ui;

import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.files.managed.GroupStatus;
import io.github.serfhandler.handler.dispatch.HandlerStatus;
import io.github.serfhandler.source.watch.SourceStatus;
import java.util.List;
import java.util.function.Supplier;

/**
 * What this process does for its node, each part as it is now. Immutable; any thread may ask.
 *
 * @param files the files with a check, a reload or a delay, by their reload
 * @param handlers the handlers of events
 * @param sources the followed stores
 * @param rollouts the versions of configuration that are on their way to the nodes
 */
public record LocalStatus(
    Supplier<List<GroupStatus>> files,
    Supplier<List<HandlerStatus>> handlers,
    Supplier<List<SourceStatus>> sources,
    Supplier<List<RolloutProgress>> rollouts) {
  /** Before the work has started. */
  public static final LocalStatus NONE = new LocalStatus(List::of, List::of, List::of, List::of);
}
