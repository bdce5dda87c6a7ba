package io.millrace.schema.protobuf;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor.JavaType;
import com.google.protobuf.Descriptors.FileDescriptor;
import com.google.protobuf.Descriptors.GenericDescriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.ExtensionRegistry;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The declarations of linked files by their full names. It does not change after a schema has been parsed. */
final class Symbols {
    final ExtensionRegistry extensions = ExtensionRegistry.newInstance();
    private final Map<String, GenericDescriptor> byName = new HashMap<>();
    private final Map<Descriptor, List<FieldDescriptor>> required = new HashMap<>();
    private final Set<FileDescriptor> files = new HashSet<>();

    /** Adds a file and everything that it imports. */
    Symbols add(FileDescriptor file) {
        if (files.add(file)) {
            file.getDependencies().forEach(this::add);
            declarations(file).forEach(this::declare);
        }
        return this;
    }

    private void declare(GenericDescriptor declaration) {
        byName.put(declaration.getFullName(), declaration);
        if (declaration instanceof FieldDescriptor field) {
            if (field.isExtension() && field.getJavaType() == JavaType.MESSAGE) {
                extensions.add(field, DynamicMessage.getDefaultInstance(field.getMessageType()));
            } else if (field.isExtension()) {
                extensions.add(field);
            } else if (field.isRequired()) {
                required.computeIfAbsent(field.getContainingType(), type -> new ArrayList<>())
                        .add(field);
            }
        }
    }

    /** Returns the messages, fields, enums and methods of one file, including the nested ones. */
    static List<GenericDescriptor> declarations(FileDescriptor file) {
        List<GenericDescriptor> all = new ArrayList<>(file.getMessageTypes());
        all.addAll(file.getEnumTypes());
        all.addAll(file.getExtensions());
        file.getServices().forEach(service -> all.addAll(service.getMethods()));
        for (int i = 0; i < all.size(); i++) {
            if (all.get(i) instanceof Descriptor type) {
                all.addAll(type.getNestedTypes());
                all.addAll(type.getEnumTypes());
                all.addAll(type.getFields());
                all.addAll(type.getExtensions());
            }
        }
        return all;
    }

    /** Looks for a name in a scope, and then in the enclosing scopes. */
    @Nullable GenericDescriptor find(String scope, String name) {
        if (name.startsWith(".")) {
            return byName.get(name.substring(1));
        }
        GenericDescriptor found = byName.get(qualify(scope, name));
        return found != null || scope.isEmpty()
                ? found
                : find(scope.substring(0, Math.max(0, scope.lastIndexOf('.'))), name);
    }

    List<FieldDescriptor> requiredFields(Descriptor type) {
        return required.getOrDefault(type, List.of());
    }

    static String qualify(String scope, String name) {
        return scope.isEmpty() ? name : scope + "." + name;
    }

    static boolean isProto3(GenericDescriptor declaration) {
        return declaration.getFile().toProto().getSyntax().equals("proto3");
    }

    int size() {
        return byName.size();
    }
}
