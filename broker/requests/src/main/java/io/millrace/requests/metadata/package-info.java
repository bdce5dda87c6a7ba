/**
 * The lookup of topics, leaders and high watermarks for the operations, and their conversion to response messages.
 */
@NullMarked
package io.millrace.requests.metadata;

import org.jspecify.annotations.NullMarked;
