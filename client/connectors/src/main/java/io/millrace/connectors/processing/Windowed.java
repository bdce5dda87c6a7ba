package io.millrace.connectors.processing;

/**
 * The aggregate of one key in one window. Times are milliseconds since the Unix epoch.
 *
 * @param startMillis inclusive
 * @param endMillis exclusive
 */
public record Windowed<A>(long startMillis, long endMillis, A value) {}
