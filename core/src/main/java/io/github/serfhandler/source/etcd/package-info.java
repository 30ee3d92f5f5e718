/**
 * The configuration source for etcd, which uses the JSON gateway of the v3 API. {@link
 * io.github.serfhandler.source.etcd.EtcdSource} is created by the composition root.
 */
@NullMarked
package io.github.serfhandler.source.etcd;

import org.jspecify.annotations.NullMarked;
