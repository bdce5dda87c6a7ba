package io.millrace.client.internal.admin;

import io.grpc.MethodDescriptor;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryingCaller;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.v1.AclBinding;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.BackupServiceGrpc;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.CommittedOffset;
import io.millrace.protocol.v1.CreateAclsRequest;
import io.millrace.protocol.v1.DescribeScheduledMessageRequest;
import io.millrace.protocol.v1.ExportShareGroupRequest;
import io.millrace.protocol.v1.ExportShareGroupResponse;
import io.millrace.protocol.v1.ExportUsersRequest;
import io.millrace.protocol.v1.FetchOffsetsRequest;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.protocol.v1.ListAclsRequest;
import io.millrace.protocol.v1.ListGroupsRequest;
import io.millrace.protocol.v1.ListRevokedCertificatesRequest;
import io.millrace.protocol.v1.ListRoutesRequest;
import io.millrace.protocol.v1.ListScheduledMessagesRequest;
import io.millrace.protocol.v1.ListScheduledMessagesResponse;
import io.millrace.protocol.v1.ListShareGroupsRequest;
import io.millrace.protocol.v1.ListTopicsRequest;
import io.millrace.protocol.v1.QueueServiceGrpc;
import io.millrace.protocol.v1.RevokeCertificateRequest;
import io.millrace.protocol.v1.RouteRequest;
import io.millrace.protocol.v1.RouteServiceGrpc;
import io.millrace.protocol.v1.ScheduledBackup;
import io.millrace.protocol.v1.ScheduledMessage;
import io.millrace.protocol.v1.ScheduledState;
import io.millrace.protocol.v1.SchedulerServiceGrpc;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import io.millrace.protocol.v1.StateEntry;
import io.millrace.protocol.v1.Topic;
import io.millrace.protocol.v1.UserBackup;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * One export of a cluster's state. Scheduled messages must be exported after all positions, because a consumer's output
 * can be a scheduled message. Not thread-safe.
 */
final class StateExporter {
    private static final int OFFSETS_PER_ENTRY = 100;
    private static final int ELEMENTS_PER_PAGE = 1_000;
    private static final int PAYLOAD_READS_MAX = 32;
    private static final int LOOKUPS_MAX = 64;
    private static final int SHARE_GROUP_RESTARTS_MAX = 3;
    private static final int PAYLOAD_BYTES_PER_ENTRY = 256 << 10;

    private final RetryingCaller caller;
    private final Consumer<StateEntry.Builder> sink;
    private final Map<String, String> lastScheduledIds = new HashMap<>();
    private final Map<String, Set<String>> exportedIds = new TreeMap<>();

    StateExporter(RetryingCaller caller, Consumer<StateEntry.Builder> sink) {
        this.caller = caller;
        this.sink = sink;
    }

    void exportAllButOffsets() {
        read(QueueServiceGrpc.getListShareGroupsMethod(), ListShareGroupsRequest.getDefaultInstance())
                .getGroupsList()
                .forEach(group -> exportShareGroup(group.getGroup()));
        read(RouteServiceGrpc.getListRoutesMethod(), ListRoutesRequest.getDefaultInstance())
                .getRoutesList()
                .forEach(route -> exportRoute(route.getName()));
        exportNewScheduled();
        unless(
                        ErrorCode.SECURITY_DISABLED,
                        caller.read(SecurityServiceGrpc.getListAclsMethod(), ListAclsRequest.getDefaultInstance()))
                .ifPresent(acls -> exportAccess(acls.getAclsList()));
    }

    List<Topic> topics() {
        var request = ListTopicsRequest.newBuilder().setIncludeInternal(true).build();
        return read(AdminServiceGrpc.getListTopicsMethod(), request).getTopicsList();
    }

    /** Exports the scheduled messages that were added since the previous call. */
    void exportNewScheduled() {
        List<String> topics = topics().stream().map(Topic::getName).toList();
        if (topics.contains(TopicName.SCHEDULER)) {
            // This can run while commits are paused, so the first pages are read concurrently.
            readAll(
                    topics.stream()
                            .filter(topic -> !TopicName.isInternal(topic))
                            .toList(),
                    topic -> listScheduled(topic, lastScheduledIds.getOrDefault(topic, "")),
                    this::exportScheduled);
        }
    }

    /** Exports again, without their records, the scheduled messages that have been cancelled since their export. */
    void exportCancellations() {
        exportedIds.forEach((topic, finished) -> {
            forEachPage(
                    topic,
                    Futures.await(listScheduled(topic, "")),
                    page -> page.forEach(it -> finished.remove(it.getId())));
            inPages(List.copyOf(finished), LOOKUPS_MAX, ids -> {
                var cancelled = ScheduledBackup.newBuilder().setTopic(topic);
                for (var read : ids.stream().map(this::describe).toList()) {
                    unless(ErrorCode.UNKNOWN_SCHEDULED_MESSAGE, read)
                            .filter(it -> it.getState() == ScheduledState.SCHEDULED_STATE_CANCELLED)
                            .ifPresent(cancelled::addMessages);
                }
                sink.accept(StateEntry.newBuilder().setScheduled(cancelled));
            });
        });
        exportedIds.clear();
    }

    void exportOffsets() {
        var request = FetchOffsetsRequest.newBuilder().setLinearizable(true);
        readAll(
                read(GroupServiceGrpc.getListGroupsMethod(), ListGroupsRequest.getDefaultInstance())
                        .getGroupsList(),
                group -> caller.read(
                        GroupServiceGrpc.getFetchOffsetsMethod(),
                        request.setGroup(group.getGroup()).build()),
                (group, response) -> exportOffsets(group.getGroup(), response.getOffsetsList()));
    }

    private void exportOffsets(String group, List<CommittedOffset> offsets) {
        inPages(offsets, OFFSETS_PER_ENTRY, page -> {
            var commit = CommitOffsetsRequest.newBuilder().setGroup(group);
            for (CommittedOffset offset : page) {
                commit.addOffsetsBuilder()
                        .setTopic(offset.getTopic())
                        .setPartition(offset.getPartition())
                        .setOffset(offset.getOffset())
                        .setMetadata(offset.getMetadata());
            }
            sink.accept(StateEntry.newBuilder().setOffsets(commit));
        });
    }

    private void exportShareGroup(String group) {
        List<ExportShareGroupResponse> pages =
                readShareGroup(group, request -> read(BackupServiceGrpc.getExportShareGroupMethod(), request));
        ExportShareGroupResponse first = pages.get(0);
        Map<String, Long> positions = new HashMap<>();
        first.getState()
                .getCursorsList()
                .forEach(it -> positions.put(it.getTopic() + ":" + it.getPartition(), it.getPosition()));
        for (ExportShareGroupResponse page : pages) {
            var part =
                    first.getState().toBuilder().clearCursors().clearMessages().clearLanes();
            part.addAllLanes(page.getState().getLanesList());
            // The restored group finds the messages after the first page's cursors by itself.
            page.getState().getMessagesList().stream()
                    .filter(it -> it.hasDeadLetterOffset()
                            ? it.getDeadLetterOffset() < positions.getOrDefault(it.getTopic() + ":-1", 0L)
                            : it.getOffset() < positions.getOrDefault(it.getTopic() + ":" + it.getPartition(), 0L))
                    .forEach(part::addMessages);
            if (part.getLanesCount() > 0) {
                sink.accept(StateEntry.newBuilder().setShareLanes(part));
            } else if (part.getMessagesCount() > 0) {
                sink.accept(StateEntry.newBuilder().setShareGroup(part));
            }
        }
        sink.accept(StateEntry.newBuilder()
                .setShareGroup(first.getState().toBuilder().clearMessages().clearLanes()));
    }

    /** Collects all pages before any is saved, because those of a lost snapshot must be discarded. */
    static List<ExportShareGroupResponse> readShareGroup(
            String group, Function<ExportShareGroupRequest, ExportShareGroupResponse> broker) {
        for (int restarts = 0; ; restarts++) {
            var request = ExportShareGroupRequest.newBuilder().setGroup(group).setWithLanes(true);
            ExportShareGroupResponse first = broker.apply(request.build());
            List<ExportShareGroupResponse> pages = new ArrayList<>(List.of(first));
            request.setSnapshotId(first.getSnapshotId());
            try {
                // An empty page ends where it has started.
                for (long end = first.getPageEnd(); end > request.getAfter() && end < first.getGroupEnd(); ) {
                    var page = broker.apply(request.setAfter(end).build()).toBuilder();
                    page.getStateBuilder().clearCursors(); // Each page can repeat 20,000 of them.
                    pages.add(page.build());
                    end = page.getPageEnd();
                }
                return pages;
            } catch (MillraceException e) {
                if (e.errorCode() != ErrorCode.INVALID_REQUEST || restarts == SHARE_GROUP_RESTARTS_MAX) {
                    throw e;
                }
            }
        }
    }

    private void exportRoute(String name) {
        var request = RouteRequest.newBuilder().setName(name).build();
        sink.accept(StateEntry.newBuilder().setRoute(read(RouteServiceGrpc.getDescribeRouteMethod(), request)));
    }

    private void exportScheduled(String topic, ListScheduledMessagesResponse first) {
        if (lastScheduledIds.putIfAbsent(topic, "") == null) {
            sink.accept(StateEntry.newBuilder()
                    .setScheduled(ScheduledBackup.newBuilder().setTopic(topic)));
        }
        forEachPage(topic, first, page -> {
            int largest = page.stream().mapToInt(ScheduledMessage::getSizeBytes).reduce(1, Math::max);
            inPages(
                    page,
                    Math.max(1, Math.min(PAYLOAD_READS_MAX, PAYLOAD_BYTES_PER_ENTRY / largest)),
                    this::exportPayloads);
            for (ScheduledMessage message : page) {
                lastScheduledIds.put(topic, message.getId());
                exportedIds.computeIfAbsent(topic, name -> new HashSet<>()).add(message.getId());
            }
        });
    }

    /** The listing starts with the oldest message, so the first page's total bounds it while new messages arrive. */
    private void forEachPage(
            String topic, ListScheduledMessagesResponse first, Consumer<List<ScheduledMessage>> action) {
        long remaining = Long.MAX_VALUE;
        for (var page = first; ; page = Futures.await(listScheduled(topic, page.getNextPageToken()))) {
            action.accept(page.getMessagesList());
            remaining = Math.min(remaining, page.getTotal()) - page.getMessagesCount();
            if (remaining <= 0 || page.getNextPageToken().isEmpty()) {
                return;
            }
        }
    }

    /** A page token is the id of the last message, and ids only grow. */
    private CompletableFuture<ListScheduledMessagesResponse> listScheduled(String topic, String pageToken) {
        var request = ListScheduledMessagesRequest.newBuilder()
                .setTopic(topic)
                .setPageSize(ELEMENTS_PER_PAGE)
                .setPageToken(pageToken);
        return caller.read(SchedulerServiceGrpc.getListScheduledMessagesMethod(), request.build());
    }

    private void exportPayloads(List<ScheduledMessage> listed) {
        var reads = listed.stream().map(it -> describe(it.getId())).toList();
        var unfinished = ScheduledBackup.newBuilder().setTopic(listed.get(0).getTopic());
        for (var read : reads) {
            Optional<ScheduledMessage> message = unless(ErrorCode.UNKNOWN_SCHEDULED_MESSAGE, read);
            if (message.filter(StateExporter::lacksPayload).isPresent()) {
                // The coordinator may have moved or delivered the payload during the read.
                message = unless(
                        ErrorCode.UNKNOWN_SCHEDULED_MESSAGE,
                        describe(message.orElseThrow().getId()));
            }
            if (message.filter(StateExporter::lacksPayload).isPresent()) {
                throw new MillraceException(
                        ErrorCode.COORDINATOR_UNAVAILABLE,
                        "cannot read the record of scheduled message "
                                + message.orElseThrow().getId() + "; retry, or cancel the message",
                        Map.of());
            }
            message.filter(ScheduledMessage::hasRecord).ifPresent(unfinished::addMessages);
        }
        sink.accept(StateEntry.newBuilder().setScheduled(unfinished));
    }

    private CompletableFuture<ScheduledMessage> describe(String id) {
        return caller.read(
                SchedulerServiceGrpc.getDescribeScheduledMessageMethod(),
                DescribeScheduledMessageRequest.newBuilder()
                        .setId(id)
                        .setIncludeRecord(true)
                        .build());
    }

    private static boolean lacksPayload(ScheduledMessage message) {
        return switch (message.getState()) {
            case SCHEDULED_STATE_PENDING, SCHEDULED_STATE_PREPARED, SCHEDULED_STATE_DELIVERING -> !message.hasRecord();
            default -> false;
        };
    }

    /** Exports revocations, then rules, then users, so that a restore never grants access before it denies it. */
    private void exportAccess(List<AclBinding> acls) {
        read(
                        SecurityServiceGrpc.getListRevokedCertificatesMethod(),
                        ListRevokedCertificatesRequest.getDefaultInstance())
                .getCertificatesList()
                .forEach(certificate -> sink.accept(StateEntry.newBuilder()
                        .setRevocation(RevokeCertificateRequest.newBuilder().setCertificate(certificate))));
        inPages(
                acls,
                ELEMENTS_PER_PAGE,
                page -> sink.accept(StateEntry.newBuilder()
                        .setAcls(CreateAclsRequest.newBuilder().addAllAcls(page))));
        var request = ExportUsersRequest.newBuilder();
        List<UserBackup> users;
        do {
            users = read(BackupServiceGrpc.getExportUsersMethod(), request.build())
                    .getUsersList();
            for (UserBackup user : users) {
                sink.accept(StateEntry.newBuilder().setUser(user));
                request.setAfter(user.getName());
            }
        } while (!users.isEmpty());
    }

    /** Looks up several keys at a time, and reports the results in order. */
    static <K, V> void readAll(List<K> keys, Function<K, CompletableFuture<V>> lookUp, BiConsumer<K, V> results) {
        inPages(keys, LOOKUPS_MAX, page -> {
            var responses = page.stream().map(lookUp).toList().iterator();
            page.forEach(key -> results.accept(key, Futures.await(responses.next())));
        });
    }

    static <T> void inPages(List<T> all, int pageSize, Consumer<List<T>> action) {
        for (int from = 0; from < all.size(); from += pageSize) {
            action.accept(all.subList(from, Math.min(all.size(), from + pageSize)));
        }
    }

    /** Waits for a response. Returns empty if the call fails with the expected error. */
    static <T> Optional<T> unless(ErrorCode expected, CompletableFuture<T> response) {
        try {
            return Optional.of(Futures.await(response));
        } catch (MillraceException e) {
            if (e.errorCode() != expected) {
                throw e;
            }
            return Optional.empty();
        }
    }

    private <ReqT, RespT> RespT read(MethodDescriptor<ReqT, RespT> method, ReqT request) {
        return Futures.await(caller.read(method, request));
    }
}
