/** How the command {@code etcd} numbers and delivers a change that {@code etcdctl} reports. */
@NullMarked
package io.github.serfhandler.app.etcd;

import org.jspecify.annotations.NullMarked;
