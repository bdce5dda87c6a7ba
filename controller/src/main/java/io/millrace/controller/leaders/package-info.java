/**
 * The part of the controller that changes partition leaders. It keeps the brokers' load reports, runs the pure balancer
 * of the package {@code balance}, and starts one short-lived actor for each leadership transfer, a few at a time.
 */
@NullMarked
package io.millrace.controller.leaders;

import org.jspecify.annotations.NullMarked;
