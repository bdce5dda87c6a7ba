package io.millrace.requests.scheduler;

import static io.millrace.coordinator.scheduler.state.IndexEntries.isFinished;

import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.SchedulerCommand;
import io.millrace.coordinator.format.SchedulerCommand.Half;
import io.millrace.coordinator.format.SchedulerReply.Found;
import io.millrace.coordinator.format.StoredSchedulerRecord.IndexEntry;
import io.millrace.coordinator.format.StoredSchedulerRecord.MessageStatus;
import io.millrace.coordinator.format.StoredSchedulerRecord.Request;
import io.millrace.coordinator.scheduler.ScheduledId;
import io.millrace.coordinator.scheduler.SchedulerClient;
import io.millrace.coordinator.scheduler.SchedulerClient.Submission;
import io.millrace.coordinator.scheduler.state.IndexEntries;
import io.millrace.coordinator.scheduler.state.SchedulerStateMachine;
import io.millrace.errors.DeliveryError;
import io.millrace.errors.RequestError;
import io.millrace.node.capacity.Owner;
import io.millrace.node.security.quota.Quotas;
import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.CancelScheduledMessageRequest;
import io.millrace.protocol.v1.CommitMessageRequest;
import io.millrace.protocol.v1.DelayedMessage;
import io.millrace.protocol.v1.DescribeScheduledMessageRequest;
import io.millrace.protocol.v1.ImportStateResponse;
import io.millrace.protocol.v1.ListScheduledMessagesRequest;
import io.millrace.protocol.v1.ListScheduledMessagesResponse;
import io.millrace.protocol.v1.PollMessageChecksRequest;
import io.millrace.protocol.v1.PollMessageChecksResponse;
import io.millrace.protocol.v1.PrepareMessageRequest;
import io.millrace.protocol.v1.Record;
import io.millrace.protocol.v1.ScheduleMessagesRequest;
import io.millrace.protocol.v1.ScheduleMessagesResponse;
import io.millrace.protocol.v1.ScheduledBackup;
import io.millrace.protocol.v1.ScheduledMessage;
import io.millrace.protocol.v1.ScheduledState;
import io.millrace.requests.group.GroupRequestValidator;
import io.millrace.requests.memory.ResponseMemoryPool;
import io.millrace.requests.metadata.TopicLookup;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.request.RequestTimeouts;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.ObjLongConsumer;
import java.util.stream.Collectors;

/**
 * The operations on delayed messages and half messages ({@code scheduler.proto}). A message's id names its topic.
 * Thread-safe.
 *
 * <p>Any method can fail with {@code NOT_AUTHORIZED}, {@code SESSION_EXPIRED}, {@code BROKER_NOT_READY} or
 * {@code UNKNOWN_TOPIC}. A malformed field causes {@code INVALID_REQUEST}. A request to a coordinator can fail with
 * {@code COORDINATOR_UNAVAILABLE}, {@code OVERLOADED} or {@code REQUEST_TIMED_OUT}, and a change also with
 * {@code OUTCOME_UNKNOWN} or {@code DISK_FULL}.
 */
public final class SchedulerApi {
    private static final int PAGE_SIZE_DEFAULT = 100;
    private static final int PAGE_SIZE_MAX = 1_000;

    /** A page with keys ends with the record that reaches this total size. */
    private static final int PAGE_BYTES_MAX = 4 << 20;

    /** For a backup that lacks the original interval. This one leaves time to restore the checker's database. */
    private static final int RESTORED_CHECK_INTERVAL_MILLIS = 5 * 60_000;

    /** Leaves enough ids below the limit of 18 digits. */
    private static final long RESTORED_ID_MAX = 1L << 59;

    private final AccessControl access;
    private final Quotas quotas;
    private final TopicLookup topics;
    private final ScheduleValidator validator;
    private final SchedulerClient schedulers;
    private final RequestTimeouts timeouts;

    /** @param quotas are charged when a message is stored, not when it is delivered */
    public SchedulerApi(
            AccessControl access,
            Quotas quotas,
            TopicLookup topics,
            ScheduleValidator validator,
            SchedulerClient schedulers,
            RequestTimeouts timeouts) {
        this.access = access;
        this.quotas = quotas;
        this.topics = topics;
        this.validator = validator;
        this.schedulers = schedulers;
        this.timeouts = timeouts;
    }

    /**
     * Stores 1 to 1,000 delayed messages, either all or none, and returns their ids and delivery times. Requires
     * {@code WRITE} on the topic.
     *
     * <p>Fails with {@code UNKNOWN_PARTITION}, {@code MESSAGE_TOO_LARGE}, {@code QUOTA_EXCEEDED},
     * {@code STORAGE_QUOTA_EXCEEDED}, {@code TOO_MANY_SCHEDULED_MESSAGES}, or {@code INVALID_REQUEST} if a record
     * violates the topic's rules or is due in more than 366 days.
     */
    public CompletionStage<ScheduleMessagesResponse> scheduleMessages(
            ScheduleMessagesRequest request, RequestContext caller) {
        TopicMetadata topic = authorized(caller, Operation.WRITE, request.getTopic());
        List<Submission> messages = validator.validate(topic, request.getMessagesList());
        UUID key = ScheduleValidator.requestKey(topic, request.getRequestId(), request);
        quotas.storage().require(topic);
        quotas.produce().require(caller.principal(), request.getSerializedSize());
        return store(topic, key, messages, Optional.empty(), caller).thenApply(stored -> {
            ScheduleMessagesResponse.Builder response = ScheduleMessagesResponse.newBuilder();
            long id = stored.getFirstId();
            for (Submission submission : messages) {
                response.addReceiptsBuilder()
                        .setId(new ScheduledId(topic.name(), id++).toString())
                        .setDeliverAtMillis(SchedulerStateMachine.dueMillis(submission.message(), stored));
            }
            return response.build();
        });
    }

    /**
     * Stores a half message, which is delivered only after {@link #commitMessage}. Requires {@code WRITE} on the topic
     * and {@code READ} on the producer group. Fails like {@link #scheduleMessages}.
     */
    public CompletionStage<ScheduledMessage> prepareMessage(PrepareMessageRequest request, RequestContext caller) {
        TopicMetadata topic = authorizedProducer(caller, request.getTopic(), request.getProducerGroup());
        Half half = ScheduleValidator.half(request);
        DelayedMessage.Builder message = DelayedMessage.newBuilder().setDelayMillis(half.getCheckIntervalMillis());
        if (request.hasRecord()) {
            message.setRecord(request.getRecord());
        }
        if (request.hasPartition()) {
            message.setPartition(request.getPartition());
        }
        List<Submission> messages = validator.validate(topic, List.of(message.build()));
        UUID key = ScheduleValidator.requestKey(topic, request.getRequestId(), request);
        quotas.storage().require(topic);
        quotas.produce().require(caller.principal(), request.getSerializedSize());
        // The message is looked up, because a check may have decided it if this request is a retry.
        return store(topic, key, messages, Optional.of(half), caller)
                .thenCompose(stored -> call(topic, stored.getFirstId(), SchedulerCommand.Builder::setDescribe, caller))
                .thenApply(entry -> message(topic, entry).build());
    }

    /**
     * Commits a half message. The returned state shows whether it was too late. Requires {@code WRITE} on the topic.
     * Fails with {@code UNKNOWN_SCHEDULED_MESSAGE}, or with {@code INVALID_REQUEST} for a delayed message.
     */
    public CompletionStage<ScheduledMessage> commitMessage(CommitMessageRequest request, RequestContext caller) {
        return byId(request.getId(), Operation.WRITE, SchedulerCommand.Builder::setCommit, caller);
    }

    /**
     * Cancels a delayed message, or rolls back a half message. The returned state shows whether it was too late.
     * Requires {@code WRITE} on the topic. Fails with {@code UNKNOWN_SCHEDULED_MESSAGE}.
     */
    public CompletionStage<ScheduledMessage> cancelScheduledMessage(
            CancelScheduledMessageRequest request, RequestContext caller) {
        return byId(request.getId(), Operation.WRITE, SchedulerCommand.Builder::setCancel, caller);
    }

    /**
     * Cancels the delayed messages that a topic has now, unless their delivery has started. Half messages stay.
     * Requires {@code WRITE} on the topic. After a failure, some of the messages may be cancelled.
     */
    public CompletionStage<Void> cancelDelayedMessages(String topic, RequestContext caller) {
        return schedulers.cancelDelayed(
                authorized(caller, Operation.WRITE, topic),
                SchedulerCommand.CancelDelayed.getDefaultInstance(),
                access.owner(caller),
                timeouts.timeoutMillis(caller));
    }

    /**
     * Describes a message without its record. Requires {@code DESCRIBE} on the topic. Fails with
     * {@code UNKNOWN_SCHEDULED_MESSAGE}.
     */
    public CompletionStage<ScheduledMessage> describe(String id, RequestContext caller) {
        return byId(id, Operation.DESCRIBE, SchedulerCommand.Builder::setDescribe, caller);
    }

    /**
     * Like {@link #describe}, but the request can include the record of an unfinished message. That requires
     * {@code READ} on the topic, and can fail with {@code QUOTA_EXCEEDED}.
     *
     * @param account is charged for the record until the caller closes it
     */
    public CompletionStage<ScheduledMessage> describeScheduledMessage(
            DescribeScheduledMessageRequest request, RequestContext caller, ResponseMemoryPool.Account account) {
        if (!request.getIncludeRecord()) {
            return describe(request.getId(), caller);
        }
        ScheduledId id = authorizedId(caller, Operation.READ, request.getId());
        TopicMetadata topic = topics.topic(id.topic());
        return call(topic, id.number(), SchedulerCommand.Builder::setDescribe, caller)
                .thenCompose(entry -> {
                    quotas.fetch().require(caller.principal(), entry.getSizeBytes());
                    return withRecords(topic, List.of(entry), caller, account);
                })
                .thenApply(messages -> messages.get(0));
    }

    /**
     * Returns one page of a topic's unfinished messages, without their records. Requires {@code DESCRIBE} on the topic.
     */
    public CompletionStage<ListScheduledMessagesResponse> listScheduledMessages(
            ListScheduledMessagesRequest request, RequestContext caller) {
        TopicMetadata topic = authorized(caller, Operation.DESCRIBE, request.getTopic());
        return findPage(topic, request, caller)
                .thenApply(found -> page(
                        found,
                        found.getEntriesList().stream()
                                .limit(pageSize(request))
                                .map(entry -> message(topic, entry).build())
                                .toList()));
    }

    /**
     * Returns one page, with the keys if the request includes them. That requires {@code READ} on the topic, and can
     * fail with {@code QUOTA_EXCEEDED}.
     *
     * @param account is charged for the records until the caller closes it
     */
    public CompletionStage<ListScheduledMessagesResponse> listScheduledMessages(
            ListScheduledMessagesRequest request, RequestContext caller, ResponseMemoryPool.Account account) {
        if (!request.getIncludeKeys()) {
            return listScheduledMessages(request, caller);
        }
        TopicMetadata topic = authorized(caller, Operation.READ, request.getTopic());
        return findPage(topic, request, caller).thenCompose(found -> {
            List<IndexEntry> all = found.getEntriesList();
            int count = 0;
            long bytes = 0;
            while (count < Math.min(all.size(), pageSize(request)) && bytes < PAGE_BYTES_MAX) {
                bytes += all.get(count++).getSizeBytes();
            }
            quotas.fetch().require(caller.principal(), bytes);
            return withRecords(topic, all.subList(0, count), caller, account)
                    .thenApply(messages -> page(
                            found, messages.stream().map(SchedulerApi::onlyKey).toList()));
        });
    }

    /** Finds one entry more than a page holds, which shows whether another page follows. */
    private CompletionStage<Found> findPage(
            TopicMetadata topic, ListScheduledMessagesRequest request, RequestContext caller) {
        ScheduleValidator.checkRange("page_size", request.getPageSize(), 0, PAGE_SIZE_MAX);
        String token = request.getPageToken();
        long afterId =
                token.isEmpty() ? 0 : ScheduledId.parse("page_token", token).number();
        SchedulerCommand.Builder command = SchedulerCommand.newBuilder();
        command.getListMessagesBuilder().setAfterId(afterId).setLimit(pageSize(request) + 1);
        return schedulers.find(topic, command, access.owner(caller), timeouts.timeoutMillis(caller));
    }

    private static int pageSize(ListScheduledMessagesRequest request) {
        return request.getPageSize() == 0 ? PAGE_SIZE_DEFAULT : request.getPageSize();
    }

    private static ListScheduledMessagesResponse page(Found found, List<ScheduledMessage> messages) {
        boolean hasMore = found.getEntriesCount() > messages.size();
        return ListScheduledMessagesResponse.newBuilder()
                .addAllMessages(messages)
                .setNextPageToken(hasMore ? messages.getLast().getId() : "")
                .setTotal(found.getTotal())
                .build();
    }

    private static ScheduledMessage onlyKey(ScheduledMessage message) {
        return message.hasRecord()
                ? message.toBuilder()
                        .setRecord(message.getRecord().toBuilder().clearValue().clearHeaders())
                        .build()
                : message;
    }

    /**
     * Waits for half messages of a producer group whose decision is overdue, and returns them with their records. The
     * result is empty if the wait expires. Requires {@code WRITE} on the topic and {@code READ} on the producer group.
     *
     * @param account is charged for the records; once it is closed, the checks are left to the other members
     */
    public CompletionStage<PollMessageChecksResponse> pollMessageChecks(
            PollMessageChecksRequest request, RequestContext caller, ResponseMemoryPool.Account account) {
        String group = request.getProducerGroup();
        TopicMetadata topic = authorizedProducer(caller, request.getTopic(), group);
        long waitMillis =
                Math.min(Integer.toUnsignedLong(request.getMaxWaitMillis()), SchedulerStateMachine.WAIT_MILLIS_MAX);
        SchedulerCommand.CheckOptions options = checkOptions(request);
        boolean onlyWaits = options.getMaxMessages() == 0 && options.getUndecidedCount() == 0;
        CompletionStage<?> waited = waitMillis == 0
                ? CompletableFuture.completedFuture(group)
                : schedulers.awaitChecks(
                        topic, group, access.owner(caller), waitMillis, timeouts.timeoutMillis(caller, waitMillis));
        return waited.thenCompose(ended -> onlyWaits || account.isClosed()
                        ? CompletableFuture.completedFuture(Found.getDefaultInstance())
                        : schedulers.find(
                                topic,
                                SchedulerCommand.newBuilder()
                                        .setTakeChecks(group)
                                        .setCheckOptions(options),
                                access.owner(caller),
                                timeouts.timeoutMillis(caller)))
                .thenCompose(found -> {
                    authorizedProducer(caller, topic.name(), group); // the rights may have ended during the wait
                    return withRecords(topic, found.getEntriesList(), caller, account);
                })
                .thenApply(messages -> PollMessageChecksResponse.newBuilder()
                        .addAllMessages(messages.stream()
                                .filter(ScheduledMessage::hasRecord)
                                .toList())
                        .build());
    }

    private static SchedulerCommand.CheckOptions checkOptions(PollMessageChecksRequest request) {
        int limit = SchedulerStateMachine.CHECKS_PER_POLL_MAX;
        long requested = request.hasMaxMessages() ? Integer.toUnsignedLong(request.getMaxMessages()) : limit;
        var options = SchedulerCommand.CheckOptions.newBuilder().setMaxMessages((int) Math.min(requested, limit));
        ScheduleValidator.checkRange("the number of undecided checks", request.getUndecidedCount(), 0, limit);
        for (var check : request.getUndecidedList()) {
            ScheduledId id = ScheduledId.parse("undecided", check.getId());
            GroupRequestValidator.check(
                    id.topic().equals(request.getTopic()), "undecided", "must name messages of the polled topic");
            options.putUndecided(id.number(), check.getChecks());
        }
        return options.build();
    }

    /**
     * Stores up to 1,000 messages from a backup under their original ids. A request without messages makes the topic's
     * future ids larger than the original ones. Requires a super user. Fails with {@code UNKNOWN_PARTITION},
     * {@code MESSAGE_TOO_LARGE}, {@code TOO_MANY_SCHEDULED_MESSAGES}, or {@code POLICY_VIOLATION} if an id is in use.
     */
    public CompletionStage<ImportStateResponse> importScheduledMessages(
            ScheduledBackup request, RequestContext caller) {
        Map<String, ?> details = Map.of("topic", request.getTopic(), "messages", request.getMessagesCount());
        return access.asSuperUser(caller, "import-scheduled", details, () -> {
            access.requireWritable(caller);
            TopicMetadata topic = topics.topic(request.getTopic());
            CompletionStage<?> done = request.getMessagesCount() == 0
                    ? schedulers.skipIds(topic, access.owner(caller), timeouts.timeoutMillis(caller))
                    : restoreAll(topic, request, caller);
            return done.thenApply(stored -> ImportStateResponse.getDefaultInstance());
        });
    }

    /** Stores messages under their original ids, without authorization. A standby's copier replaces existing ones. */
    public CompletionStage<?> restoreAll(TopicMetadata topic, ScheduledBackup request, RequestContext caller) {
        ScheduleValidator.checkRange("the number of messages", request.getMessagesCount(), 0, PAGE_SIZE_MAX);
        CompletionStage<?> done = CompletableFuture.completedFuture(request);
        var byHalf = request.getMessagesList().stream().collect(Collectors.groupingBy(SchedulerApi::halfOf));
        for (var part : byHalf.entrySet()) {
            done = done.thenCompose(previous -> restore(topic, part.getKey(), part.getValue(), caller));
        }
        return done;
    }

    /** Returns unfinished messages with their records for {@link #restoreAll}, without authorization. */
    public CompletionStage<ScheduledBackup> export(TopicMetadata topic, List<IndexEntry> entries) {
        return schedulers.read(topic, entries, Owner.NONE).thenApply(records -> {
            var backup = ScheduledBackup.newBuilder().setTopic(topic.name());
            for (IndexEntry entry : entries) {
                ScheduledMessage.Builder message = message(topic, entry);
                StoredRecord stored = records.get(entry.getId());
                if (stored == null) { // The coordinator may have moved the payload during the read.
                    String problem = "cannot read scheduled message " + message.getId() + "; retry, or cancel it";
                    throw new RequestError.CoordinatorUnavailable(problem).asException();
                }
                message.setRecord(record(stored));
                backup.addMessages(
                        IndexEntries.isUndecided(entry)
                                ? message.setCheckIntervalMillis(entry.getCheckIntervalMillis())
                                : message.clearProducerGroup());
            }
            return backup.build();
        });
    }

    /** Returns the producer group that must decide a saved message, or empty if it only waits for its time. */
    private static Optional<Half> halfOf(ScheduledMessage message) {
        if (message.getProducerGroup().isEmpty() || message.getState() == ScheduledState.SCHEDULED_STATE_DELIVERING) {
            return Optional.empty();
        }
        GroupRequestValidator.checkName("producer_group", message.getProducerGroup());
        int intervalMillis = message.getCheckIntervalMillis();
        return Optional.of(ScheduleValidator.half(
                message.getProducerGroup(), intervalMillis == 0 ? RESTORED_CHECK_INTERVAL_MILLIS : intervalMillis));
    }

    private CompletionStage<?> restore(
            TopicMetadata topic, Optional<Half> half, List<ScheduledMessage> messages, RequestContext caller) {
        Map<Long, Submission> byId = new TreeMap<>();
        for (ScheduledMessage message : messages) {
            long id = ScheduledId.parse("id", message.getId()).number();
            ScheduleValidator.checkRange("id", id, 1, RESTORED_ID_MAX);
            var delayed = DelayedMessage.newBuilder()
                    .setRecord(message.getRecord())
                    .setPartition(message.getPartition())
                    .setDeliverAtMillis(message.getDeliverAtMillis());
            byId.put(id, validator.validateRestored(topic, delayed.build(), id));
        }
        UUID key = ScheduleValidator.requestKey(
                topic, "import-" + byId.keySet().iterator().next(), messages.get(0));
        return schedulers.store(
                topic,
                key,
                List.copyOf(byId.values()),
                half,
                access.owner(caller),
                caller.roleVersion(),
                timeouts.timeoutMillis(caller));
    }

    private TopicMetadata authorized(RequestContext caller, Operation operation, String topic) {
        access.require(caller, operation, Resource.topic(topic));
        if (operation == Operation.WRITE) {
            access.requireWritable(caller, topic);
        }
        return topics.topic(topic);
    }

    private ScheduledId authorizedId(RequestContext caller, Operation operation, String text) {
        access.require(caller, operation, Resource.topic(ScheduledId.topicOf(text)));
        return ScheduledId.parse("id", text);
    }

    private TopicMetadata authorizedProducer(RequestContext caller, String topic, String group) {
        access.require(caller, Operation.READ, Resource.group(group));
        GroupRequestValidator.checkName("producer_group", group);
        return authorized(caller, Operation.WRITE, topic);
    }

    private CompletionStage<ScheduledMessage> byId(
            String text, Operation operation, ObjLongConsumer<SchedulerCommand.Builder> action, RequestContext caller) {
        ScheduledId id = authorizedId(caller, operation, text);
        if (operation == Operation.WRITE) {
            access.requireWritable(caller);
        }
        TopicMetadata topic = topics.topic(id.topic());
        return call(topic, id.number(), action, caller)
                .thenApply(entry -> message(topic, entry).build());
    }

    /** @param action sets the command's type, with the id of the message */
    private CompletionStage<IndexEntry> call(
            TopicMetadata topic, long id, ObjLongConsumer<SchedulerCommand.Builder> action, RequestContext caller) {
        SchedulerCommand.Builder command = SchedulerCommand.newBuilder();
        action.accept(command, id);
        var reply = schedulers.find(topic, command, access.owner(caller), timeouts.timeoutMillis(caller));
        return reply.thenApply(found -> {
            if (found.getEntriesList().isEmpty()) {
                throw new DeliveryError.UnknownScheduledMessage(new ScheduledId(topic.name(), id).toString())
                        .asException();
            }
            return found.getEntries(0);
        });
    }

    private CompletionStage<List<ScheduledMessage>> withRecords(
            TopicMetadata topic, List<IndexEntry> entries, RequestContext caller, ResponseMemoryPool.Account account) {
        List<IndexEntry> unfinished =
                entries.stream().filter(entry -> !isFinished(entry)).toList();
        if (!unfinished.isEmpty()) {
            account.newReservation()
                    .resize(unfinished.stream()
                            .mapToLong(IndexEntry::getSizeBytes)
                            .sum());
        }
        return schedulers
                .read(topic, unfinished, access.owner(caller))
                .thenApply(records -> entries.stream()
                        .map(entry -> {
                            ScheduledMessage.Builder message = message(topic, entry);
                            Optional.ofNullable(records.get(entry.getId()))
                                    .ifPresent(it -> message.setRecord(record(it)));
                            return message.build();
                        })
                        .toList());
    }

    private static ScheduledMessage.Builder message(TopicMetadata topic, IndexEntry entry) {
        return ScheduledMessage.newBuilder()
                .setId(new ScheduledId(topic.name(), entry.getId()).toString())
                .setTopic(topic.name())
                .setPartition(entry.getPartition())
                .setState(state(entry.getStatus()))
                .setDeliverAtMillis(entry.getDueMillis())
                .setSizeBytes(entry.getSizeBytes())
                .setProducerGroup(entry.getProducerGroup())
                .setChecks(entry.getChecks());
    }

    private static ScheduledState state(MessageStatus status) {
        return switch (status) {
            case PENDING -> ScheduledState.SCHEDULED_STATE_PENDING;
            case PREPARED -> ScheduledState.SCHEDULED_STATE_PREPARED;
            case DELIVERING -> ScheduledState.SCHEDULED_STATE_DELIVERING;
            case DELIVERED -> ScheduledState.SCHEDULED_STATE_DELIVERED;
            case CANCELLED -> ScheduledState.SCHEDULED_STATE_CANCELLED;
            case UNDECIDED, REJECTED, DEAD_LETTER -> ScheduledState.SCHEDULED_STATE_DEAD_LETTER;
            case LOST -> ScheduledState.SCHEDULED_STATE_LOST;
            case UNRECOGNIZED -> ScheduledState.SCHEDULED_STATE_UNSPECIFIED;
        };
    }

    private static Record record(StoredRecord stored) {
        Record.Builder record = Record.newBuilder();
        Optional.ofNullable(stored.key()).map(ByteStrings::wrap).ifPresent(record::setKey);
        Optional.ofNullable(stored.value()).map(ByteStrings::wrap).ifPresent(record::setValue);
        for (var header : stored.headers()) {
            var added = record.addHeadersBuilder().setKey(header.key());
            Optional.ofNullable(header.value()).map(ByteStrings::wrap).ifPresent(added::setValue);
        }
        return record.build();
    }

    private CompletionStage<Request> store(
            TopicMetadata topic, UUID key, List<Submission> messages, Optional<Half> half, RequestContext caller) {
        return validator
                .checkSchemas(topic, messages, access.owner(caller), access.schemaReader(caller, topic.name()))
                .thenCompose(valid -> schedulers.store(
                        topic, key, messages, half, access.owner(caller), 0, timeouts.timeoutMillis(caller)));
    }
}
