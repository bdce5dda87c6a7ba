package io.millrace.broker.coordinator.group;

import io.millrace.broker.coordinator.group.assign.AssignorRegistry;
import io.millrace.broker.coordinator.group.state.GroupStateMachine;
import io.millrace.broker.security.Authorizer;
import io.millrace.controller.quorum.MetadataView;
import java.util.function.LongSupplier;

/**
 * The settings that all coordinators of a broker share.
 *
 * @param authorizer limits a pattern subscription to the topics that its subscriber may read
 * @param monotonicMillis the clock for sessions
 * @param wallMillis the clock for record timestamps, which are only informational
 * @param checkpointBytes the minimum growth of the log between two checkpoints
 */
public record GroupCoordinatorSettings(
        GroupStateMachine.Limits limits,
        AssignorRegistry assignors,
        MetadataView view,
        Authorizer authorizer,
        LongSupplier monotonicMillis,
        LongSupplier wallMillis,
        long checkpointBytes) {}
