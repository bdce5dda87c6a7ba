package io.millrace.cluster.soak.application;

import java.util.Locale;
import java.util.function.Function;

/** The kinds of application in the soak test. */
public enum ApplicationKind {
    CONSUMER_GROUP("gRPC", true, NativeApplication.ConsumerGroup::new),
    QUEUE("gRPC", true, NativeApplication.Queue::new),
    ROUTE("gRPC", false, NativeApplication.Route::new),
    TRANSACTIONS("gRPC", false, NativeApplication.Transactions::new),
    KAFKA_CLASSIC_GROUP("Kafka", true, KafkaApplication.ClassicGroup::new),
    KAFKA_COMPACTION("Kafka", true, KafkaApplication.Compaction::new),
    KAFKA_SHARE_GROUP("Kafka", true, KafkaApplication.ShareGroup::new),
    KAFKA_TRANSACTIONS("Kafka", false, KafkaApplication.Transactions::new),
    SQS("SQS", false, tenant -> new SqsApplication(tenant, false)),
    SQS_FIFO("SQS", false, tenant -> new SqsApplication(tenant, true));

    public final String protocol;

    /**
     * Whether a tenant can also use the topic of a permanent one. Transactions do not, because a partition remembers a
     * transactional producer for over a day, whatever the settings are.
     */
    public final boolean canShareTopic;

    @SuppressWarnings("ImmutableEnumChecker") // The functions have no state.
    private final Function<Tenant, Application> factory;

    ApplicationKind(String protocol, boolean canShareTopic, Function<Tenant, Application> factory) {
        this.protocol = protocol;
        this.canShareTopic = canShareTopic;
        this.factory = factory;
    }

    public Application of(Tenant tenant) {
        return factory.apply(tenant);
    }

    /** Returns a name that is valid for users, topics and groups. */
    public String label() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
