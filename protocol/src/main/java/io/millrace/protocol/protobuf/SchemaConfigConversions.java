package io.millrace.protocol.protobuf;

import io.millrace.protocol.v1.AlterSchemaConfigRequest;
import io.millrace.protocol.v1.SchemaConfig;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;

/** The conversions between the schema registry's settings as text and their protobuf messages. */
public final class SchemaConfigConversions {
    private SchemaConfigConversions() {}

    /**
     * Returns the request that resets and then changes settings.
     *
     * @throws IllegalArgumentException if a name or a value is unknown
     */
    public static AlterSchemaConfigRequest toRequest(
            String subject, Map<String, String> settings, List<String> reset, boolean force) {
        var request = AlterSchemaConfigRequest.newBuilder().setSubject(subject).setForce(force);
        reset.forEach(name -> choose("the setting to reset", name, List.of("compatibility", "mode"), it -> it));
        request.setResetCompatibility(reset.contains("compatibility")).setResetMode(reset.contains("mode"));
        settings.forEach((name, value) -> {
            var field = choose("the setting", name, SchemaConfig.getDescriptor().getFields(), it -> it.getName());
            List<?> values = name.equals("normalize")
                    ? List.of(true, false)
                    : field.getEnumType().getValues();
            request.getConfigBuilder().setField(field, choose(name, value, values, Object::toString));
        });
        return request.build();
    }

    /** Returns the settings that are present, ordered by name. */
    public static Map<String, String> toMap(SchemaConfig config) {
        Map<String, String> settings = new TreeMap<>();
        config.getAllFields().forEach((field, value) -> settings.put(field.getName(), value.toString()));
        return settings;
    }

    private static <T> T choose(String what, String name, List<T> choices, Function<T, String> nameOf) {
        List<String> names = choices.stream().map(nameOf).toList();
        if (!names.contains(name)) {
            throw new IllegalArgumentException(what + " is '" + name + "', but must be one of " + names);
        }
        return choices.get(names.indexOf(name));
    }
}
