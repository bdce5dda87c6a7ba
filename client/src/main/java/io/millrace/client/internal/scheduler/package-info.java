/** The implementation of delayed messages and half messages. Not part of the public API. */
@NullMarked
package io.millrace.client.internal.scheduler;

import org.jspecify.annotations.NullMarked;
