package io.millrace.broker.listener.grpc;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.dataformat.cbor.databind.CBORMapper;
import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.rpc.ErrorInfo;
import com.google.rpc.RetryInfo;
import io.grpc.Status.Code;
import io.millrace.coordinator.format.EncodedError;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.errors.ApiError;
import io.millrace.errors.ClusterError;
import io.millrace.errors.DeliveryError;
import io.millrace.errors.GroupError;
import io.millrace.errors.PartitionError;
import io.millrace.errors.RecordError;
import io.millrace.errors.RequestError;
import io.millrace.errors.SecurityError;
import io.millrace.errors.TopicError;
import io.millrace.errors.TransactionError;
import io.millrace.partition.replica.api.TransferFailure;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.CompressionTypes;
import io.millrace.protocol.v1.Error;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.Rejections;
import java.io.IOException;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests the error contract in {@code errors.proto}, row by row. */
class GrpcErrorsTest {
    private record Row(ApiError apiError, Code code, ErrorReason reason, boolean retry, Set<String> data) {}

    private static Row row(ApiError apiError, Code code, ErrorReason reason, boolean retry, String... data) {
        return new Row(apiError, code, reason, retry, Set.of(data));
    }

    static List<Row> table() {
        Optional<String> none = Optional.empty();
        return List.of(
                row(new TopicError.UnknownTopic("t"), Code.NOT_FOUND, ErrorReason.UNKNOWN_TOPIC, false, "topic"),
                row(
                        new ClusterError.LeaderNotTransferred("t", 3, 2, TransferFailure.BEHIND),
                        Code.FAILED_PRECONDITION,
                        ErrorReason.LEADER_NOT_TRANSFERRED,
                        false,
                        "topic",
                        "partition",
                        "broker",
                        "problem"),
                row(
                        new TopicError.UnknownPartition("t", 3, 2),
                        Code.NOT_FOUND,
                        ErrorReason.UNKNOWN_PARTITION,
                        false,
                        "topic",
                        "partition",
                        "partitions"),
                row(
                        new PartitionError.OffsetOutOfRange("t", 0, 9, 1, 5),
                        Code.OUT_OF_RANGE,
                        ErrorReason.OFFSET_OUT_OF_RANGE,
                        false,
                        "offset",
                        "earliest_offset",
                        "latest_offset"),
                row(
                        new RecordError.MessageTooLarge("record 0", 2, 1),
                        Code.INVALID_ARGUMENT,
                        ErrorReason.MESSAGE_TOO_LARGE,
                        false,
                        "size_bytes",
                        "limit_bytes"),
                row(
                        new RecordError.InvalidRecord(3, new RequestError.InvalidRequest("f", "wrong")),
                        Code.INVALID_ARGUMENT,
                        ErrorReason.INVALID_REQUEST,
                        false,
                        "field",
                        "record_index"),
                row(
                        new RequestError.FairShareExceeded(
                                "c", "User:eve", 3, 2, new RequestError.InvalidRequest("f", "wrong")),
                        Code.INVALID_ARGUMENT,
                        ErrorReason.INVALID_REQUEST,
                        false,
                        "field",
                        "capacity"),
                row(new ClusterError.UnknownBroker(9), Code.NOT_FOUND, ErrorReason.UNKNOWN_BROKER, false, "broker"),
                row(
                        new ClusterError.ReassignmentRefused("no"),
                        Code.FAILED_PRECONDITION,
                        ErrorReason.REASSIGNMENT_REFUSED,
                        false,
                        "problem"),
                row(
                        new RequestError.PolicyViolation("no"),
                        Code.FAILED_PRECONDITION,
                        ErrorReason.POLICY_VIOLATION,
                        false,
                        "problem"),
                row(
                        new ClusterError.NotPrimary("east", "e:9092"),
                        Code.FAILED_PRECONDITION,
                        ErrorReason.NOT_PRIMARY,
                        false,
                        "primary_cluster_id",
                        "primary_address"),
                row(
                        new ClusterError.BrokerUnreachable(2),
                        Code.UNAVAILABLE,
                        ErrorReason.BROKER_UNREACHABLE,
                        true,
                        "broker"),
                row(
                        new PartitionError.FilterFailed("t", 0, 7, "a value has the wrong type"),
                        Code.FAILED_PRECONDITION,
                        ErrorReason.FILTER_FAILED,
                        false,
                        "topic",
                        "partition",
                        "offset",
                        "problem"),
                row(
                        new ClusterError.RoleChanged(2),
                        Code.FAILED_PRECONDITION,
                        ErrorReason.ROLE_CHANGED,
                        false,
                        "role_version"),
                row(
                        new ClusterError.VoterChangeRefused("no"),
                        Code.FAILED_PRECONDITION,
                        ErrorReason.VOTER_CHANGE_REFUSED,
                        false,
                        "problem"),
                row(
                        new ClusterError.InconsistentClusterId("a", "b"),
                        Code.FAILED_PRECONDITION,
                        ErrorReason.INCONSISTENT_CLUSTER_ID,
                        false,
                        "expected_cluster_id",
                        "cluster_id"),
                row(
                        new SecurityError.NotAuthorized("READ", "TOPIC", "t"),
                        Code.PERMISSION_DENIED,
                        ErrorReason.NOT_AUTHORIZED,
                        false,
                        "operation",
                        "resource_type",
                        "resource"),
                row(
                        new SecurityError.NotAuthenticated("no"),
                        Code.UNAUTHENTICATED,
                        ErrorReason.NOT_AUTHENTICATED,
                        false),
                row(new SecurityError.SessionExpired("no"), Code.UNAUTHENTICATED, ErrorReason.SESSION_EXPIRED, true),
                row(
                        new SecurityError.AuthenticationUnavailable("no"),
                        Code.UNAVAILABLE,
                        ErrorReason.AUTHENTICATION_UNAVAILABLE,
                        true,
                        "problem"),
                row(
                        new SecurityError.SecurityDisabled(),
                        Code.FAILED_PRECONDITION,
                        ErrorReason.SECURITY_DISABLED,
                        false),
                row(
                        new RequestError.QuotaExceeded("connections", 5, 1_000),
                        Code.RESOURCE_EXHAUSTED,
                        ErrorReason.QUOTA_EXCEEDED,
                        true,
                        "quota",
                        "limit"),
                row(
                        new RequestError.StorageQuotaExceeded("t", "User:eve", 2, 1),
                        Code.FAILED_PRECONDITION,
                        ErrorReason.STORAGE_QUOTA_EXCEEDED,
                        false,
                        "topic",
                        "limit_bytes"),
                row(new SecurityError.UnknownUser("u"), Code.NOT_FOUND, ErrorReason.UNKNOWN_USER, false, "user"),
                row(
                        new SecurityError.UserAlreadyExists("u"),
                        Code.ALREADY_EXISTS,
                        ErrorReason.USER_ALREADY_EXISTS,
                        false,
                        "user"),
                row(
                        new SecurityError.LastSuperUser("u"),
                        Code.FAILED_PRECONDITION,
                        ErrorReason.LAST_SUPER_USER,
                        false,
                        "user"),
                row(
                        new SecurityError.SuperUserRequired(),
                        Code.PERMISSION_DENIED,
                        ErrorReason.NOT_AUTHORIZED,
                        false,
                        "operation",
                        "resource_type",
                        "resource"),
                row(new RecordError.EmptyBatch(), Code.INVALID_ARGUMENT, ErrorReason.EMPTY_BATCH, false),
                row(
                        new RecordError.BatchExceedsSegment(2, 1),
                        Code.INVALID_ARGUMENT,
                        ErrorReason.MESSAGE_TOO_LARGE,
                        false,
                        "size_bytes",
                        "limit_bytes"),
                row(
                        new RecordError.InternalTopic(),
                        Code.INVALID_ARGUMENT,
                        ErrorReason.INVALID_REQUEST,
                        false,
                        "field"),
                row(
                        new RecordError.InvalidTimestamp("is negative"),
                        Code.INVALID_ARGUMENT,
                        ErrorReason.INVALID_REQUEST,
                        false,
                        "field"),
                row(
                        new RecordError.BadChecksum("bad", 7),
                        Code.INVALID_ARGUMENT,
                        ErrorReason.CORRUPT_BATCH,
                        false,
                        "problem",
                        "position"),
                row(
                        new RecordError.CompressionNotAllowed(Compression.GZIP, CompressionTypes.of("none,lz4")),
                        Code.INVALID_ARGUMENT,
                        ErrorReason.COMPRESSION_NOT_ALLOWED,
                        false,
                        "compression",
                        "allowed"),
                row(
                        new RecordError.CorruptBatch("bad", 7),
                        Code.INVALID_ARGUMENT,
                        ErrorReason.CORRUPT_BATCH,
                        false,
                        "problem",
                        "position"),
                row(
                        new RecordError.MessagesRejected(new TreeMap<>(Map.of(
                                9, new RecordError.EmptyBatch(), 2, new RequestError.InvalidRequest("f", "wrong")))),
                        Code.INVALID_ARGUMENT,
                        ErrorReason.INVALID_REQUEST,
                        false,
                        "field"),
                row(
                        new RequestError.InvalidRequest("f", "wrong"),
                        Code.INVALID_ARGUMENT,
                        ErrorReason.INVALID_REQUEST,
                        false,
                        "field"),
                row(
                        new RecordError.UnknownProducer("t", 0, 7),
                        Code.FAILED_PRECONDITION,
                        ErrorReason.UNKNOWN_PRODUCER,
                        false,
                        "topic",
                        "partition",
                        "producer_id"),
                row(
                        new RecordError.ProducerFenced("t", 0, 7, 1, 2),
                        Code.FAILED_PRECONDITION,
                        ErrorReason.PRODUCER_FENCED,
                        false,
                        "topic",
                        "partition",
                        "producer_id",
                        "epoch",
                        "current_epoch"),
                row(
                        new RecordError.OutOfOrderSequence("t", 0, 7, 9, 5),
                        Code.FAILED_PRECONDITION,
                        ErrorReason.OUT_OF_ORDER_SEQUENCE,
                        false,
                        "topic",
                        "partition",
                        "producer_id",
                        "sequence",
                        "expected_sequence"),
                row(
                        new RecordError.DuplicateTooOld("t", 0, 7, 9),
                        Code.ALREADY_EXISTS,
                        ErrorReason.DUPLICATE_TOO_OLD,
                        false,
                        "topic",
                        "partition",
                        "producer_id",
                        "sequence"),
                row(
                        new TopicError.InvalidTopicName("/", "bad"),
                        Code.INVALID_ARGUMENT,
                        ErrorReason.INVALID_TOPIC_NAME,
                        false,
                        "topic"),
                row(
                        new TopicError.InvalidPartitions(0, 10),
                        Code.INVALID_ARGUMENT,
                        ErrorReason.INVALID_PARTITIONS,
                        false,
                        "partitions",
                        "limit"),
                row(
                        new TopicError.InvalidReplicationFactor(-1, 3),
                        Code.INVALID_ARGUMENT,
                        ErrorReason.INVALID_REPLICATION_FACTOR,
                        false,
                        "replication_factor",
                        "brokers"),
                row(
                        new TopicError.TooFewBrokers(4, 3),
                        Code.FAILED_PRECONDITION,
                        ErrorReason.INVALID_REPLICATION_FACTOR,
                        false,
                        "replication_factor",
                        "brokers"),
                row(
                        new TopicError.TopicAlreadyExists("t"),
                        Code.ALREADY_EXISTS,
                        ErrorReason.TOPIC_ALREADY_EXISTS,
                        false,
                        "topic"),
                row(
                        new PartitionError.NoLeader("t", 0, OptionalInt.empty(), none),
                        Code.UNAVAILABLE,
                        ErrorReason.NO_LEADER,
                        true,
                        "topic",
                        "partition"),
                row(
                        new PartitionError.NoLeader("t", 0, OptionalInt.of(2), Optional.of("h:1")),
                        Code.UNAVAILABLE,
                        ErrorReason.NO_LEADER,
                        true,
                        "topic",
                        "partition",
                        "leader",
                        "leader_address"),
                row(
                        new RequestError.OutcomeUnknown("t", OptionalInt.of(0), "why"),
                        Code.UNAVAILABLE,
                        ErrorReason.OUTCOME_UNKNOWN,
                        false,
                        "topic",
                        "partition"),
                row(
                        new RequestError.OutcomeUnknown("t", OptionalInt.empty(), "why"),
                        Code.UNAVAILABLE,
                        ErrorReason.OUTCOME_UNKNOWN,
                        false,
                        "topic"),
                row(
                        new RequestError.Overloaded("full", 5),
                        Code.RESOURCE_EXHAUSTED,
                        ErrorReason.OVERLOADED,
                        true,
                        "limit_bytes"),
                row(
                        new ClusterError.ControllerUnavailable("no"),
                        Code.UNAVAILABLE,
                        ErrorReason.CONTROLLER_UNAVAILABLE,
                        true),
                row(
                        new ClusterError.BrokerNotReady(List.of("x")),
                        Code.UNAVAILABLE,
                        ErrorReason.BROKER_NOT_READY,
                        true),
                row(
                        new PartitionError.DiskFull("t", 0),
                        Code.RESOURCE_EXHAUSTED,
                        ErrorReason.DISK_FULL,
                        true,
                        "topic",
                        "partition"),
                row(
                        new PartitionError.RemoteStorageUnavailable("t", 0, "p", 0),
                        Code.UNAVAILABLE,
                        ErrorReason.REMOTE_STORAGE_UNAVAILABLE,
                        true,
                        "topic",
                        "partition",
                        "problem"),
                row(
                        new PartitionError.RemoteObjectDamaged("t", 0, "p"),
                        Code.DATA_LOSS,
                        ErrorReason.REMOTE_OBJECT_DAMAGED,
                        false,
                        "topic",
                        "partition",
                        "problem"),
                row(
                        new PartitionError.NotEnoughReplicas("t", 0, 1, 2),
                        Code.UNAVAILABLE,
                        ErrorReason.NOT_ENOUGH_REPLICAS,
                        true,
                        "topic",
                        "partition",
                        "in_sync",
                        "required"),
                row(
                        new PartitionError.ReplicaFailed("t", 0, "disk"),
                        Code.UNAVAILABLE,
                        ErrorReason.REPLICA_FAILED,
                        false,
                        "topic",
                        "partition",
                        "problem"),
                row(new RequestError.ConsumerStalled(1), Code.DEADLINE_EXCEEDED, ErrorReason.REQUEST_TIMED_OUT, true),
                row(new RequestError.RequestTimedOut(), Code.DEADLINE_EXCEEDED, ErrorReason.REQUEST_TIMED_OUT, true),
                row(
                        new GroupError.LeaseExpired("g"),
                        Code.FAILED_PRECONDITION,
                        ErrorReason.LEASE_EXPIRED,
                        false,
                        "group"),
                row(new GroupError.UnknownGroup("g"), Code.NOT_FOUND, ErrorReason.UNKNOWN_GROUP, false, "group"),
                row(
                        new GroupError.UnknownMember("g", "m"),
                        Code.NOT_FOUND,
                        ErrorReason.UNKNOWN_MEMBER,
                        false,
                        "group",
                        "member_id"),
                row(
                        new GroupError.FencedMemberEpoch("g", "m", 3, 4),
                        Code.FAILED_PRECONDITION,
                        ErrorReason.FENCED_MEMBER_EPOCH,
                        false,
                        "group",
                        "member_id",
                        "member_epoch",
                        "current_epoch"),
                row(
                        new GroupError.InstanceIdInUse("g", "i", "m"),
                        Code.ALREADY_EXISTS,
                        ErrorReason.INSTANCE_ID_IN_USE,
                        false,
                        "group",
                        "instance_id",
                        "member_id"),
                row(
                        new GroupError.GroupNotEmpty("g", 2),
                        Code.FAILED_PRECONDITION,
                        ErrorReason.GROUP_NOT_EMPTY,
                        false,
                        "group",
                        "members"),
                row(
                        new GroupError.PartitionNotOwned("g", "m", "t", 0),
                        Code.FAILED_PRECONDITION,
                        ErrorReason.PARTITION_NOT_OWNED,
                        false,
                        "group",
                        "member_id",
                        "topic",
                        "partition"),
                row(
                        new GroupError.OffsetBeyondLogEnd("t", 0, 9, 5),
                        Code.OUT_OF_RANGE,
                        ErrorReason.OFFSET_BEYOND_LOG_END,
                        false,
                        "topic",
                        "partition",
                        "offset",
                        "latest_offset"),
                row(
                        new RequestError.CoordinatorUnavailable("no leader"),
                        Code.UNAVAILABLE,
                        ErrorReason.COORDINATOR_UNAVAILABLE,
                        true,
                        "problem"),
                row(
                        new GroupError.GroupFull("g", 7),
                        Code.RESOURCE_EXHAUSTED,
                        ErrorReason.GROUP_FULL,
                        false,
                        "group",
                        "limit"),
                row(
                        new GroupError.TooManyGroups("g", 7),
                        Code.RESOURCE_EXHAUSTED,
                        ErrorReason.TOO_MANY_GROUPS,
                        false,
                        "group",
                        "limit"),
                row(
                        new TransactionError.TransactionFenced("x"),
                        Code.FAILED_PRECONDITION,
                        ErrorReason.PRODUCER_FENCED,
                        false,
                        "transactional_id"),
                row(
                        new TransactionError.TransactionAborted("x", TransactionError.TransactionAborted.Cause.TIMEOUT),
                        Code.ABORTED,
                        ErrorReason.TRANSACTION_ABORTED,
                        false,
                        "transactional_id",
                        "cause"),
                row(
                        new TransactionError.InvalidTransactionState("x", "committed"),
                        Code.FAILED_PRECONDITION,
                        ErrorReason.INVALID_TRANSACTION_STATE,
                        false,
                        "transactional_id",
                        "problem"),
                row(
                        new TransactionError.UnknownTransactionalId("x"),
                        Code.NOT_FOUND,
                        ErrorReason.UNKNOWN_TRANSACTIONAL_ID,
                        false,
                        "transactional_id"),
                row(
                        new TransactionError.ConcurrentTransactions("x"),
                        Code.UNAVAILABLE,
                        ErrorReason.CONCURRENT_TRANSACTIONS,
                        true,
                        "transactional_id"),
                row(
                        new TransactionError.TransactionLimitReached("partitions", 7),
                        Code.RESOURCE_EXHAUSTED,
                        ErrorReason.TRANSACTION_LIMIT_REACHED,
                        false,
                        "limit_name",
                        "limit"),
                row(
                        new DeliveryError.UnknownScheduledMessage("t:1"),
                        Code.NOT_FOUND,
                        ErrorReason.UNKNOWN_SCHEDULED_MESSAGE,
                        false,
                        "id"),
                row(
                        new DeliveryError.TooManyScheduledMessages(1),
                        Code.RESOURCE_EXHAUSTED,
                        ErrorReason.TOO_MANY_SCHEDULED_MESSAGES,
                        false,
                        "limit"),
                row(
                        new RecordError.SchemaError(40401, "Subject not found"),
                        Code.NOT_FOUND,
                        ErrorReason.SCHEMA_ERROR,
                        false,
                        "code"),
                row(new DeliveryError.UnknownRoute("r"), Code.NOT_FOUND, ErrorReason.UNKNOWN_ROUTE, false, "route"),
                row(
                        new DeliveryError.RouteAlreadyExists("r"),
                        Code.ALREADY_EXISTS,
                        ErrorReason.ROUTE_ALREADY_EXISTS,
                        false,
                        "route"),
                row(new GroupError.UnstableOffsets("g"), Code.UNAVAILABLE, ErrorReason.UNSTABLE_OFFSETS, true, "group"),
                row(
                        new RequestError.InternalServerError("a1"),
                        Code.INTERNAL,
                        ErrorReason.INTERNAL_ERROR,
                        false,
                        "incident"));
    }

    @ParameterizedTest
    @MethodSource("table")
    void trailersMatchContract(Row row) throws InvalidProtocolBufferException {
        var trailers = GrpcErrors.trailers(row.apiError());
        com.google.rpc.Status details = com.google.rpc.Status.parseFrom(trailers.getMetadata()
                .getBinary(GrpcErrors.DETAILS_TRAILER)
                .orElseThrow()
                .toArray());
        ErrorInfo info = details.getDetails(0).unpack(ErrorInfo.class);
        boolean retry = details.getDetailsList().stream().anyMatch(any -> any.is(RetryInfo.class));

        assertThat(trailers.getStatus().getCode()).isEqualTo(row.code());
        assertThat(trailers.getStatus().getDescription()).isNotBlank();
        assertThat(details.getCode()).isEqualTo(row.code().value());
        assertThat(info.getDomain()).isEqualTo("millrace");
        assertThat(info.getReason()).isEqualTo(row.reason().name());
        assertThat(info.getMetadataMap().keySet()).isEqualTo(row.data());
        assertThat(retry).isEqualTo(row.retry());
    }

    @ParameterizedTest
    @MethodSource("table")
    void embeddedErrorMatchesContract(Row row) {
        Error error = row.apiError().toProto();

        assertThat(error.getStatusCode()).isEqualTo(row.code().value());
        assertThat(error.getReason()).isEqualTo(row.reason());
        assertThat(error.getMessage()).isNotBlank();
        assertThat(error.getMetadataMap().keySet()).isEqualTo(row.data());
        assertThat(error.getRetryDelayMillis() > 0).isEqualTo(row.retry());
    }

    @ParameterizedTest
    @MethodSource("table")
    void errorOfACoordinatorReachesTheCallerUnchanged(Row row) {
        assertThat(CommonMessages.decode(CommonMessages.encode(row.apiError()))).isEqualTo(row.apiError());
    }

    @Test
    void errorOfACoordinatorHasTheBytesOfRelease3() {
        var later = new RecordError.InvalidRecord(2, new RecordError.EmptyBatch(), List.of());
        ApiError error = new RecordError.InvalidRecord(1, new TopicError.UnknownTopic("a"), List.of(later));

        assertThat(HexFormat.of()
                        .formatHex(CommonMessages.encode(error).getCbor().toByteArray()))
                .isEqualTo("bf64747970656e696e76616c69642d7265636f726465696e64657801656361757365bf64747970656d756e6b6e"
                        + "6f776e2d746f70696365746f7069636161ff656c6174657281bf64747970656e696e76616c69642d7265636f72"
                        + "6465696e64657802656361757365bf64747970656b656d7074792d6261746368ff656c6174657280ffff");
    }

    /** An exception here would make the coordinator load its log again. */
    @Test
    void nameThatIsTruncatedInsideASurrogatePairCanBeEncoded() {
        ApiError error = new SecurityError.NotAuthorized("READ", "GROUP", "\ud83d\ude00".repeat(200));

        assertThat(CommonMessages.decode(CommonMessages.encode(error))).isInstanceOf(SecurityError.NotAuthorized.class);
    }

    @Test
    void errorOfALaterVersionIsRetriable() throws IOException {
        byte[] later = new CBORMapper().writeValueAsBytes(Map.of("type", "later"));
        EncodedError error =
                EncodedError.newBuilder().setCbor(ByteString.copyFrom(later)).build();

        assertThat(CommonMessages.decode(error)).isInstanceOf(RequestError.CoordinatorUnavailable.class);
    }

    @Test
    void onlyFirstRejectionsAreListed() {
        TreeMap<Integer, ApiError> errors = new TreeMap<>();
        for (int i = 0; i < 1_000; i++) {
            errors.put(3 * i, new RecordError.CorruptBatch("x".repeat(100), i));
        }
        Rejections rejections =
                new RecordError.MessagesRejected(errors).toProto().getRejections();
        var trailers = GrpcErrors.trailers(new RecordError.MessagesRejected(errors));

        assertThat(rejections.getCount()).isEqualTo(1_000);
        assertThat(rejections.getFirstList())
                .extracting(rejection -> rejection.getIndex())
                .startsWith(0, 3, 6)
                .hasSize(10);
        assertThat(trailers.getMetadata()
                        .getBinary(GrpcErrors.DETAILS_TRAILER)
                        .orElseThrow()
                        .size())
                .isLessThan(8 * 1024 * 3 / 4);
    }

    @Test
    void tableCoversEveryErrorAndReason() {
        Set<Class<?>> errorTypes =
                table().stream().map(row -> row.apiError().getClass()).collect(Collectors.toSet());
        Set<ErrorReason> reasons = table().stream().map(Row::reason).collect(Collectors.toSet());

        assertThat(errorTypes)
                .containsExactlyInAnyOrderElementsOf(Arrays.stream(ApiError.class.getPermittedSubclasses())
                        .flatMap(feature -> Arrays.stream(feature.getPermittedSubclasses()))
                        .toList());
        assertThat(reasons)
                .containsExactlyInAnyOrderElementsOf(Arrays.stream(ErrorReason.values())
                        .filter(reason ->
                                reason != ErrorReason.UNRECOGNIZED && reason != ErrorReason.ERROR_REASON_UNSPECIFIED)
                        .toList());
    }
}
