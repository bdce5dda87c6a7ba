package io.millrace.broker.listener.kafka;

import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import io.millrace.shaded.kafka.common.protocol.Message;
import io.millrace.shaded.kafka.common.requests.DeleteAclsResponse;
import io.millrace.shaded.kafka.common.requests.DescribeAclsResponse;
import io.millrace.testing.Checkout;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.nio.file.Files;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Finds the fields of Kafka's messages that no handler reads or sets. The reference must give a reason for each. */
@Tag("slow")
class KafkaFieldsTest {
    private static final Pattern MESSAGE = Pattern.compile(".*\\.common\\.message\\.(\\w+)RequestData");
    private static final Pattern LISTED = Pattern.compile("`(\\w+(?:Request|Response)\\.\\w+)`");

    @Test
    void everyUnusedFieldHasAReason() throws Exception {
        Set<String> calls = new HashSet<>();
        Set<Class<?>> messages = new HashSet<>();
        for (JavaClass handler : new ClassFileImporter()
                .withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS)
                .importPackagesOf(KafkaProtocol.class)) {
            handler.getAccessesFromSelf()
                    .forEach(call -> calls.add(call.getTargetOwner().getName() + "." + call.getName()));
            for (var literal : handler.getReferencedClassObjects()) {
                String name = literal.getValue().getName();
                if (MESSAGE.matcher(name).matches()) {
                    messages.add(Class.forName(name));
                    messages.add(Class.forName(name.replace("RequestData", "ResponseData")));
                }
            }
        }
        // The handlers let these two classes build their entries.
        new ClassFileImporter()
                .importClasses(DescribeAclsResponse.class, DeleteAclsResponse.class)
                .forEach(builder -> builder.getAccessesFromSelf()
                        .forEach(call -> calls.add(call.getTargetOwner().getName() + "." + call.getName())));
        Set<String> unused = new TreeSet<>();
        messages.forEach(message -> addUnused(message.getSimpleName().replaceAll("Data$", ""), message, calls, unused));

        String page = Files.readString(Checkout.ROOT.resolve("docs/reference/kafka-fields.md"));
        Set<String> listed = new TreeSet<>();
        LISTED.matcher(page.substring(page.indexOf("## Unused")))
                .results()
                .forEach(found -> listed.add(found.group(1)));
        assertThat(messages).hasSizeGreaterThan(100);
        assertThat(unused).containsExactlyInAnyOrderElementsOf(listed);
    }

    /** Does not descend into an unused field. A response's collection counts as set if a handler adds to it. */
    private static void addUnused(String message, Class<?> type, Set<String> calls, Set<String> unused) {
        for (Field field : type.getDeclaredFields()) {
            String name = field.getName();
            if (Modifier.isStatic(field.getModifiers())
                    || Modifier.isPrivate(field.getModifiers())
                    || name.equals("throttleTimeMs")) {
                continue;
            }
            Class<?> nested = nestedMessage(field);
            boolean isRead = calls.contains(type.getName() + "." + name);
            boolean isSet =
                    calls.contains(type.getName() + ".set" + Character.toUpperCase(name.charAt(0)) + name.substring(1));
            // An error of the whole request comes from Kafka's own error response.
            boolean isError = type.getEnclosingClass() == null && name.matches("errorCode|errorMessage");
            boolean isContainer = nested != null || field.getType() == List.class;
            if (message.endsWith("Request") ? !isRead : !isSet && !isError && !(isRead && isContainer)) {
                unused.add(message + "." + name);
            } else if (nested != null) {
                addUnused(message, nested, calls, unused);
            }
        }
    }

    private static @Nullable Class<?> nestedMessage(Field field) {
        Type type = field.getGenericType();
        if (type instanceof Class<?> collection && Collection.class.isAssignableFrom(collection)) {
            type = collection.getGenericSuperclass();
        }
        Type element = type instanceof ParameterizedType generic ? generic.getActualTypeArguments()[0] : type;
        return element instanceof Class<?> found && Message.class.isAssignableFrom(found) ? found : null;
    }
}
