package io.millrace.cli.standby;

import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;
import io.millrace.protocol.TopicPartition;
import java.nio.file.Path;
import java.util.List;

public final class FailbackExport {
    public record Range(TopicPartition partition, long from, long until) {}

    public static long write(Path f, MillraceClient a, MillraceClient b, List<Range> t, Console c) {
        return 0;
    }
}
