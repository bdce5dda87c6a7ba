/**
 * The operations on consumer groups and committed offsets. Start with {@code GroupApi}.
 */
@NullMarked
package io.millrace.requests.group;

import org.jspecify.annotations.NullMarked;
