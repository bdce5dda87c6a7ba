/**
 * Addressing of members. A {@code MemberId} names one member of one Raft group, and a {@code MemberRouter} delivers
 * messages to it. The user of the group implements both. Between brokers, a {@code GroupKey} stands for the group.
 */
@NullMarked
package io.millrace.raft.routing;

import org.jspecify.annotations.NullMarked;
