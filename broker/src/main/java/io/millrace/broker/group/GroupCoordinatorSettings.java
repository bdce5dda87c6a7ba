package io.millrace.broker.group;

import io.millrace.broker.group.assign.Assignors;
import io.millrace.broker.group.state.GroupMachine;
import io.millrace.controller.MetadataView;
import java.util.function.LongSupplier;

/**
 * The settings that all coordinators of a broker share.
 *
 * @param monotonicMillis the clock for sessions
 * @param wallMillis the clock for record timestamps, which are only informational
 * @param checkpointBytes the minimum growth of the log between two checkpoints
 */
public record GroupCoordinatorSettings(
        GroupMachine.Limits limits,
        Assignors assignors,
        MetadataView view,
        LongSupplier monotonicMillis,
        LongSupplier wallMillis,
        long checkpointBytes) {}
