/**
 * The handlers of Kafka's requests for consumer groups and their offsets.
 *
 * <p>In the classic protocol (JoinGroup, SyncGroup, Heartbeat), one member computes the assignment. In the consumer
 * protocol (ConsumerGroupHeartbeat, KIP-848), the coordinator does. One group can have members of both, so that an
 * application can change its protocol with a rolling restart (docs/dev/coordinators.md#classic-groups). They share
 * the offset APIs, where one field holds either the generation or the member epoch.
 *
 * <p>FindCoordinator also serves transactional ids, and ListGroups and DeleteGroups also cover share groups.
 */
@NullMarked
package io.millrace.broker.listener.kafka.group;

import org.jspecify.annotations.NullMarked;
