/** Micrometer meters for the clients. An application that uses this package adds {@code micrometer-core} itself. */
@NullMarked
package io.millrace.client.metrics;

import org.jspecify.annotations.NullMarked;
