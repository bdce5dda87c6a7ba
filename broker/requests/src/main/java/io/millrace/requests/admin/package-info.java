/**
 * The operations that describe and change topics, brokers and the cluster: {@code AdminApi},
 * {@code ClusterAdminApi} and {@code ClusterApi}.
 */
@NullMarked
package io.millrace.requests.admin;

import org.jspecify.annotations.NullMarked;
