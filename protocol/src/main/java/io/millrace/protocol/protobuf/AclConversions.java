package io.millrace.protocol.protobuf;

import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.AclBinding;

/**
 * The conversions between {@link Acl} and its protobuf messages. Each method throws {@link IllegalArgumentException}
 * for a value that the other side cannot represent.
 */
public final class AclConversions {
    private AclConversions() {}

    public static AclBinding toProto(Acl acl) {
        return AclBinding.newBuilder()
                .setPrincipal(acl.principal().toString())
                .setHost(acl.host())
                .setOperation(toProto(acl.operation()))
                .setPermission(convert(acl.permission(), AclBinding.Permission.class, "permission"))
                .setResourceType(toProto(acl.resourceType()))
                .setResourceName(acl.resourceName())
                .setPatternType(convert(acl.patternType(), AclBinding.PatternType.class, "pattern type"))
                .build();
    }

    public static AclBinding.Operation toProto(Operation operation) {
        return convert(operation, AclBinding.Operation.class, "operation");
    }

    public static AclBinding.ResourceType toProto(Resource.Type type) {
        return convert(type, AclBinding.ResourceType.class, "resource type");
    }

    public static Acl fromProto(AclBinding binding) {
        return new Acl(
                Principal.parse(binding.getPrincipal()),
                binding.getHost(),
                fromProto(binding.getOperation()),
                convert(binding.getPermission(), Acl.Permission.class, "permission"),
                fromProto(binding.getResourceType()),
                binding.getResourceName(),
                convert(binding.getPatternType(), Acl.PatternType.class, "pattern type"));
    }

    public static Operation fromProto(AclBinding.Operation operation) {
        return convert(operation, Operation.class, "operation");
    }

    public static Resource.Type fromProto(AclBinding.ResourceType type) {
        return convert(type, Resource.Type.class, "resource type");
    }

    /** Converts by name, because the constants have the same names on both sides. */
    private static <T extends Enum<T>> T convert(Enum<?> value, Class<T> target, String what) {
        try {
            return Enum.valueOf(target, value.name());
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException("the " + what + " must not be " + value.name(), e);
        }
    }
}
