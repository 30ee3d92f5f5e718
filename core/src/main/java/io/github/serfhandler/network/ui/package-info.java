/**
 * The dashboard: a web page that shows the cluster, and the data for it. {@code app.agent} passes
 * each snapshot to it.
 */
@NullMarked
package io.github.serfhandler.network.ui;

import org.jspecify.annotations.NullMarked;
