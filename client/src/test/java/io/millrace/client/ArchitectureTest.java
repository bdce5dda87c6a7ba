package io.millrace.client;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.lang.ArchCondition;
import com.tngtech.archunit.lang.ConditionEvents;
import com.tngtech.archunit.lang.SimpleConditionEvent;
import io.millrace.client.eventbus.EventBus;
import io.millrace.client.serialization.JsonSerde;
import io.millrace.client.serialization.Serdes;
import io.millrace.client.tracing.OpenTelemetryTracing;
import java.lang.reflect.Executable;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The rules for the client's packages and its public API. */
@Tag("slow")
class ArchitectureTest {
    private static final String INTERNAL = "io.millrace.client.internal";
    private static final JavaClasses CLASSES = new ClassFileImporter()
            .withImportOption(new ImportOption.DoNotIncludeTests())
            .importPackages("io.millrace.client");

    @Test
    void packagesHaveNoCycles() {
        slices().matching("io.millrace.(**)").should().beFreeOfCycles().check(CLASSES);
    }

    @Test
    void publicSignaturesDoNotMentionInternalOrProtobufTypes() {
        classes()
                .that()
                .resideOutsideOfPackage(INTERNAL + "..")
                .and()
                .arePublic()
                .should(new ArchCondition<JavaClass>("expose no internal or protobuf types") {
                    @Override
                    public void check(JavaClass type, ConditionEvents events) {
                        signatures(type.reflect())
                                .filter(text -> text.contains(INTERNAL) || text.contains("io.millrace.protocol.v1"))
                                .forEach(text -> events.add(SimpleConditionEvent.violated(type, type + ": " + text)));
                    }
                })
                .check(CLASSES);
    }

    /** Jackson is optional, so the rest of the client must load without it. */
    @Test
    void onlyJsonSerdeAndEventBusUseJackson() {
        noClasses()
                .that()
                .doNotBelongToAnyOf(JsonSerde.class, EventBus.class)
                .should()
                .dependOnClassesThat()
                .resideInAPackage("com.fasterxml..")
                .check(CLASSES);
    }

    @Test
    void onlyOpenTelemetryTracingUsesOpenTelemetry() {
        noClasses()
                .that()
                .doNotBelongToAnyOf(OpenTelemetryTracing.class)
                .should()
                .dependOnClassesThat()
                .resideInAPackage("io.opentelemetry..")
                .check(CLASSES);
    }

    /** Micrometer is optional, so the rest of the client must load without it. */
    @Test
    void onlyTheMetricsPackageUsesMicrometer() {
        noClasses()
                .that()
                .resideOutsideOfPackage("io.millrace.client.metrics")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage("io.micrometer..", "io.millrace.client.metrics")
                .check(CLASSES);
    }

    /** An application that fakes a client must be able to create its results and errors. */
    @Test
    void publicClassesHavePublicConstructors() {
        List<Class<?>> withFactories = List.of(
                MillraceClient.class,
                MillraceClient.Builder.class,
                Serdes.class,
                JsonSerde.class,
                EventBus.class,
                EventBus.Builder.class);
        for (JavaClass javaClass : CLASSES) {
            Class<?> type = javaClass.reflect();
            if (isVisible(type.getModifiers())
                    && !type.getName().startsWith(INTERNAL)
                    && !type.isInterface()
                    && !type.isEnum()
                    && !withFactories.contains(type)) {
                assertThat(type.getConstructors()).as(type.getName()).isNotEmpty();
            }
        }
    }

    /** Returns the supertypes and the visible members of a class as text, including all type arguments. */
    private static Stream<String> signatures(Class<?> type) {
        List<String> signatures = new ArrayList<>();
        signatures.add(type.toGenericString());
        signatures.add(String.valueOf(type.getGenericSuperclass()));
        Stream.of(type.getGenericInterfaces()).map(Type::getTypeName).forEach(signatures::add);
        Stream.of(type.getDeclaredFields())
                .filter(field -> isVisible(field.getModifiers()))
                .map(Field::toGenericString)
                .forEach(signatures::add);
        Stream.<Executable>concat(Stream.of(type.getDeclaredMethods()), Stream.of(type.getDeclaredConstructors()))
                .filter(member -> isVisible(member.getModifiers()))
                .map(Executable::toGenericString)
                .forEach(signatures::add);
        return signatures.stream();
    }

    private static boolean isVisible(int modifiers) {
        return Modifier.isPublic(modifiers) || Modifier.isProtected(modifiers);
    }
}
