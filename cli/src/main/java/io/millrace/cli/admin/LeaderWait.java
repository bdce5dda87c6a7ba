package io.millrace.cli.admin;

import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ClientCommand;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.TopicDescription;
import java.io.PrintStream;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/** The wait for a topic's leaders. After a cluster restart, the topic may be the last of thousands to get them. */
public final class LeaderWait {
    private LeaderWait() {}

    /**
     * Returns the topic once every partition has a responsive leader. Keeps waiting while elections anywhere in the
     * cluster make progress, and reports that progress to {@code err}.
     *
     * @throws CliException if there is no progress within the timeout
     */
    public static TopicDescription await(MillraceClient client, String topic, Duration timeout, PrintStream err) {
        LeaderProgress progress = new LeaderProgress(timeout.toNanos(), System.nanoTime());
        while (true) {
            List<TopicDescription> all = client.admin().listTopics(true);
            List<TopicDescription> matching = all.stream()
                    .filter(candidate -> candidate.name().equals(topic))
                    .toList();
            if (withLeader(matching) == count(matching)) {
                TopicDescription description = client.admin().describeTopic(topic);
                if (allLeadersRespond(description)) {
                    return description;
                }
            }
            progress.update(withLeader(all), count(all), System.nanoTime())
                    .ifPresent(line -> err.println("millrace: " + line));
            if (progress.isStuck(System.nanoTime())) {
                throw new CliException("timed out waiting for the leaders of " + topic
                        + ": elections are making no progress; see 'millrace cluster status'");
            }
            ClientCommand.pause("interrupted; the leader elections continue in the background");
        }
    }

    /**
     * Returns whether all leaders responded. A leader that was just elected among thousands may be too busy to respond
     * in time.
     */
    private static boolean allLeadersRespond(TopicDescription topic) {
        return topic.partitions().stream()
                .allMatch(partition -> partition.highWatermark().isPresent());
    }

    private static int count(List<TopicDescription> topics) {
        return (int) partitions(topics).count();
    }

    private static int withLeader(List<TopicDescription> topics) {
        return (int) partitions(topics)
                .filter(partition -> partition.leader().isPresent())
                .count();
    }

    private static Stream<TopicDescription.PartitionDescription> partitions(List<TopicDescription> topics) {
        return topics.stream().flatMap(topic -> topic.partitions().stream());
    }
}
