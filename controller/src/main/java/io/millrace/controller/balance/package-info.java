/**
 * Leader balancing, based on the brokers' load reports and the metadata. The code is pure, so it can be tested over
 * hours of virtual time.
 *
 * <pre>
 * brokers ── LoadUpdate, every few seconds ──▶ Controller ── LeaderBalancer.plan ──▶ LeaderMoves
 * </pre>
 */
@NullMarked
package io.millrace.controller.balance;

import org.jspecify.annotations.NullMarked;
