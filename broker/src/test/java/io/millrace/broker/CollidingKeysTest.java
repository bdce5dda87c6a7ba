package io.millrace.broker;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import io.millrace.shaded.kafka.common.message.ProduceRequestData.TopicProduceData;
import io.millrace.shaded.kafka.common.message.ProduceRequestData.TopicProduceDataCollection;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Rules against hash tables that take quadratic time if a client chooses equal or colliding keys. */
@Tag("slow")
class CollidingKeysTest {
    private static final JavaClasses CLASSES = new ClassFileImporter()
            .withImportOption(new ImportOption.DoNotIncludeTests())
            .importPackages(
                    "io.millrace.broker.listener.kafka",
                    "io.millrace.requests.group",
                    "io.millrace.coordinator.group.assign",
                    "io.millrace.controller.api");

    private int keyOperations;

    private final class CountingTopic extends TopicProduceData {
        @Override
        public int hashCode() {
            keyOperations++;
            return super.hashCode();
        }

        @Override
        public boolean equals(Object other) {
            keyOperations++;
            return super.equals(other);
        }
    }

    @Test
    void kafkaCollectionKeepsEqualAndCollidingEntriesWithLinearWork() {
        List<String> names = IntStream.range(0, 1_000)
                .mapToObj(i -> HostileRequests.colliding(i / 2))
                .toList();
        TopicProduceDataCollection topics = new TopicProduceDataCollection(names.size());

        names.forEach(name -> topics.add(new CountingTopic().setName(name)));

        assertThat(keyOperations).isLessThanOrEqualTo(names.size());
        assertThat(topics.stream().map(TopicProduceData::name).toList()).isEqualTo(names);
    }

    @Test
    void handlersDoNotSearchKafkaCollections() {
        forbid("io.millrace.shaded.*Collection\\.(find|findAll|contains|remove)\\(.*", "it scans the collection");
    }

    @Test
    void keysFromClientsAreNotCopiedToImmutableHashTables() {
        forbid("java.util.*\\.((Set|Map)\\.copyOf|toUnmodifiable(Set|Map))\\(.*", "it probes linearly");
    }

    /** {@code HashMap} keeps colliding keys in a tree, but can search that tree only if they are comparable. */
    @Test
    void keysOfSetsAndMapsInKafkaHandlersAreComparable() throws IOException {
        Set<String> keys = new TreeSet<>();
        Pattern keyType = Pattern.compile("(?:Set|Map)<(?:\\w+\\.)*(\\w\\w+)");
        try (Stream<Path> files = Files.walk(Path.of("src/main/java/io/millrace/broker/listener/kafka"))) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                keyType.matcher(Files.readString(file)).results().forEach(found -> keys.add(found.group(1)));
            }
        }
        keys.removeAll(Set.of("Class", "Short", "Integer", "Long", "String"));
        CLASSES.stream()
                .flatMap(type -> type.getDirectDependenciesFromSelf().stream())
                .map(dependency -> dependency.getTargetClass())
                .filter(type ->
                        keys.contains(type.getSimpleName()) && Comparable.class.isAssignableFrom(type.reflect()))
                .map(JavaClass::getSimpleName)
                .forEach(keys::remove);

        assertThat(keys).as("key types that are not comparable").isEmpty();
    }

    private static void forbid(String method, String reason) {
        noClasses()
                .should()
                .accessTargetWhere(DescribedPredicate.describe(
                        method, access -> access.getTarget().getFullName().matches(method)))
                .because(reason)
                .check(CLASSES);
    }
}
