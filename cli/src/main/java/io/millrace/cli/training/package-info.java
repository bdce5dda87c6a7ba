/** The training run of {@code millrace class-archives}. Start with {@code Training}. */
@NullMarked
package io.millrace.cli.training;

import org.jspecify.annotations.NullMarked;
