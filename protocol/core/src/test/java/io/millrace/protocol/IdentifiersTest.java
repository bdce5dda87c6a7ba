package io.millrace.protocol;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.AlphaChars;
import net.jqwik.api.constraints.Chars;
import net.jqwik.api.constraints.IntRange;
import net.jqwik.api.constraints.NumericChars;
import net.jqwik.api.constraints.StringLength;
import org.apache.kafka.common.errors.InvalidTopicException;
import org.apache.kafka.common.internals.Topic;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class IdentifiersTest {
    @Property(tries = 500)
    void topicNameValidationMatchesKafka(
            @ForAll @StringLength(max = 4) @Chars({'a', 'Z', '9', '.', '_', '-', ' ', '/', 'ä'}) String name) {
        assertThat(TopicName.validationError(name).isEmpty()).isEqualTo(kafkaAccepts(name));
    }

    @Test
    void topicNameHasAtMost249Characters() {
        assertThat(TopicName.validationError("x".repeat(249))).isEmpty();
        assertThat(TopicName.validationError("x".repeat(250)))
                .contains("a topic name must have at most 249 characters, but has 250");
        assertThat(kafkaAccepts("x".repeat(249))).isTrue();
        assertThat(kafkaAccepts("x".repeat(250))).isFalse();
    }

    @Test
    void invalidTopicNameHasSpecificErrorMessage() {
        assertThat(TopicName.validationError("")).contains("a topic name must not be empty");
        assertThat(TopicName.validationError("..")).contains("a topic must not be named '.' or '..'");
        assertThat(TopicName.validationError("a/b"))
                .contains(
                        "a topic name may contain only ASCII letters, digits, '.', '_' and '-', but has '/' at index 1");
        assertThat(TopicName.validationError("a\u001bb"))
                .contains(
                        "a topic name may contain only ASCII letters, digits, '.', '_' and '-', but has U+001B at index 1");
        assertThat(TopicName.validationError("\uD83D\uDE00"))
                .contains(
                        "a topic name may contain only ASCII letters, digits, '.', '_' and '-', but has U+1F600 at index 0");
    }

    @Test
    void usersCannotCreateInternalTopics() {
        assertThat(TopicName.validationError("__metadata")).isEmpty();
        assertThat(TopicName.isInternal("__metadata")).isTrue();
        assertThat(TopicName.validationErrorForCreate("__metadata"))
                .contains("the name '__metadata' is reserved for an internal topic");
        assertThat(TopicName.validationErrorForCreate("__consumer_offsets")).isPresent();
        assertThat(TopicName.validationErrorForCreate("__debezium-heartbeat.db"))
                .isEmpty();
        assertThat(TopicName.validationErrorForCreate("_metadata")).isEmpty();
        assertThat(TopicName.validationErrorForCreate("")).contains("a topic name must not be empty");
    }

    @Property(tries = 300)
    void topicPartitionRoundTripsThroughText(
            @ForAll @AlphaChars @NumericChars @Chars({'.', '_', '-'}) @StringLength(min = 3, max = 20) String topic,
            @ForAll @IntRange(min = 0) int partition) {
        TopicPartition written = new TopicPartition(topic.replace("...", "abc"), partition);
        assertThat(TopicPartition.parse(written.toString())).isEqualTo(written);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "-",
                "orders",
                "orders-",
                "-0",
                "orders-00",
                "orders-01",
                "orders-+1",
                "orders-2147483648",
                "orders-99999999999999999999",
                "a b-0",
                "..-0"
            })
    void parseRejectsMalformedTopicPartition(String text) {
        assertThatIllegalArgumentException().isThrownBy(() -> TopicPartition.parse(text));
    }

    @Test
    void topicPartitionsAreOrderedByTopicThenByNumber() {
        assertThat(new TopicPartition("orders", 0)).hasToString("orders-0");
        assertThat(new TopicPartition("a", 10)).isLessThan(new TopicPartition("b", 2));
        assertThat(new TopicPartition("a", 2)).isLessThan(new TopicPartition("a", 10));
        assertThatIllegalArgumentException().isThrownBy(() -> new TopicPartition("a", -1));
        assertThatIllegalArgumentException().isThrownBy(() -> new TopicPartition("a/b", 0));
    }

    private static boolean kafkaAccepts(String name) {
        try {
            Topic.validate(name);
            return true;
        } catch (InvalidTopicException e) {
            return false;
        }
    }
}
