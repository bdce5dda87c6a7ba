package io.millrace.integration;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.GroupSettings;
import io.millrace.coordinator.group.assign.AssignmentSpec;
import io.millrace.coordinator.group.assign.Assignor;
import io.millrace.protocol.PartitionKey;
import io.millrace.testkit.EmbeddedCluster;
import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests a custom assignor that a user has put on the brokers' class path. */
@Timeout(120)
@Tag("slow")
public class CustomAssignorTest {
    private static final int PARTITIONS = 4;

    /**
     * An assignor that gives all partitions to the member with the alphabetically first rack, which no built-in
     * assignor does.
     */
    public static final class FirstRackAssignor implements Assignor {
        @Override
        public String name() {
            return "first-rack";
        }

        @Override
        public Map<String, Set<PartitionKey>> assign(AssignmentSpec spec) {
            AssignmentSpec.Member first =
                    Collections.min(spec.members(), Comparator.comparing(AssignmentSpec.Member::rack));
            return spec.members().stream()
                    .collect(Collectors.toMap(
                            AssignmentSpec.Member::id,
                            member -> member.equals(first) ? spec.partitions().keySet() : Set.of()));
        }
    }

    @Test
    void customAssignorIsFoundByNameAndSeesMemberRacks() {
        try (EmbeddedCluster cluster = EmbeddedCluster.start(1);
                MillraceClient client = cluster.client()) {
            client.admin().createTopic("orders", PARTITIONS, 1);
            Consumer far = memberIn("b", client);
            while (far.assignment().size() < PARTITIONS) {
                far.poll(Duration.ofMillis(20));
            }
            Consumer near = memberIn("a", client);
            while (near.assignment().size() < PARTITIONS) {
                far.poll(Duration.ofMillis(20));
                near.poll(Duration.ofMillis(20));
            }
            assertThat(far.assignment()).isEmpty();
        }
    }

    private static Consumer memberIn(String rack, MillraceClient client) {
        Consumer consumer = client.newConsumer(ConsumerSettings.DEFAULT.withGroup(
                GroupSettings.of("readers").withAssignor("first-rack").withRack(rack)));
        consumer.subscribe(List.of("orders"));
        return consumer;
    }
}
