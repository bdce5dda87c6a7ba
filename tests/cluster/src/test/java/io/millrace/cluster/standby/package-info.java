/** Switches between two real clusters, under the load of Kafka's clients. */
@NullMarked
package io.millrace.cluster.standby;

import org.jspecify.annotations.NullMarked;
