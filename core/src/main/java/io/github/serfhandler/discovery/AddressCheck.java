package io.github.serfhandler.discovery;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.GuardState.Loss;
import io.github.serfhandler.catalog.Node;
import java.util.List;
import java.util.Set;

/** Tells {@link Discovery} which lost nodes have been succeeded at their addresses. */
@FunctionalInterface
public interface AddressCheck {
  /** Finds no node. */
  AddressCheck NONE = (self, catalog, losses, mayBlock) -> Set.of();

  /**
   * Returns the nodes whose instances must no longer be retained.
   *
   * @param losses the losses after the current pass of the guard
   * @param mayBlock whether this is the only pass of a command that writes the files
   */
  Set<String> reassigned(Node self, Catalog catalog, List<Loss> losses, boolean mayBlock);
}
