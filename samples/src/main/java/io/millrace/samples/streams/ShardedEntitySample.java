package io.millrace.samples.streams;

import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.Behaviors;
import akka.cluster.sharding.typed.javadsl.ClusterSharding;
import akka.cluster.sharding.typed.javadsl.Entity;
import akka.cluster.sharding.typed.javadsl.EntityTypeKey;
import akka.cluster.typed.Cluster;
import akka.cluster.typed.Join;
import io.millrace.client.MillraceClient;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.serialization.JsonSerde;
import io.millrace.client.serialization.Serdes;
import io.millrace.connectors.Committer;
import io.millrace.connectors.Consumers;
import io.millrace.connectors.DrainingControl;
import io.millrace.connectors.SourceSettings;
import io.millrace.connectors.Subscription;
import io.millrace.protocol.Bytes;
import io.millrace.samples.Sample;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;

/**
 * A sample that feeds sharded account entities from a topic, in an Akka cluster of one node. An offset is committed only
 * after its entity has replied. A real entity would first persist its state, and its messages would be serializable.
 */
public final class ShardedEntitySample {
    private static final String TOPIC = "sample-entities";
    private static final EntityTypeKey<Deposit> ACCOUNT = EntityTypeKey.create(Deposit.class, "account");
    private static final String CONFIG = """
            akka.actor.provider = cluster
            akka.remote.artery.canonical { hostname = "127.0.0.1", port = 0 }
            """;

    record Deposit(long offset, long cents, ActorRef<Long> replyTo) {}

    private ShardedEntitySample() {}

    public static void main(String[] args) {
        StreamSupport.run(args, CONFIG, ShardedEntitySample::run);
    }

    /** All deposits of an account are in one partition, so the offset identifies a redelivery. */
    private static Behavior<Deposit> account(long balance, long lastOffset) {
        return Behaviors.receiveMessage(deposit -> {
            long updated = deposit.offset() > lastOffset ? balance + deposit.cents() : balance;
            deposit.replyTo().tell(updated);
            return account(updated, Math.max(lastOffset, deposit.offset()));
        });
    }

    private static void run(MillraceClient client, ActorSystem<?> system) {
        Cluster cluster = Cluster.get(system);
        cluster.manager().tell(Join.create(cluster.selfMember().address()));
        ClusterSharding sharding = ClusterSharding.get(system);
        sharding.init(Entity.of(ACCOUNT, context -> account(0, -1)));
        StreamSupport.deleteTopics(client, TOPIC);
        Sample.createTopic(client, TOPIC, 3);
        Sample.write(client, List.of(deposit("ann", 500), deposit("bob", 70), deposit("ann", 25)));

        Map<String, Long> balances = new ConcurrentHashMap<>();
        var settings = SourceSettings.create(client, Serdes.string(), JsonSerde.of(Long.class))
                .withGroup("sample-accounts");
        var running = Consumers.committablePartitionedSource(settings, Subscription.topics(TOPIC))
                // One message per partition at a time: a lost message must not be overtaken by a higher offset.
                .flatMapMerge(
                        3,
                        partition -> partition.second().mapAsync(1, message -> {
                            String name =
                                    Objects.requireNonNull(message.record().key());
                            long cents = Objects.requireNonNull(message.record().value());
                            return sharding.entityRefFor(ACCOUNT, name)
                                    .<Long>ask(
                                            replyTo ->
                                                    new Deposit(message.record().offset(), cents, replyTo),
                                            Duration.ofMinutes(1))
                                    .thenAccept(balance -> balances.put(name, balance))
                                    .thenApply(done -> message.committableOffset());
                        }))
                .take(3)
                .toMat(Committer.sink(), DrainingControl::new)
                .run(system);
        StreamSupport.join(running.streamCompletion());
        StreamSupport.join(running.drainAndShutdown());

        System.out.println("Balances: " + balances);
        Sample.require(balances.equals(Map.of("ann", 525L, "bob", 70L)), "each entity has its own deposits");
    }

    private static ProducerRecord deposit(String account, long cents) {
        return ProducerRecord.of(TOPIC, Bytes.utf8(account), Bytes.utf8(Long.toString(cents)));
    }
}
