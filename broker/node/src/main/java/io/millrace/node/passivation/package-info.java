/**
 * The passivation of idle replicas (docs/design/partitions.md#passivation). Each replica of a user's topic has a
 * {@code ReplicaProxy}, which receives its messages whether it runs or not. {@code Passivator} decides when replicas
 * are checked and may wake, and {@code ReportExchange} keeps the brokers informed of each other's replicas. Start
 * reading at {@link io.millrace.raft.passivation.Passivation}, which has the rules.
 */
@NullMarked
package io.millrace.node.passivation;

import org.jspecify.annotations.NullMarked;
