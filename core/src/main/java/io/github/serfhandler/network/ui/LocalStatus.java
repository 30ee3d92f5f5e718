package io.github.serfhandler.network.ui;

import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.files.managed.GroupStatus;
import io.github.serfhandler.handler.dispatch.HandlerStatus;
import io.github.serfhandler.source.watch.SourceStatus;
import java.util.List;
import java.util.function.Supplier;

/**
 * Suppliers of the current status of this node's subsystems. Immutable; any thread may call the
 * suppliers.
 *
 * @param files the files with a check, a reload or a delay, grouped by reload command
 * @param handlers the event handlers
 * @param sources the configuration sources
 * @param rollouts the rolling updates in progress
 */
public record LocalStatus(
    Supplier<List<GroupStatus>> files,
    Supplier<List<HandlerStatus>> handlers,
    Supplier<List<SourceStatus>> sources,
    Supplier<List<RolloutProgress>> rollouts) {
  /** The empty status, which applies before the subsystems have started. */
  public static final LocalStatus NONE = new LocalStatus(List::of, List::of, List::of, List::of);
}
