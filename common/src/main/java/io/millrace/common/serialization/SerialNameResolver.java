package io.millrace.common.serialization;

import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.databind.DatabindContext;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.jsontype.impl.TypeIdResolverBase;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;

/** Jackson's type ids for a field of a sealed type: the {@link SerialName} of each permitted class. */
public final class SerialNameResolver extends TypeIdResolverBase {
    private final Map<String, Class<?>> typesByName = new HashMap<>();

    @Override
    public void init(JavaType baseType) {
        register(baseType.getRawClass());
    }

    private void register(Class<?> type) {
        if (type.isSealed()) {
            for (Class<?> permitted : type.getPermittedSubclasses()) {
                register(permitted);
            }
        } else if (type.isAnnotationPresent(SerialName.class)) {
            typesByName.put(type.getAnnotation(SerialName.class).value(), type);
        }
    }

    @Override
    public String idFromValue(Object value) {
        return idFromValueAndType(value, value.getClass());
    }

    @Override
    public String idFromValueAndType(Object value, Class<?> type) {
        return type.getAnnotation(SerialName.class).value();
    }

    @Override
    public JavaType typeFromId(DatabindContext context, String id) throws IOException {
        Class<?> type = typesByName.get(id);
        if (type == null) {
            throw new IOException("Unknown type: " + id);
        }
        return context.constructType(type);
    }

    @Override
    public JsonTypeInfo.Id getMechanism() {
        return JsonTypeInfo.Id.CUSTOM;
    }
}
