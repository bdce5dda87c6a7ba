package io.millrace.broker.listener.sqs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.assertj.core.api.Assertions.entry;

import io.millrace.controller.metadata.TopicSettings;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the translation between the attributes of a queue and its settings. JSON is written with single quotes. */
class QueueAttributesTest {
    private static final String NAME = "jobs.fifo";
    private static final String ELSEWHERE = "arn:aws-cn:sqs:cn-north-1:123456789012:";

    private final Map<String, String> group = new HashMap<>();
    private Map<String, String> topic = Map.of();
    private boolean disksEncrypted = true;
    private int featureLevel = 7;
    private int partitions = 1;

    private static Map<String, String> attributes(String... namesAndValues) {
        Map<String, String> all = new HashMap<>();
        for (int i = 0; i < namesAndValues.length; i += 2) {
            all.put(namesAndValues[i], namesAndValues[i + 1].replace('\'', '"'));
        }
        return all;
    }

    private SqsQueue queue() {
        return new SqsQueue(NAME, 1, partitions, topic, featureLevel);
    }

    private void set(String... namesAndValues) {
        var change = new QueueAttributes(NAME, attributes(namesAndValues), disksEncrypted, featureLevel);
        change.checkChangeOf(queue());
        topic = TopicSettings.altered(topic, change.topicSettings(), change.topicResets());
        change.groupResets().forEach(group::remove);
        group.putAll(change.groupSettings());
    }

    private void createAgain(String... namesAndValues) {
        new QueueAttributes(NAME, attributes(namesAndValues), disksEncrypted, featureLevel)
                .requireSameAs(queue(), group);
    }

    private Map<String, String> get() {
        return QueueDefinition.of(queue(), group, disksEncrypted);
    }

    private static String redriveTo(String arn) {
        return "{'deadLetterTargetArn':'" + arn + "','maxReceiveCount':3}";
    }

    @Test
    void definitionReadsBackAsItWasSet() {
        String[] definition = {
            "DeduplicationScope", "messageGroup",
            "FifoThroughputLimit", "perMessageGroupId",
            "KmsMasterKeyId", "alias/aws/sqs",
            "KmsDataKeyReusePeriodSeconds", "600",
            "RedrivePolicy", redriveTo(ELSEWHERE + "failed.fifo"),
            "RedriveAllowPolicy",
                    "{'redrivePermission':'byQueue','sourceQueueArns':['" + ELSEWHERE + "z','" + ELSEWHERE + "a']}"
        };

        set(definition);
        createAgain(definition);
        assertThat(get()).containsAllEntriesOf(attributes(definition));

        set("KmsMasterKeyId", "", "RedrivePolicy", "", "RedriveAllowPolicy", "");
        assertThat(get()).doesNotContainKeys("KmsMasterKeyId", "RedrivePolicy", "RedriveAllowPolicy");
    }

    @Test
    void redrivePolicyFollowsAChangeOfTheGroup() {
        set("RedrivePolicy", redriveTo(ELSEWHERE + "failed.fifo"));
        group.put("dead.letter.topic", "other.fifo");

        assertThat(get()).containsAllEntriesOf(attributes("RedrivePolicy", redriveTo(SqsQueue.arn("other.fifo"))));
    }

    @Test
    void repeatedCreationComparesWhatAttributesMean() {
        set("RedrivePolicy", redriveTo(SqsQueue.arn("failed.fifo")));

        createAgain("RedrivePolicy", redriveTo(ELSEWHERE + "failed.fifo"));
        createAgain("RedriveAllowPolicy", "{'redrivePermission':'allowAll'}", "KmsDataKeyReusePeriodSeconds", "600");

        assertThatThrownBy(() -> createAgain("RedrivePolicy", redriveTo(ELSEWHERE + "other.fifo")))
                .hasMessageContaining("already exists");
        assertThatThrownBy(() -> createAgain("RedriveAllowPolicy", "{'redrivePermission':'denyAll'}"))
                .hasMessageContaining("already exists");
        assertThatThrownBy(() -> createAgain("DeduplicationScope", "messageGroup"))
                .hasMessageContaining("already exists");
    }

    @Test
    void encryptionIsClaimedOnlyWhileTheDisksAreDeclaredEncrypted() {
        assertThat(get()).containsEntry("SqsManagedSseEnabled", "true");
        set("KmsMasterKeyId", "key");
        assertThat(get())
                .contains(entry("SqsManagedSseEnabled", "false"), entry("KmsDataKeyReusePeriodSeconds", "300"));

        disksEncrypted = false;
        assertThat(get()).doesNotContainKey("KmsMasterKeyId");
        assertThatThrownBy(() -> set("KmsMasterKeyId", "key")).hasMessageContaining("sqs.disks-encrypted");
        assertThatThrownBy(() -> set("SqsManagedSseEnabled", "true")).hasMessageContaining("sqs.disks-encrypted");

        disksEncrypted = true;
        set("SqsManagedSseEnabled", "true");
        assertThat(get()).containsEntry("SqsManagedSseEnabled", "true").doesNotContainKey("KmsMasterKeyId");
        assertThatThrownBy(() -> set("SqsManagedSseEnabled", "true", "KmsMasterKeyId", "key"))
                .hasMessageContaining("both");
        disksEncrypted = false;
        assertThat(get()).containsEntry("SqsManagedSseEnabled", "false");
    }

    @Test
    void scopeMustFitTheThroughputLimitAndThePartitions() {
        set("DeduplicationScope", "messageGroup");
        set("FifoThroughputLimit", "perMessageGroupId");
        assertThatThrownBy(() -> set("DeduplicationScope", "queue")).hasMessageContaining("FifoThroughputLimit");
        set("DeduplicationScope", "queue", "FifoThroughputLimit", "perQueue");

        partitions = 2;
        assertThatThrownBy(() -> set("DeduplicationScope", "queue")).hasMessageContaining("several partitions");
    }

    @Test
    void earlierFeatureLevelAcceptsTheScopeThatAQueueWithSeveralPartitionsReports() {
        featureLevel = 6;
        partitions = 2;

        set("DeduplicationScope", "queue");

        assertThat(get()).containsEntry("DeduplicationScope", "queue");
    }

    @Test
    void earlierFeatureLevelStoresNoNewSettingAndRefusesWhatNeedsOne() {
        featureLevel = 6;

        set("DeduplicationScope", "queue", "KmsDataKeyReusePeriodSeconds", "600", "SqsManagedSseEnabled", "false");
        set("RedrivePolicy", redriveTo(ELSEWHERE + "a.fifo"), "RedriveAllowPolicy", "{'redrivePermission':'allowAll'}");

        assertThat(topic).isEmpty();
        assertThatThrownBy(() -> set("DeduplicationScope", "messageGroup")).hasMessageContaining("feature level 7");
        assertThatThrownBy(() -> set("KmsMasterKeyId", "key")).hasMessageContaining("feature level 7");
        assertThatThrownBy(() -> set("RedriveAllowPolicy", "{'redrivePermission':'denyAll'}"))
                .hasMessageContaining("feature level 7");
    }

    @ParameterizedTest
    @CsvSource({"FifoQueue, true", "DeduplicationScope, queue", "FifoThroughputLimit, perQueue"})
    void standardQueueHasNoAttributeOfAFifoQueue(String name, String value) {
        SqsException refusal = catchThrowableOfType(
                SqsException.class, () -> new QueueAttributes("jobs", Map.of(name, value), false, featureLevel));

        assertThat(refusal.error()).isEqualTo(SqsError.INVALID_ATTRIBUTE_NAME);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            InvalidAttributeValue | Policy | {}
            InvalidAttributeValue | FifoQueue | false
            InvalidAttributeValue | DeduplicationScope | group
            InvalidAttributeValue | FifoThroughputLimit | perMessageGroupId
            InvalidAttributeValue | KmsDataKeyReusePeriodSeconds | 59
            InvalidAttributeValue | KmsMasterKeyId | a key
            InvalidAttributeValue | RedriveAllowPolicy | {'redrivePermission':'some'}
            InvalidParameterValue | RedriveAllowPolicy | []
            InvalidParameterValue | RedriveAllowPolicy | {'redrivePermission':'byQueue'}
            InvalidParameterValue | RedriveAllowPolicy | {'redrivePermission':'byQueue','sourceQueueArns':['jobs']}
            InvalidParameterValue | RedriveAllowPolicy | {'redrivePermission':'allowAll','sourceQueueArns':'x'}
            InvalidParameterValue | RedriveAllowPolicy | {'redrivePermission':'denyAll','sourceQueueArns':['x']}
            InvalidParameterValue | RedrivePolicy | {'deadLetterTargetArn':'arn:aws:sqs:r:1:a.fifo','maxRecieveCount':3}
            InvalidParameterValue | RedrivePolicy | {'deadLetterTargetArn':'arn:aws:sns:r:1:a.fifo'}
            """)
    void invalidValueIsRefused(String code, String name, String value) {
        SqsException refusal = catchThrowableOfType(SqsException.class, () -> set(name, value));

        assertThat(refusal).hasMessageContaining(name);
        assertThat(refusal.error().code()).isEqualTo(code);
    }
}
