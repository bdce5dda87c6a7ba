package io.millrace.broker.listener.http;

import com.google.protobuf.DescriptorProtos.FileDescriptorProto;
import com.google.protobuf.DescriptorProtos.FileDescriptorSet;
import com.google.protobuf.DescriptorProtos.SourceCodeInfo;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.GenericDescriptor;
import com.google.protobuf.Message;
import io.millrace.protocol.v1.HttpBinding;
import java.io.IOException;
import java.io.InputStream;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;

/** The comments of the public {@code .proto} files, from the descriptor set in the {@code protocol} jar. */
final class ProtoComments {
    private static final String RESOURCE = "/META-INF/millrace/descriptors.binpb";

    private final Map<String, String> byFullName = new HashMap<>();

    ProtoComments() throws IOException {
        try (InputStream in = Objects.requireNonNull(HttpBinding.class.getResourceAsStream(RESOURCE), RESOURCE)) {
            for (FileDescriptorProto file : FileDescriptorSet.parseFrom(in).getFileList()) {
                file.getSourceCodeInfo().getLocationList().stream()
                        .filter(SourceCodeInfo.Location::hasLeadingComments)
                        .forEach(location -> add(file, location));
            }
        }
    }

    /** Returns the comment above a declaration, or an empty string. */
    String of(GenericDescriptor declaration) {
        return byFullName.getOrDefault(declaration.getFullName(), "");
    }

    /** The path of a named declaration leads to it from its file, in pairs of a field number and an index. */
    private void add(FileDescriptorProto file, SourceCodeInfo.Location location) {
        StringBuilder name = new StringBuilder(file.getPackage());
        Message declaration = file;
        for (int i = 0; i < location.getPathCount(); i += 2) {
            FieldDescriptor children = declaration.getDescriptorForType().findFieldByNumber(location.getPath(i));
            if (i + 1 == location.getPathCount()
                    || !children.isRepeated()
                    || !(declaration.getRepeatedField(children, location.getPath(i + 1)) instanceof Message child)) {
                return; // a statement without a name, such as an option or an import
            }
            name.append('.').append(child.getField(child.getDescriptorForType().findFieldByName("name")));
            declaration = child;
        }
        byFullName.put(
                name.toString(),
                location.getLeadingComments().replace("\n ", "\n").strip());
    }
}
