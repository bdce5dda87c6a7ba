package io.millrace.schema.protobuf;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.DescriptorProtos.FileDescriptorProto;
import com.google.protobuf.DescriptorProtos.FileDescriptorSet;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.v1.ResolvedSchema;
import io.millrace.schema.format.Budget;
import java.io.IOException;
import java.util.Base64;
import java.util.Objects;

/** Schemas for the tests of this package. */
final class ProtoFixtures {
    static final String PROTO3 = "syntax = 'proto3'; ";
    static final ProtobufSchema ORDER = parse(text("order"));
    static final ProtobufSchema LEGACY = parse(text("legacy"));

    private ProtoFixtures() {}

    /** The dependencies are named 0.proto, 1.proto and so on. */
    static ProtobufSchema parse(String text, String... dependencies) {
        var schema = ResolvedSchema.newBuilder();
        schema.getDefinitionBuilder().setText(text);
        for (int i = 0; i < dependencies.length; i++) {
            schema.addDependenciesBuilder().setName(i + ".proto").setText(dependencies[i]);
        }
        return ProtobufSchema.parse(schema.build());
    }

    static String text(String name) {
        return new String(resource(name + ".proto"), UTF_8);
    }

    /** Returns the output of protoc. */
    static FileDescriptorProto compiled(String name) throws IOException {
        return FileDescriptorSet.parseFrom(resource(name + ".binpb")).getFile(0);
    }

    static String base64(byte[] bytes) {
        return Base64.getEncoder().encodeToString(bytes);
    }

    static String toJson(ProtobufSchema schema, byte[] payload) {
        return schema.toJson(Bytes.wrap(payload), Budget.forPayload(payload.length));
    }

    static void validate(ProtobufSchema schema, byte[] payload) {
        schema.validate(Bytes.wrap(payload), Budget.forPayload(payload.length));
    }

    private static byte[] resource(String name) {
        try (var in = Objects.requireNonNull(ProtoFixtures.class.getResourceAsStream(name))) {
            return in.readAllBytes();
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }
}
