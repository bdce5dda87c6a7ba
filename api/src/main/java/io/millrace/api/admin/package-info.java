/**
 * The operations that describe and change topics, brokers and the cluster: {@code AdminApi},
 * {@code ClusterAdminApi} and {@code ClusterApi}.
 */
@NullMarked
package io.millrace.api.admin;

import org.jspecify.annotations.NullMarked;
