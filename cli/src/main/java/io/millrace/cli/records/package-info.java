/**
 * The commands that write and read records: {@code ProduceCommand}, {@code ConsumeCommand} and {@code BenchCommand}.
 */
@NullMarked
package io.millrace.cli.records;

import org.jspecify.annotations.NullMarked;
