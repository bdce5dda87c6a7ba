package io.millrace.cli.admin;

import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.TopicDescription;
import java.util.List;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/**
 * The hidden {@code millrace wait-leaders} command, for scripts that start brokers. After a cluster restart, the
 * launcher's topic may be the last of thousands to get a leader.
 */
@Command(
        name = "wait-leaders",
        hidden = true,
        mixinStandardHelpOptions = true,
        description =
                "Wait until every partition of a topic has a responsive leader. Keeps waiting while elections anywhere in"
                        + " the cluster make progress, and reports that progress on stderr.")
public final class WaitLeadersCommand extends ClientCommand {
    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Parameters(paramLabel = "TOPIC", description = "Topic name.")
    private String topic;

    public WaitLeadersCommand(Console console) {
        super(console);
    }

    @Override
    protected void run(MillraceClient client) {
        LeaderProgress progress = new LeaderProgress(timeout().toNanos(), System.nanoTime());
        while (true) {
            List<TopicDescription> all = client.admin().listTopics(true);
            List<TopicDescription> matching = all.stream()
                    .filter(candidate -> candidate.name().equals(topic))
                    .toList();
            if (withLeader(matching) == count(matching)
                    && allLeadersRespond(client.admin().describeTopic(topic))) {
                return;
            }
            progress.update(withLeader(all), count(all), System.nanoTime())
                    .ifPresent(line -> console.err().println("millrace: " + line));
            if (progress.isStuck(System.nanoTime())) {
                throw new CliException("timed out waiting for the leaders of " + topic
                        + ": elections are making no progress; see 'millrace cluster status'");
            }
            pause("interrupted; the leader elections continue in the background");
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
