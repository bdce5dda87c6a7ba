package io.millrace.broker.operations;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.DescriptorProtos.DescriptorProto;
import com.google.protobuf.DescriptorProtos.FileDescriptorProto;
import com.google.protobuf.Int32Value;
import com.google.protobuf.StringValue;
import grpc.reflection.v1alpha.reflection.ServerReflectionRequest;
import grpc.reflection.v1alpha.reflection.ServerReflectionResponse;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.millrace.broker.SingleBrokerTestBase;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.MessageServiceGrpc;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import scala.jdk.javaapi.CollectionConverters;

/** Tests of what generic gRPC tools use: health checks, reflection and plain trailers. */
@Tag("slow")
class StandardGrpcServicesTest extends SingleBrokerTestBase {
    private static final String CHECK = "grpc.health.v1.Health/Check";
    private static final int SERVING = 1;

    /** The health messages have the same encoding as protobuf's wrapper types. */
    @Test
    void readyBrokerAndItsServicesAreServing() throws Exception {
        for (String service : List.of("", MessageServiceGrpc.SERVICE_NAME)) {
            assertThat(Int32Value.parseFrom(
                            rawCall(CHECK, StringValue.of(service).toByteArray())))
                    .isEqualTo(Int32Value.of(SERVING));
        }
        StatusRuntimeException unknown = catchThrowableOfType(
                StatusRuntimeException.class,
                () -> rawCall(CHECK, StringValue.of("other").toByteArray()));
        assertThat(unknown.getStatus().getCode()).isEqualTo(Status.Code.NOT_FOUND);
    }

    @Test
    void bothVersionsOfReflectionResolveTheErrorDetails() throws Exception {
        for (String version : List.of("v1", "v1alpha")) {
            for (String symbol : List.of("google.rpc.ErrorInfo", "google.rpc.RetryInfo", "millrace.v1.Rejections")) {
                byte[] response = rawCall(
                        "grpc.reflection." + version + ".ServerReflection/ServerReflectionInfo",
                        ServerReflectionRequest.defaultInstance()
                                .withFileContainingSymbol(symbol)
                                .toByteArray());
                List<DescriptorProto> types = new ArrayList<>();
                for (ByteString file : CollectionConverters.asJava(
                        ServerReflectionResponse.parseFrom(CodedInputStream.newInstance(response))
                                .getFileDescriptorResponse()
                                .fileDescriptorProto())) {
                    types.addAll(FileDescriptorProto.parseFrom(file).getMessageTypeList());
                }
                assertThat(types)
                        .extracting(DescriptorProto::getName)
                        .contains(symbol.substring(symbol.lastIndexOf('.') + 1));
            }
        }
    }

    @Test
    void malformedRequestsToStandardServicesAreInvalidArguments() {
        for (String method : List.of(CHECK, "grpc.reflection.v1.ServerReflection/ServerReflectionInfo")) {
            assertThat(failure(() -> rawCall(method, new byte[] {10, 100})).code())
                    .isEqualTo(Status.Code.INVALID_ARGUMENT);
            assertThat(failure(() -> rawCall(method, new byte[MIB])).reason()).isEqualTo(ErrorReason.MESSAGE_TOO_LARGE);
        }
    }

    @Test
    void errorReasonIsAPlainTrailer() {
        StatusRuntimeException thrown = catchThrowableOfType(
                StatusRuntimeException.class,
                () -> messages.fetch(fetch("absent", 0, 0).build()));

        assertThat(Objects.requireNonNull(thrown.getTrailers())
                        .get(Metadata.Key.of("millrace-error-reason", Metadata.ASCII_STRING_MARSHALLER)))
                .isEqualTo("UNKNOWN_TOPIC");
    }

    @Test
    void metricsDescribeTheClientPort() throws Exception {
        rawCall(CHECK, new byte[0]);

        assertThat(broker.http("/metrics").body())
                .contains(
                        "millrace_client_connections{protocol=\"grpc\"} 1.0",
                        "millrace_client_connections_closed_total{cause=\"displaced\"} 0.0",
                        "millrace_receive_buffer_bytes{port=\"client\"}");
    }
}
