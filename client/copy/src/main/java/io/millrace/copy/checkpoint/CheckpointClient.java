package io.millrace.copy.checkpoint;

import com.google.common.collect.Maps;
import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Parser;
import io.grpc.MethodDescriptor;
import io.millrace.client.MillraceClient;
import io.millrace.client.common.CallOptions;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.internal.network.StatusTranslator;
import io.millrace.copy.Tasks;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.protobuf.QuotaConversions;
import io.millrace.protocol.v1.BackupServiceGrpc;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.Checkpoint.Topic;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.CommitResult;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.protocol.v1.OffsetGap;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import io.millrace.protocol.v1.StateEntry;
import io.millrace.protocol.v1.StateItem;
import io.millrace.protocol.v1.TakeCheckpointRequest;
import io.millrace.protocol.v1.TopicGaps;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * The checkpoints and the items of one cluster. It keeps the items of the latest checkpoint, so that the next one
 * transfers only those that have changed. Thread-safe, except that one thread at a time may take checkpoints.
 */
public final class CheckpointClient {
    /**
     * How long a checkpoint with unavailable parts is retried. A coordinator refuses at once while its metadata lags,
     * which usually ends within this time.
     */
    private static final long RETRY_MILLIS = 1_000;

    private static final int COMMIT_ATTEMPTS = 5;

    private final MillraceClient client;
    private Map<Long, StateItem> itemsByVersion = Map.of();

    public CheckpointClient(MillraceClient client) {
        this.client = client;
    }

    /**
     * Takes a checkpoint. The parts that the broker could not read are listed in it as unavailable.
     *
     * @param commitPauseMax how long commits may be paused. With zero they are not paused, and the checkpoint can have
     *     parts of transactions.
     */
    public Checkpoint take(Duration commitPauseMax) {
        return take(commitPauseMax, "");
    }

    /** @param linksSince the commit version of an earlier checkpoint, to get the links of the later transactions */
    public Checkpoint take(Duration commitPauseMax, String linksSince) {
        return take(TakeCheckpointRequest.newBuilder()
                .setPauseMillis((int) commitPauseMax.toMillis())
                .setLinksSince(linksSince));
    }

    /** Returns a checkpoint without the offsets of the logs. */
    public Checkpoint readState() {
        return take(TakeCheckpointRequest.newBuilder().setOmitLogs(true));
    }

    /** Returns the topics with the offsets of their logs, and no items. It does not pause commits. */
    public Checkpoint readLogs() {
        return call(TakeCheckpointRequest.newBuilder().setOmitItems(true));
    }

    /** Returns only the topics and the defaults. */
    public Checkpoint readTopics() {
        return call(TakeCheckpointRequest.newBuilder().setOmitLogs(true).setOmitItems(true));
    }

    private Checkpoint take(TakeCheckpointRequest.Builder request) {
        for (long startedMillis = Tasks.nowMillis(); ; Tasks.sleep(RETRY_MILLIS / 20)) {
            ByteBuffer known = ByteBuffer.allocate(itemsByVersion.size() * Long.BYTES);
            itemsByVersion.keySet().forEach(known::putLong);
            Checkpoint taken = call(request.setKnownVersions(ByteString.copyFrom(known.array())));
            List<StateItem> items = taken.getItemsList().stream()
                    .map(item -> itemsByVersion.getOrDefault(item.getVersion(), item))
                    .sorted(Comparator.comparing(StateItem::getKind).thenComparing(StateItem::getName))
                    .toList();
            itemsByVersion = Maps.uniqueIndex(items, StateItem::getVersion);
            if (taken.getUnavailableCount() == 0 || Tasks.nowMillis() - startedMillis > RETRY_MILLIS) {
                return taken.toBuilder().clearItems().addAllItems(items).build();
            }
        }
    }

    /**
     * Returns the checkpoint with the current end offsets for these topics and their dead-letter topics. A scheduled
     * message can be delivered after the checkpoint, but before the caller has read its content. The copy then gets
     * that message only if it includes the delivered record. Transactions that committed since stay excluded.
     */
    public Checkpoint withLaterEnds(Checkpoint checkpoint, Set<String> topics) {
        if (topics.isEmpty()) {
            return checkpoint;
        }
        Checkpoint later = readLogs();
        Checkpoint.Builder result = checkpoint.toBuilder().addAllUnavailable(later.getUnavailableList());
        Map<String, Topic.Builder> byId = Maps.uniqueIndex(result.getTopicsBuilderList(), Topic.Builder::getId);
        for (Topic current : later.getTopicsList()) {
            if (topics.contains(current.getName())
                    || TopicName.deadLetterSource(current.getName())
                            .filter(topics::contains)
                            .isPresent()) {
                Topic.Builder topic = byId.get(current.getId());
                // A new dead-letter topic may have some of the messages, but the checkpoint lacks it. A topic that has
                // replaced a deleted one has none of them, and is ignored.
                if (topic == null && !Checkpoints.topicsOf(checkpoint).containsKey(current.getName())) {
                    result.addUnavailable("topic " + current.getName() + " was created during the checkpoint");
                }
                for (int i = 0; topic != null && i < topic.getPartitionsCount(); i++) {
                    Checkpoint.Log.Builder log = topic.getPartitionsBuilder(i);
                    log.setEnd(Math.max(log.getEnd(), current.getPartitions(i).getEnd())); // -1 if it is unavailable
                }
            }
        }
        return result.build();
    }

    /** One attempt gets the whole timeout, because each step of a checkpoint can wait for a leader. */
    private Checkpoint call(TakeCheckpointRequest.Builder request) {
        var options = CallOptions.DEFAULT.withExtraTime(Duration.ofMillis(request.getPauseMillis()));
        return client.call(BackupServiceGrpc.getTakeCheckpointMethod(), request.build(), options);
    }

    public StateItem read(StateItem.Builder request) {
        return client.call(BackupServiceGrpc.getReadStateMethod(), request.build());
    }

    /** Replaces or deletes an item of a standby. */
    public void write(StateItem item) {
        change(BackupServiceGrpc.getWriteStateMethod(), item);
    }

    public void setGaps(String topic, long topicId, List<OffsetGap> gaps) {
        var request = TopicGaps.newBuilder().setTopic(topic).setTopicId(topicId).addAllGaps(gaps);
        change(BackupServiceGrpc.getImportOffsetGapsMethod(), request.build());
    }

    /**
     * Adds state to a cluster. Restore the records first, and keep the order of the export.
     *
     * @return false if an existing user, quota or share group was kept in place of the entry or a part of it
     * @throws IllegalArgumentException if the entry has an unknown type
     */
    public boolean add(StateEntry entry) {
        switch (entry.getTypeCase()) {
            case OFFSETS -> commit(entry.getOffsets());
            case GROUP_TIMEOUTS -> change(BackupServiceGrpc.getImportGroupTimeoutsMethod(), entry.getGroupTimeouts());
            case GAPS -> change(BackupServiceGrpc.getImportOffsetGapsMethod(), entry.getGaps());
            case ROUTE -> change(BackupServiceGrpc.getImportRouteMethod(), entry.getRoute());
            case SCHEDULED -> change(BackupServiceGrpc.getImportScheduledMessagesMethod(), entry.getScheduled());
            case REVOCATION -> change(SecurityServiceGrpc.getRevokeCertificateMethod(), entry.getRevocation());
            case ACLS -> change(SecurityServiceGrpc.getCreateAclsMethod(), entry.getAcls());
            case SHARE_GROUP, SHARE_LANES -> {
                var part = entry.hasShareLanes() ? entry.getShareLanes() : entry.getShareGroup();
                return !change(BackupServiceGrpc.getImportShareGroupMethod(), part)
                        .getKeptExisting();
            }
            case USER -> {
                try {
                    change(BackupServiceGrpc.getImportUserMethod(), entry.getUser());
                } catch (MillraceException e) {
                    if (e.errorCode() != ErrorCode.USER_ALREADY_EXISTS) {
                        throw e;
                    }
                    return false;
                }
            }
            case QUOTA -> {
                if (client.security().listAllQuotas().containsKey(QuotaConversions.entity(entry.getQuota()))) {
                    return false;
                }
                change(SecurityServiceGrpc.getAlterQuotaMethod(), entry.getQuota());
            }
            case TYPE_NOT_SET -> throw new IllegalArgumentException("the state entry has an unknown type");
        }
        return true;
    }

    private void commit(CommitOffsetsRequest request) {
        for (int attempt = 1; ; attempt++) {
            Optional<CommitResult> failed =
                    change(GroupServiceGrpc.getCommitOffsetsMethod(), request).getResultsList().stream()
                            .filter(CommitResult::hasError)
                            .findFirst();
            if (failed.isEmpty()) {
                return;
            } else if (attempt == COMMIT_ATTEMPTS) {
                throw StatusTranslator.translate(failed.get().getError());
            }
        }
    }

    /** A restore or a copier is the only writer of this state, so it may repeat a change after an unknown outcome. */
    private <Q, R> R change(MethodDescriptor<Q, R> method, Q request) {
        return client.call(method, request, CallOptions.RETRY_LIKE_READ);
    }

    public static <T> T parse(Parser<T> parser, Bytes bytes) {
        try {
            return parser.parseFrom(bytes.asByteBuffer());
        } catch (InvalidProtocolBufferException e) {
            throw new UncheckedIOException(e);
        }
    }
}
