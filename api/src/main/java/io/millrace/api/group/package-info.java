/**
 * The operations on consumer groups and committed offsets. Start with {@code GroupApi}.
 */
@NullMarked
package io.millrace.api.group;

import org.jspecify.annotations.NullMarked;
