package io.millrace.cluster.capacity;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.NANOSECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.testing.Await;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.ConsumerGroupHeartbeatRequestData;
import org.apache.kafka.common.message.ConsumerGroupHeartbeatRequestData.TopicPartitions;
import org.apache.kafka.common.message.ShareGroupHeartbeatRequestData;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.ApiVersionsRequest;
import org.apache.kafka.common.requests.ConsumerGroupHeartbeatRequest;
import org.apache.kafka.common.requests.ConsumerGroupHeartbeatResponse;
import org.apache.kafka.common.requests.ShareGroupHeartbeatRequest;
import org.apache.kafka.common.requests.ShareGroupHeartbeatResponse;

/** Workloads of ordinary applications. Each method throws if the server does not serve its workload. */
final class HonestWorkloads {
    static final int LARGE_REQUEST_BYTES = 900_000;

    /** A slow link sends ten pieces of a request in each second. */
    private static final int SLOW_LINK_PIECES = 200;

    private final Server server;

    HonestWorkloads(Server server) {
        this.server = server;
    }

    /** Grows a dimension, and checks that its first application and a new producer work. */
    void grow(Dimension.Factory factory, long count) throws Exception {
        try (Dimension dimension = factory.on(server);
                KafkaProducer<String, String> producer = new KafkaProducer<>(server.clientSettings())) {
            dimension.growTo(count);
            dimension.assertFirstApplicationWorks();
            Topic topic = server.createTopic("new-" + Uuid.randomUuid(), 1);
            producer.send(new ProducerRecord<>(topic.name(), "value")).get();
        }
    }

    /** Consumers without fetch sessions, each of which waits for all partitions. No wait may be shortened. */
    void idleConsumers(int consumers, int partitions, int waitMillis) throws Exception {
        AbstractRequest fetch = server.createTopic("idle", partitions).idleFetch(waitMillis);
        Connection.forEach(server, consumers, 2 * consumers, (connection, item) -> {
            long startNanos = System.nanoTime();
            connection.call(fetch);
            assertThat(NANOSECONDS.toMillis(System.nanoTime() - startNanos)).isGreaterThan(waitMillis * 9L / 10);
        });
    }

    /**
     * Producers on slow links send large requests, while a local producer writes. It must finish long before them. Each
     * slow producer has completed a request before, so its history is the same as that of the local one.
     */
    void slowProducers(int producers, int localBytes) throws Exception {
        Topic topic = server.createTopic("slow-" + producers, 1);
        AbstractRequest large = topic.plainWrite(LARGE_REQUEST_BYTES);
        byte[] frame = Connection.frameOf(large);
        List<Connection> slow = new ArrayList<>();
        ScheduledExecutorService link = Executors.newSingleThreadScheduledExecutor();
        try (Connection local = server.connect()) {
            for (int i = 0; i < producers; i++) {
                slow.add(server.connect());
                slow.get(i).call(large);
            }
            AtomicInteger sent = new AtomicInteger();
            Runnable nextPiece = () -> sendUpTo(slow, frame, sent, sent.get() + frame.length / SLOW_LINK_PIECES);
            var pieces = link.scheduleAtFixedRate(nextPiece, 0, 100, MILLISECONDS);
            Await.until("the slow requests have started", () -> sent.get() > frame.length / 20);
            for (int i = 0; i < 50; i++) {
                local.call(topic.plainWrite(i % 2 == 0 ? 100 : localBytes));
                assertThat(sent.get())
                        .as("the bytes of each slow request that were sent before local write %d had succeeded", i)
                        .isLessThan(frame.length / 2);
            }
            pieces.cancel(false);
            link.submit(() -> {}).get();
            // A server that has not started a request does not read it, so each connection needs its own thread.
            ExecutorService senders = Executors.newCachedThreadPool();
            slow.forEach(one ->
                    senders.execute(() -> sendUpTo(List.of(one), frame, new AtomicInteger(sent.get()), frame.length)));
            senders.shutdown();
            for (Connection connection : slow) {
                connection.receive(large);
            }
        } finally {
            link.shutdownNow();
            for (Connection connection : slow) {
                connection.close();
            }
        }
    }

    private static void sendUpTo(List<Connection> connections, byte[] frame, AtomicInteger sent, int end) {
        int to = Math.min(end, frame.length);
        try {
            for (Connection connection : connections) {
                connection.write(frame, sent.get(), to);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        sent.set(to);
    }

    /**
     * Producers that all send several large requests at the same moment. Their requests must wait, and not
     * fail, although those for many partitions need more memory than their size shows.
     */
    void burstOfLargeRequests(int producers, int partitions) throws Exception {
        Topic topic = server.createTopic("burst-" + partitions, partitions);
        burst(producers, topic.plainWrite(LARGE_REQUEST_BYTES / partitions));
    }

    /** A burst of small requests that become large, because their topic stores records without compression. */
    void burstOfCompressedRequests(int producers) throws Exception {
        Topic topic = server.createTopic("uncompressed", 20);
        configure(topic, "compression.type", "uncompressed");
        burst(producers, topic.compressedWrite(LARGE_REQUEST_BYTES));
    }

    private void configure(Topic topic, String name, String value) throws Exception {
        var change = new AlterConfigOp(new ConfigEntry(name, value), AlterConfigOp.OpType.SET);
        server.admin()
                .incrementalAlterConfigs(
                        Map.of(new ConfigResource(ConfigResource.Type.TOPIC, topic.name()), List.of(change)))
                .all()
                .get();
    }

    private void burst(int producers, AbstractRequest large) throws Exception {
        int requests = 3;
        byte[] frame = Connection.frameOf(large);
        CountDownLatch connected = new CountDownLatch(producers);
        Connection.forEach(server, producers, producers, (connection, item) -> {
            connected.countDown();
            connected.await();
            for (int i = 0; i < requests; i++) {
                connection.write(frame, 0, frame.length);
            }
            for (int i = 0; i < requests; i++) {
                connection.receive(large);
            }
        });
    }

    /** Each producer writes two large records, while the readers fetch one of them again and again. */
    void largeRecordsWithReaders(int producers, int readers, int recordBytes) throws Exception {
        Topic topic = server.createTopic("large", 1);
        configure(topic, "max.message.bytes", "5000000");
        AbstractRequest write = topic.plainWrite(recordBytes);
        try (Connection connection = server.connect()) {
            connection.callWithRetries(write);
        }

        CountDownLatch writing = new CountDownLatch(producers);
        Connection.forEach(server, readers + producers, readers + producers, (connection, item) -> {
            if (item < producers) {
                try {
                    connection.callWithRetries(write);
                    connection.callWithRetries(write);
                } finally {
                    writing.countDown();
                }
            }
            while (item >= producers && writing.getCount() > 0) {
                connection.callWithRetries(topic.idleFetch(0));
            }
        });
    }

    /** Members of one KIP-848 group join one after another, and heartbeat until they own all topics of their pattern. */
    void membersWithAPattern(int members, int topics) throws Exception {
        server.admin().listConsumerGroupOffsets("pattern").all().get();
        List<Member> group = new ArrayList<>();
        try (Connection connection = server.connect()) {
            // This names the Java client. Millrace delays the joins of other clients until they have partitions, which
            // would block the other members on this connection.
            connection.call(new ApiVersionsRequest.Builder().build((short) 3));
            for (int i = 0; i < members; i++) {
                group.add(new Member());
                group.get(i).heartbeat(connection);
            }
            Await.until("the topics are divided among all members", () -> {
                group.forEach(member -> member.heartbeat(connection));
                return group.stream().allMatch(member -> member.owned.size() == topics / members);
            });
        }
    }

    /** Share groups with one member each, which heartbeat until they are assigned the topic. */
    void shareGroups(int groups) throws Exception {
        Topic topic = server.createTopic("jobs", 1);
        server.admin().listConsumerGroupOffsets("jobs").all().get();
        Connection.forEach(server, 64, groups, (connection, item) -> {
            var request = new ShareGroupHeartbeatRequestData()
                    .setGroupId("workers-" + item)
                    .setMemberId(Uuid.randomUuid().toString())
                    .setSubscribedTopicNames(List.of(topic.name()));
            Await.until("the share group has an assignment", () -> {
                var response = ((ShareGroupHeartbeatResponse)
                                connection.callWithRetries(new ShareGroupHeartbeatRequest(request, (short) 1)))
                        .data();
                request.setMemberEpoch(response.memberEpoch());
                return response.assignment() != null
                        && !response.assignment().topicPartitions().isEmpty();
            });
        });
    }

    /** A member that releases and takes partitions as soon as the coordinator asks for it. */
    private static final class Member {
        private final String id = Uuid.randomUuid().toString();
        private int epoch;
        private List<TopicPartitions> owned = List.of();

        void heartbeat(Connection connection) {
            var request = new ConsumerGroupHeartbeatRequestData()
                    .setGroupId("pattern")
                    .setMemberId(id)
                    .setMemberEpoch(epoch)
                    .setTopicPartitions(owned);
            if (epoch == 0) {
                request.setRebalanceTimeoutMs(300_000).setSubscribedTopicRegex("tenant-.*");
            }
            var response = ((ConsumerGroupHeartbeatResponse)
                            connection.callWithRetries(new ConsumerGroupHeartbeatRequest(request, (short) 1)))
                    .data();
            epoch = response.memberEpoch();
            if (response.assignment() != null) {
                owned = response.assignment().topicPartitions().stream()
                        .map(topic -> new TopicPartitions()
                                .setTopicId(topic.topicId())
                                .setPartitions(topic.partitions()))
                        .toList();
            }
        }
    }
}
