package io.millrace.requests.health;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicSetting;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.partition.metrics.LedPartitions;
import io.millrace.partition.replica.api.RemoteStatus;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.ByteSize;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The health check of tiered storage. None of its problems makes a broker unready or a replica unusable. */
public final class TieringHealth {
    /** How long a record may wait beyond its topic's upload interval. */
    private static final long OVERDUE_MILLIS_MAX = 120_000;

    private TieringHealth() {}

    /** @param uploads the status of the tiered partitions that this broker leads */
    public static List<Finding> findings(
            int brokerId,
            ClusterMetadata metadata,
            Optional<String> storeProblem,
            Map<ReplicaId, RemoteStatus> uploads,
            LedPartitions leaders) {
        List<Finding> findings = new ArrayList<>();
        storeProblem.ifPresent(
                problem -> findings.add(new Finding(Problem.REMOTE_STORAGE_FAILING, "broker " + brokerId, problem)));
        uploads.forEach((id, status) -> {
            String subject = id.topic() + "-" + id.partition();
            metadata.topic(id.topic())
                    .flatMap(topic -> uploadProblem(status, topic.effectiveSettings()))
                    .ifPresent(problem -> findings.add(new Finding(Problem.REMOTE_UPLOAD_STALLED, subject, problem)));
            leaders.find(id)
                    .flatMap(leader -> leader.remoteFailures().current(leader.logStartOffset()))
                    .ifPresent(failure -> findings.add(new Finding(
                            failure.damaged() ? Problem.REMOTE_OBJECT_DAMAGED : Problem.REMOTE_STORAGE_FAILING,
                            subject,
                            "a read from offset " + failure.offset() + " failed: " + failure.problem())));
        });
        return findings;
    }

    static Optional<String> uploadProblem(RemoteStatus status, Map<String, String> topicSettings) {
        if (status.problem() != null || status.lagMillis() <= OVERDUE_MILLIS_MAX) {
            return Optional.ofNullable(status.problem());
        }
        TopicSettings settings = TopicSettings.of(topicSettings);
        long overdueMillis = status.lagMillis() - settings.number(TopicSetting.REMOTE_UPLOAD_INTERVAL_MS);
        return overdueMillis > OVERDUE_MILLIS_MAX && !settings.isUploadPaused()
                ? Optional.of(ByteSize.format(status.pendingBytes()) + " are not uploaded after "
                        + status.lagMillis() / 1_000 + " s")
                : Optional.empty();
    }
}
