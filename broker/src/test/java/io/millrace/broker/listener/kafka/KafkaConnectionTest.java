package io.millrace.broker.listener.kafka;

import static io.millrace.broker.listener.kafka.EmbeddedKafkaServer.IDLE_TIMEOUT;
import static io.millrace.broker.listener.kafka.EmbeddedKafkaServer.IN_FLIGHT_MAX;
import static io.millrace.broker.listener.kafka.EmbeddedKafkaServer.MEMORY_BYTES;
import static io.millrace.broker.listener.kafka.EmbeddedKafkaServer.RECEIVE_TIMEOUT;
import static io.millrace.broker.listener.kafka.EmbeddedKafkaServer.REQUEST_BYTES_MAX;
import static io.millrace.broker.listener.kafka.KafkaTestClient.encode;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.broker.TestBroker;
import io.millrace.broker.listener.kafka.request.KafkaCalls;
import io.millrace.broker.listener.kafka.request.RecordChunks;
import io.millrace.broker.listener.net.CloseCause;
import io.millrace.broker.listener.net.EmbeddedClient;
import io.millrace.errors.ApiError;
import io.millrace.errors.RequestError;
import io.millrace.errors.SecurityError;
import io.millrace.errors.TopicError;
import io.millrace.node.security.Session;
import io.millrace.node.security.authentication.Authenticator;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.QuotaEntity;
import io.millrace.requests.memory.RequestBudget;
import io.millrace.shaded.kafka.common.errors.RetriableException;
import io.millrace.shaded.kafka.common.message.ApiVersionsRequestData;
import io.millrace.shaded.kafka.common.message.ApiVersionsResponseData;
import io.millrace.shaded.kafka.common.message.FetchRequestData;
import io.millrace.shaded.kafka.common.message.FetchResponseData;
import io.millrace.shaded.kafka.common.message.JoinGroupRequestData;
import io.millrace.shaded.kafka.common.message.MetadataRequestData;
import io.millrace.shaded.kafka.common.message.MetadataResponseData;
import io.millrace.shaded.kafka.common.message.ProduceRequestData;
import io.millrace.shaded.kafka.common.message.ProduceResponseData;
import io.millrace.shaded.kafka.common.message.SaslAuthenticateRequestData;
import io.millrace.shaded.kafka.common.message.SaslHandshakeRequestData;
import io.millrace.shaded.kafka.common.message.SaslHandshakeResponseData;
import io.millrace.shaded.kafka.common.message.SyncGroupRequestData;
import io.millrace.shaded.kafka.common.message.SyncGroupResponseData;
import io.millrace.shaded.kafka.common.protocol.ApiKeys;
import io.millrace.shaded.kafka.common.protocol.ApiMessage;
import io.millrace.shaded.kafka.common.protocol.Errors;
import io.millrace.shaded.kafka.common.record.internal.MemoryRecords;
import io.netty.buffer.Unpooled;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** One Kafka connection with virtual time. */
class KafkaConnectionTest {
    private static final Authenticator REJECTS_ALL = (authorization, tls, address) ->
            CompletableFuture.failedFuture(new SecurityError.NotAuthenticated("wrong").asException());

    private EmbeddedKafkaServer server = new EmbeddedKafkaServer(Authenticator.DISABLED);
    private EmbeddedClient client = server.connect();

    @AfterEach
    void nothingLeaks() {
        var _ = client.close();
        server.run(client);
        server.calls.forEach(EmbeddedKafkaServer.Call::succeed);
        server.run(client);
        assertThat(server.unwrittenResponses).isZero();
        assertThat(chargedBytes()).isZero();
        assertThat(server.registry.receiveMemory().bytes()).isZero();
        client.finishAndReleaseAll();
    }

    @ParameterizedTest
    @ValueSource(strings = {"PRI ", "ABCD", "GET ", "POST", "\026\003\001\002", "\0\0\0\0"})
    void otherProtocolsAreNotDetectedAsKafka(String prefix) {
        assertThat(server.protocol.matches(Unpooled.copiedBuffer(prefix, StandardCharsets.US_ASCII)))
                .isFalse();
    }

    @Test
    void produceIsAdvertisedFromVersionZeroSoThatLibrdkafkaCompresses() {
        send(encode(new ApiVersionsRequestData().setClientSoftwareName("test").setClientSoftwareVersion("1"), 3, 1));

        var apis = receive(ApiVersionsResponseData.class, ApiKeys.API_VERSIONS, 3, 1)
                .apiKeys();
        assertThat(apis.find(ApiKeys.PRODUCE.id).minVersion()).isZero();
        assertThat(apis.find(ApiKeys.METADATA.id).minVersion()).isOne();
        assertThat(apis.find(ApiKeys.VOTE.id)).isNull();
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 2})
    void oldProduceVersionGetsAnErrorWithoutAnOffset(int version) {
        // No client id, acks=1, a timeout, and three bytes for partition 5 of topic "t".
        send(frame("0000 000" + version
                + " 00000007 ffff 0001 00000064 00000001 000174 00000001 00000005 00000003 aabbcc"));

        String appendTime = version >= 2 ? "ffffffffffffffff" : "";
        String throttleTime = version >= 1 ? "00000000" : "";
        assertThat(client.receiveFrame())
                .isEqualTo(hex("00000007 00000001 000174 00000001 00000005 0023 ffffffffffffffff" + appendTime
                        + throttleTime));
        assertThat(server.calls).isEmpty();
    }

    @Test
    void apiVersionsThatIsTooNewGetsTheSupportedRangeInVersionZero() {
        send(frame("0012 0063 00000001 deadbeef"));

        var response = receive(ApiVersionsResponseData.class, ApiKeys.API_VERSIONS, 0, 1);
        assertThat(response.errorCode()).isEqualTo(Errors.UNSUPPORTED_VERSION.code());
        assertThat(response.apiKeys().find(ApiKeys.API_VERSIONS.id).maxVersion())
                .isEqualTo((short) 5);
        assertThat(client.isOpen()).isTrue();
    }

    @Test
    void knownVersionThatWasNotAdvertisedGetsAnError() {
        send(encode(metadata(1), 0, 1));

        assertThat(receive(MetadataResponseData.class, ApiKeys.METADATA, 0, 1)
                        .topics()
                        .find("t")
                        .errorCode())
                .isEqualTo(Errors.UNSUPPORTED_VERSION.code());
        assertThat(server.calls).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "7fff 0000 00000001 ffff", // an unknown key
                "0034 0000 00000001 ffff 00", // an API that is not implemented
                "0003 0063 00000001 ffff", // a version that is too new
                "0003 ffff 00000001 ffff", // a negative version
                "0003 0001 00000001", // a truncated header
                "0003 0001 00000001 7fff 00", // a client id that is longer than the frame
                "0003 0001 00000001 ffff 7fffffff", // an array that is longer than the frame
                "0003 0009 00000001 ffff 01 00 ffffffff07", // a huge tagged field
                "0003 0009 00000001 ffff 01 00 ffffffff0f", // a tagged field with a negative size
                "0000 0002 00000001 ffff 0000 00000064 00000000", // an old produce request with acks=0
                "0000 0002 00000001 ffff 0001 00000064 7fffffff"
            })
    void invalidRequestClosesTheConnectionBeforeLaterRequestsStart(String request) {
        send(frame(request), encode(produce(1, 1), 9, 2));

        assertClosed(CloseCause.PROTOCOL_ERROR);
        assertThat(client.received().isReadable()).isFalse();
        assertThat(server.calls).isEmpty();
    }

    /** Some versions of librdkafka send them. */
    @Test
    void trailingBytesAreIgnored() {
        send(frame("0003 0001 00000001 ffff ffffffff 000000"));

        assertThat(server.calls).hasSize(1);
    }

    @Test
    void smallElementsCannotMultiplyTheMemoryOfARequest() {
        byte[] request = encode(metadata(RequestReader.FIELDS_MAX), 1, 1);
        assertThat(request.length).isLessThan(REQUEST_BYTES_MAX);
        send(request);

        assertClosed(CloseCause.PROTOCOL_ERROR);
    }

    @Test
    void largeRequestIsChargedUntilItsResponseIsWritten() {
        send(encode(metadata(10_000), 1, 1));
        assertThat(chargedBytes()).isGreaterThan(1_000_000);

        succeed(0);
        assertThat(chargedBytes()).isZero();
    }

    @Test
    void requestStaysChargedAfterADisconnectUntilItsHandlerCompletes() {
        send(encode(metadata(10_000), 1, 1));
        var _ = client.close();
        server.run(client);
        assertThat(chargedBytes()).isGreaterThan(1_000_000);

        succeed(0);
        assertThat(chargedBytes()).isZero();
    }

    @Test
    void requestWhoseFieldsDoNotFitNeverReachesItsHandler() {
        send(encode(metadata(100_000), 1, 1));

        assertThat(server.calls).isEmpty();
        assertThat(receive(MetadataResponseData.class, ApiKeys.METADATA, 1, 1).topics())
                .allMatch(topic -> topic.errorCode() == Errors.INVALID_REQUEST.code());
    }

    @Test
    void groupRequestThatFindsTheMemoryUsedUpGetsAnErrorThatConsumersRetry() {
        var assignment = new SyncGroupRequestData.SyncGroupRequestAssignment().setMemberId("member");
        var sync = new SyncGroupRequestData().setAssignments(Collections.nCopies(1_000, assignment));
        RequestBudget.Charge others = chargeOthers(MEMORY_BYTES / 5 * 6 - 100_000);

        send(encode(sync, 3, 1));
        others.close();

        assertThat(receive(SyncGroupResponseData.class, ApiKeys.SYNC_GROUP, 3, 1)
                        .errorCode())
                .isEqualTo(Errors.NOT_COORDINATOR.code());
    }

    /** With its overdraft, the pool holds six fifths of its size. */
    private RequestBudget.Charge chargeOthers(long bytes) {
        RequestBudget.Charge charge = server.queues.budget().open("others");
        charge.takeOver(bytes);
        return charge;
    }

    @Test
    void stringsOfAProduceAreCharged() {
        send(encode(produce(1, 1).setTransactionalId("t".repeat(30_000)), 9, 1));

        assertThat(chargedBytes() + server.queues.budget().callUsage().used()).isGreaterThan(60_000);
    }

    @Test
    void resultsOfEntriesAreChargedAsTheyComplete() {
        RequestBudget.Charge others = chargeOthers(MEMORY_BYTES / 3);
        send(encode(metadata(1), 1, 1));
        var large = new MetadataResponseData.MetadataResponseTopic().setName("t".repeat(30_000));
        AtomicInteger started = new AtomicInteger();

        var results = KafkaCalls.each(
                server.calls.get(0).request(), IntStream.range(0, 10_000).boxed(), (key, caller) -> {
                    started.incrementAndGet();
                    return CompletableFuture.completedFuture(large);
                });

        assertThat(results).isCompletedExceptionally();
        assertThat(started).hasValue(KafkaCalls.IN_FLIGHT_MAX);
        others.close();
    }

    @Test
    void responseThatRepeatsAStringIsChargedBeforeItIsAllocated() {
        var topic = new MetadataResponseData.MetadataResponseTopic().setName("t".repeat(30_000));
        var response = new MetadataResponseData();
        IntStream.range(0, 60_000).forEach(i -> response.topics().add(topic.duplicate()));
        send(encode(metadata(1), 1, 1));

        server.calls.get(0).response().complete(response);
        server.run(client);

        assertClosed(CloseCause.MEMORY_LIMIT);
    }

    @Test
    void onlyProduceMayExceedTheRequestSize() {
        send(encode(produce(1, REQUEST_BYTES_MAX), 9, 1));
        succeed(0);
        var sync = new SyncGroupRequestData();
        sync.assignments()
                .add(new SyncGroupRequestData.SyncGroupRequestAssignment().setAssignment(new byte[REQUEST_BYTES_MAX]));
        send(encode(sync, 4, 2));

        assertClosed(CloseCause.PROTOCOL_ERROR);
    }

    @Test
    void producesArePipelinedAndTheirResponsesStayInOrder() {
        send(
                encode(produce(1, 1), 9, 1),
                encode(produce(1, 1), 9, 2),
                encode(metadata(1), 1, 3),
                encode(produce(1, 1), 9, 4));
        assertThat(server.calls).hasSize(2);

        succeed(1);
        assertThat(client.received().isReadable()).isFalse();
        assertThat(server.calls).hasSize(2);

        succeed(0);
        receive(ProduceResponseData.class, ApiKeys.PRODUCE, 9, 1);
        receive(ProduceResponseData.class, ApiKeys.PRODUCE, 9, 2);
        assertThat(server.calls).as("the last produce waits for Metadata").hasSize(3);

        succeed(2);
        assertThat(server.calls).hasSize(4);
    }

    @Test
    void omittedResponseLeavesNoGap() {
        send(encode(produce(0, 1), 9, 1), encode(metadata(1), 1, 2));
        server.calls.get(0).request().omitResponse();
        succeed(0);
        succeed(1);

        receive(MetadataResponseData.class, ApiKeys.METADATA, 1, 2);
    }

    @Test
    void failureWithoutAcksClosesTheConnection() {
        send(encode(produce(0, 1), 9, 1));
        fail(0, new TopicError.UnknownTopic("t"));

        assertClosed(CloseCause.REQUEST_FAILED);
    }

    /** A producer with acks=0 disconnects as soon as it has written its last request. */
    @Test
    void produceThatHasArrivedIsHandledAfterADisconnect() {
        send(encode(produce(0, 1), 9, 1));
        client.send(encode(produce(0, 1), 9, 2));
        var _ = client.close();
        server.run(client);

        assertThat(server.calls).hasSize(2);
    }

    @Test
    void onlyOneQueuedProduceThatNeedsAResponseIsHandledAfterADisconnect() {
        send(encode(produce(-1, 1), 9, 1));
        client.send(encode(produce(-1, 1), 9, 2), encode(produce(-1, 1), 9, 3));
        var _ = client.close();
        server.run(client);
        assertThat(server.calls).hasSize(2);
    }

    @Test
    void unknownOutcomeIsRetriableAndHasNoOffset() {
        send(encode(produce(-1, 1), 9, 1));
        fail(0, new RequestError.OutcomeUnknown("t", OptionalInt.of(0), "the leader changed"));

        var partition = receive(ProduceResponseData.class, ApiKeys.PRODUCE, 9, 1)
                .responses()
                .iterator()
                .next()
                .partitionResponses()
                .get(0);
        assertThat(Errors.forCode(partition.errorCode()).exception()).isInstanceOf(RetriableException.class);
        assertThat(partition.baseOffset()).isEqualTo(-1);
    }

    @Test
    void errorResponseCanBeEncodedInEveryVersionOfEveryApi() {
        List<String> unanswered = new ArrayList<>();
        for (ApiKeys key : ApiKeys.clientApis()) {
            for (short version : key.allVersions()) {
                ApiMessage request = key == ApiKeys.PRODUCE ? produce(1, 1) : key.messageType.newRequest();
                int earlierCalls = server.calls.size();
                send(encode(request, version, 1));
                if (server.calls.size() > earlierCalls) {
                    fail(earlierCalls, new RequestError.RequestTimedOut());
                    if (!client.received().isReadable()) {
                        unanswered.add(key + " " + version);
                    }
                }
                client.finishAndReleaseAll();
                client = server.connect();
            }
        }
        assertThat(server.calls).hasSizeGreaterThan(200);
        assertThat(unanswered).isEmpty();
    }

    @Test
    void recordsAreNotCopiedBetweenTheFrameAndTheMessage() {
        send(encode(produce(1, 100), 9, 1));
        var request = (ProduceRequestData) server.calls.get(0).data();
        var received = (MemoryRecords)
                request.topicData().iterator().next().partitionData().get(0).records();
        assertThat(received.buffer().arrayOffset())
                .as("the offset in the frame")
                .isPositive();

        ByteBuffer stored = ByteBuffer.allocate(100);
        var encoded = ResponseEncoder.encode(1, fetched(List.of(stored)), (short) 12);
        assertThat(encoded.copiedBytes()).isLessThan(stored.capacity());
        assertThat(encoded.parts()).contains(stored);
    }

    @Test
    void chunksOfRecordsAreSentAsOneField() {
        send(encode(new FetchRequestData(), 12, 1));
        server.calls
                .get(0)
                .response()
                .complete(fetched(List.of(
                        ByteBuffer.wrap(hex("0102")), ByteBuffer.wrap(hex("03")).asReadOnlyBuffer())));
        server.run(client);

        var records = (MemoryRecords) receive(FetchResponseData.class, ApiKeys.FETCH, 12, 1)
                .responses()
                .get(0)
                .partitions()
                .get(0)
                .records();
        assertThat(records.buffer()).isEqualTo(ByteBuffer.wrap(hex("010203")));
    }

    @Test
    void slowClientGetsItsResponseAndTheMemoryIsReleasedWhenItIsWritten() {
        client.socketFull = true;
        send(encode(new FetchRequestData(), 12, 1));
        server.calls.get(0).response().complete(fetched(List.of(ByteBuffer.allocate(200_000))));
        server.run(client);
        assertThat(server.registry.receiveMemory().bytes()).isBetween(100_000L, 200_000L);

        client.socketFull = false;
        client.flushOutbound();
        server.run(client);

        assertThat(client.receiveFrame().length).isGreaterThan(200_000);
        assertThat(server.registry.receiveMemory().bytes()).isZero();
        client.elapse(RECEIVE_TIMEOUT);
        assertThat(client.isOpen()).isTrue();
    }

    @Test
    void clientThatNeverReadsIsPausedAndThenDisconnected() {
        client.socketFull = true;
        for (int i = 0; i < 3 * IN_FLIGHT_MAX; i++) {
            send(encode(produce(1, 1), 9, i));
            succeed(server.calls.size() - 1);
        }
        assertThat(server.calls).hasSize(IN_FLIGHT_MAX);
        assertThat(client.config().isAutoRead()).isFalse();

        client.elapse(RECEIVE_TIMEOUT);
        assertClosed(CloseCause.SEND_TIMEOUT);
    }

    @Test
    void readingPausesAtTheLimitOnBytesInFlight() {
        for (int i = 0; i < 3; i++) {
            send(encode(produce(1, REQUEST_BYTES_MAX / 2), 9, i));
        }
        assertThat(server.calls).hasSize(2);

        succeed(0);
        assertThat(server.calls).hasSize(3);
    }

    @Test
    void largeRequestWaitsWhileTheMemoryIsUsedUpButASmallOneDoesNot() {
        RequestBudget.Charge others = chargeOthers(MEMORY_BYTES / 5 * 6);
        send(encode(metadata(1), 1, 1));
        succeed(0);
        server.calls.clear();
        send(encode(produce(1, 100_000), 9, 2));
        assertThat(server.calls).isEmpty();

        others.close();
        client.elapse(Duration.ofSeconds(1));
        server.run(client);
        assertThat(server.calls).hasSize(1);
    }

    @Test
    void connectionThatWaitsForAResponseIsNotIdle() {
        send(encode(new JoinGroupRequestData(), 5, 1));
        client.elapse(IDLE_TIMEOUT.multipliedBy(2));
        succeed(0);
        assertThat(client.isOpen()).isTrue();

        client.elapse(IDLE_TIMEOUT);
        assertClosed(CloseCause.IDLE_TIMEOUT);
    }

    @Test
    void truncatedFrameTimesOut() {
        send(encode(new ApiVersionsRequestData(), 0, 1), Arrays.copyOf(encode(metadata(1), 1, 2), 10));
        client.elapse(RECEIVE_TIMEOUT);

        assertClosed(CloseCause.RECEIVE_TIMEOUT);
    }

    @Test
    void shutdownFinishesProducesButNotFetches() {
        EmbeddedClient consumer = server.connect();
        consumer.send(encode(new FetchRequestData(), 12, 1));
        server.run(consumer);
        send(encode(produce(1, 1), 9, 1));

        var drained = server.protocol.drain().toCompletableFuture();
        send(encode(produce(1, 1), 9, 2));
        assertThat(consumer.isOpen()).isFalse();
        assertThat(drained).isNotDone();

        succeed(0);
        server.run(consumer);
        succeed(1);
        receive(ProduceResponseData.class, ApiKeys.PRODUCE, 9, 1);
        assertThat(server.calls).hasSize(2);
        assertThat(drained).isDone();
    }

    @Test
    void saslWithoutSecurityListsNoMechanisms() {
        send(encode(new SaslHandshakeRequestData().setMechanism("PLAIN"), 1, 1));

        var response = receive(SaslHandshakeResponseData.class, ApiKeys.SASL_HANDSHAKE, 1, 1);
        assertThat(response.errorCode()).isEqualTo(Errors.ILLEGAL_SASL_STATE.code());
        assertThat(response.mechanisms()).isEmpty();
        assertClosed(CloseCause.NOT_AUTHENTICATED);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void nothingIsServedBeforeAuthentication(boolean afterHandshake) {
        secure(REJECTS_ALL);
        if (afterHandshake) {
            send(encode(new SaslHandshakeRequestData().setMechanism("PLAIN"), 1, 1));
        }
        send(encode(metadata(1), 1, 2));

        assertClosed(CloseCause.NOT_AUTHENTICATED);
        assertThat(server.calls).isEmpty();
    }

    @Test
    void apiVersionsDoesNotExtendTheDeadlineForAuthentication() {
        secure(REJECTS_ALL);
        client.elapse(RECEIVE_TIMEOUT.minusSeconds(1));
        send(encode(new ApiVersionsRequestData(), 0, 1));
        receive(ApiVersionsResponseData.class, ApiKeys.API_VERSIONS, 0, 1);
        client.elapse(Duration.ofSeconds(1));

        assertClosed(CloseCause.HANDSHAKE_TIMEOUT);
    }

    @Test
    void unauthenticatedRequestMustBeSmall() {
        secure(REJECTS_ALL);
        send(ByteBuffer.allocate(4)
                .putInt(KafkaConnection.UNAUTHENTICATED_BYTES_MAX + 1)
                .array());

        assertClosed(CloseCause.PROTOCOL_ERROR);
    }

    @Test
    void temporaryAuthenticationFailureDisconnectsSoThatTheClientRetries() {
        secure((authorization, tls, address) ->
                CompletableFuture.failedFuture(new SecurityError.AuthenticationUnavailable("busy").asException()));
        send(encode(new SaslHandshakeRequestData().setMechanism("PLAIN"), 1, 1));
        client.receiveFrame();
        send(encode(new SaslAuthenticateRequestData().setAuthBytes(hex("0075 0070")), 2, 2));

        assertClosed(CloseCause.NOT_AUTHENTICATED);
        assertThat(client.received().isReadable()).isFalse();
    }

    @Test
    void rawTokenFollowsHandshakeVersionZero() {
        secure((authorization, tls, address) -> authorization.equals(TestBroker.basic("u", "p"))
                ? CompletableFuture.completedFuture(Session.ANONYMOUS)
                : REJECTS_ALL.authenticate(authorization, tls, address));
        send(
                encode(new SaslHandshakeRequestData().setMechanism("PLAIN"), 0, 1),
                frame("0075 0070"),
                encode(produce(1, 2 * KafkaConnection.UNAUTHENTICATED_BYTES_MAX), 9, 2));

        receive(SaslHandshakeResponseData.class, ApiKeys.SASL_HANDSHAKE, 0, 1);
        assertThat(client.receiveFrame()).isEmpty();
        assertThat(server.calls).hasSize(1);
    }

    @ParameterizedTest
    @ValueSource(ints = {2, 3}) // Version 3 adds the throttle time.
    void requestTimeDebtIsReportedAndDelaysTheNextRequestByAtMostASecond(int version) {
        useUpRequestTime();
        send(encode(metadata(1), version, 1), encode(metadata(1), version, 2));
        succeed(0);

        assertThat(receive(MetadataResponseData.class, ApiKeys.METADATA, version, 1)
                        .throttleTimeMs())
                .isEqualTo(version == 2 ? 0 : 1_000);
        client.elapse(Duration.ofMillis(999));
        server.run(client);
        assertThat(server.calls).hasSize(1);
        client.elapse(Duration.ofMillis(1));
        server.run(client);
        assertThat(server.calls).hasSize(2);
    }

    /** The quota of partition changes can ask for any time. */
    @Test
    void throttledRequestPausesItsConnectionForAtMost30Seconds() {
        send(encode(metadata(1), 3, 1));
        server.calls.get(0).request().throttle(3_600_000);
        succeed(0);
        receive(MetadataResponseData.class, ApiKeys.METADATA, 3, 1);

        send(encode(metadata(1), 3, 2));
        client.elapse(Duration.ofMillis(29_999));
        server.run(client);
        assertThat(server.calls).hasSize(1);
        client.elapse(Duration.ofMillis(1));
        server.run(client);
        assertThat(server.calls).hasSize(2);
    }

    @Test
    void handshakeIsNotThrottled() {
        useUpRequestTime();
        send(encode(metadata(1), 3, 1), encode(new ApiVersionsRequestData(), 3, 2));
        succeed(0);

        receive(MetadataResponseData.class, ApiKeys.METADATA, 3, 1);
        assertThat(receive(ApiVersionsResponseData.class, ApiKeys.API_VERSIONS, 3, 2)
                        .throttleTimeMs())
                .isZero();
    }

    private void useUpRequestTime() {
        server.quotas.setWork(QuotaEntity.of(Principal.ANONYMOUS), 1, 0);
        server.quotas
                .quotas()
                .chargeRequestTime(
                        Principal.ANONYMOUS, "", Duration.ofSeconds(1).toNanos());
    }

    private void secure(Authenticator authenticator) {
        client.finishAndReleaseAll();
        server = new EmbeddedKafkaServer(authenticator);
        client = server.connect();
    }

    private long chargedBytes() {
        return server.queues.budget().usage().used();
    }

    private void send(byte[]... frames) {
        client.send(frames);
        server.run(client);
    }

    private void succeed(int call) {
        server.calls.get(call).succeed();
        server.run(client);
    }

    private void fail(int call, ApiError error) {
        server.calls.get(call).response().completeExceptionally(error.asException());
        server.run(client);
    }

    private <R> R receive(Class<R> type, ApiKeys key, int version, int correlationId) {
        var sent = new KafkaTestClient.Sent(key, (short) version, correlationId);
        return type.cast(KafkaTestClient.decode(ByteBuffer.wrap(client.receiveFrame()), sent));
    }

    private void assertClosed(CloseCause cause) {
        assertThat(client.isOpen()).isFalse();
        assertThat(server.registry.closeCount(cause)).isOne();
    }

    private static byte[] hex(String text) {
        return HexFormat.of().parseHex(text.replace(" ", ""));
    }

    private static byte[] frame(String hex) {
        byte[] body = hex(hex);
        return ByteBuffer.allocate(Integer.BYTES + body.length)
                .putInt(body.length)
                .put(body)
                .array();
    }

    private static MetadataRequestData metadata(int topics) {
        var topic = new MetadataRequestData.MetadataRequestTopic().setName("t");
        return new MetadataRequestData().setTopics(Collections.nCopies(topics, topic));
    }

    private static ProduceRequestData produce(int acks, int recordBytes) {
        var partition = new ProduceRequestData.PartitionProduceData()
                .setRecords(MemoryRecords.readableRecords(ByteBuffer.allocate(recordBytes)));
        var request = new ProduceRequestData().setAcks((short) acks);
        request.topicData()
                .add(new ProduceRequestData.TopicProduceData().setName("t").setPartitionData(List.of(partition)));
        return request;
    }

    private static FetchResponseData fetched(List<ByteBuffer> chunks) {
        var partition = new FetchResponseData.PartitionData().setRecords(new RecordChunks(chunks));
        return new FetchResponseData()
                .setResponses(
                        List.of(new FetchResponseData.FetchableTopicResponse().setPartitions(List.of(partition))));
    }
}
