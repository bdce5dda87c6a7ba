package io.millrace.broker.offline;

import io.millrace.node.storage.DataDirectory;
import java.io.IOException;
import java.util.List;

/**
 * The recovery of the metadata after an operator has accepted a restore from volume snapshots
 * (docs/dev/recovery.md#accepting-a-restore). It is that of {@code millrace recover} with this broker as the only
 * survivor, but keeps the cluster id. The old voters need no fencing, because too many of them wait for a reset to
 * form a majority.
 */
public final class RestoreAcceptance {
    private RestoreAcceptance() {}

    /** Makes this broker the only metadata voter, and declares all others lost. Its logs must be closed. */
    public static void apply(DataDirectory directory) throws IOException {
        RecoveryRequest request = new RecoveryRequest(List.of(SurvivorReport.of(directory)), true);
        RecoveryPlan plan = RecoveryPlan.of(request);
        RecoveryExecutor.begin(directory, request);
        RecoveryExecutor.apply(directory, plan);
    }
}
