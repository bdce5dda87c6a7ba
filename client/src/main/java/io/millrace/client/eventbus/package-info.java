/** Typed JSON events on key-ordered share groups. Needs {@code jackson-databind} and {@code jackson-datatype-jsr310}. */
@NullMarked
package io.millrace.client.eventbus;

import org.jspecify.annotations.NullMarked;
