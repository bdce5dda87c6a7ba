/**
 * The state machines that run on the leaders of internal topics. Start with {@code runtime}, and then read
 * {@code route}, which is the smallest.
 *
 * <ul>
 *   <li>{@code group}, {@code transaction}, {@code share}, {@code scheduler}, {@code route}: one coordinator each, with
 *       its pure logic in a subpackage {@code state}
 *   <li>{@code format}: the classes that are generated from this module's {@code .proto} files
 *   <li>{@code transfer}, {@code filter}: reads, writes and filters users' records for the coordinators
 * </ul>
 */
@NullMarked
package io.millrace.coordinator;

import org.jspecify.annotations.NullMarked;
