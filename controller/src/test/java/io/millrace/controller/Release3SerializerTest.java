package io.millrace.controller;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.typed.javadsl.Adapter;
import akka.serialization.SerializationExtension;
import akka.serialization.SerializerWithStringManifest;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.dataformat.cbor.databind.CBORMapper;
import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.metadata.MetadataResult;
import io.millrace.controller.quorum.ProposalOutcome;
import io.millrace.errors.ApiError;
import io.millrace.errors.ClusterError;
import io.millrace.errors.RequestError;
import io.millrace.errors.TopicError;
import java.io.IOException;
import java.io.InputStream;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests the exchange of failures with 3.0.0, using the bytes that its classes have produced. */
class Release3SerializerTest {
    private static final ActorTestKit KIT = ActorTestKit.create();
    private static final SerializerWithStringManifest SERIALIZER =
            (SerializerWithStringManifest) SerializationExtension.get(Adapter.toClassic(KIT.system()))
                    .findSerializerFor(new ControllerReply.NoSuchRequest());
    private static final CBORMapper CBOR = new CBORMapper();

    /** An error that the controller of 3.0.0 never returns. */
    private static final ApiError NEW_ERROR = new ClusterError.RoleChanged(7);

    /**
     * A line of the file.
     *
     * @param error what a broker of 3.0.0 returns to its client for this message, if the request names the user "ann"
     */
    record Sample(String manifest, String hex, String error) {
        Object read() throws IOException {
            return SERIALIZER.fromBinary(HexFormat.of().parseHex(hex), manifest);
        }
    }

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    static Stream<Sample> samples() throws IOException {
        try (InputStream file = Release3SerializerTest.class.getResourceAsStream("failures-of-3.0.0.txt")) {
            return new String(Objects.requireNonNull(file).readAllBytes(), UTF_8)
                    .lines()
                    .filter(line -> !line.startsWith("#"))
                    .map(line -> line.split(" ", 3))
                    .map(columns -> new Sample(columns[0], columns[1], columns[2]));
        }
    }

    @ParameterizedTest
    @MethodSource("samples")
    void failureFromRelease3BecomesTheErrorThatRelease3Returns(Sample sample) throws IOException {
        Object message = sample.read();

        assertThat(errorOf(message)).hasToString(sample.error());
        if (message instanceof ProposalOutcome.Applied applied) {
            assertThat(applied).isEqualTo(applied(applied.result()));
        }
    }

    @ParameterizedTest
    @MethodSource("samples")
    void errorIsWrittenWithTheNameAndFieldsOfRelease3(Sample sample) throws IOException {
        Object message = messageOf(sample);
        ObjectNode expected = (ObjectNode) CBOR.readTree(HexFormat.of().parseHex(sample.hex()));
        // A broker of 3.0.0 uses none of these values, and treats both kinds of settings alike.
        if (expected.get("grant") instanceof ObjectNode grant) {
            grant.retain("operations", "resource");
            if (grant.get("operations").isEmpty()) {
                grant.putArray("operations").add("ALL");
            }
        }
        if (List.of("NO_LEADER", "NO_RESPONSE").contains(expected.path("reason").asText())) {
            expected.put("brokerId", 0);
        }

        assertThat(SERIALIZER.manifest(message))
                .isEqualTo(sample.manifest().replace("broker-settings", "topic-settings"));
        assertThat((Object) asSeenByRelease3(message)).isEqualTo(expected);
    }

    @ParameterizedTest
    @MethodSource("samples")
    void errorReachesABrokerOfThisReleaseUnchanged(Sample sample) throws IOException {
        Object message = messageOf(sample);

        assertThat(roundTrip(message)).isEqualTo(message);
    }

    @Test
    void newErrorIsAnInvalidRequestOnlyForRelease3() throws IOException {
        var reply = new ControllerReply.Failed(NEW_ERROR);
        var outcome = applied(new MetadataResult.Rejected(NEW_ERROR));
        ObjectNode fields =
                CBOR.createObjectNode().put("problem", NEW_ERROR.describe().message());

        assertThat(roundTrip(reply)).isEqualTo(reply);
        assertThat(roundTrip(outcome)).isEqualTo(outcome);
        assertThat(SERIALIZER.manifest(reply)).isEqualTo("controller-reply.invalid-request");
        assertThat((Object) asSeenByRelease3(reply)).isEqualTo(fields);
        assertThat((Object) asSeenByRelease3(outcome).get("result")).isEqualTo(fields.put("@type", "invalid"));
    }

    @Test
    void errorOfALaterReleaseIsReadAsAnInvalidRequest() throws IOException {
        ObjectNode fields = CBOR.createObjectNode().put("problem", "no");
        fields.putObject("error").put("type", "not-invented-yet");

        assertThat(SERIALIZER.fromBinary(CBOR.writeValueAsBytes(fields), "controller-reply.invalid-request"))
                .isEqualTo(new ControllerReply.Failed(new RequestError.InvalidRequest("request", "no")));
    }

    @Test
    void nameThatIsTruncatedInsideASurrogatePairCanBeSent() throws IOException {
        var reply = new ControllerReply.Failed(new TopicError.UnknownTopic("\uD83D\uDE00".repeat(200)));

        assertThat(roundTrip(reply)).satisfies(Failures.of(TopicError.UnknownTopic.class));
    }

    /** Returns the message that this release sends in the situation of the sample. */
    private static Object messageOf(Sample sample) throws IOException {
        Object message = sample.read();
        return message instanceof ControllerReply
                ? new ControllerReply.Failed(errorOf(message))
                : applied(new MetadataResult.Rejected(errorOf(message)));
    }

    private static ApiError errorOf(Object message) {
        Object failure = message instanceof ProposalOutcome.Applied applied ? applied.result() : message;
        return Release3Serializer.withUser(Failures.errorOf(failure, ApiError.class), "ann");
    }

    private static ProposalOutcome applied(MetadataResult result) {
        return new ProposalOutcome.Applied(5, 6, result);
    }

    private static Object roundTrip(Object message) throws IOException {
        return SERIALIZER.fromBinary(SERIALIZER.toBinary(message), SERIALIZER.manifest(message));
    }

    private static JsonNode asSeenByRelease3(Object message) throws IOException {
        JsonNode fields = CBOR.readTree(SERIALIZER.toBinary(message));
        ((ObjectNode) fields.findParent("error")).remove("error");
        return fields;
    }
}
