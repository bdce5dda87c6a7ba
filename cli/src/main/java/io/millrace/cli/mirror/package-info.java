/**
 * The {@code millrace mirror} command. Its engine is in {@code io.millrace.copy.mirror}.
 */
@NullMarked
package io.millrace.cli.mirror;

import org.jspecify.annotations.NullMarked;
