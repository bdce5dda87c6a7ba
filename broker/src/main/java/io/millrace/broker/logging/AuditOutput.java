package io.millrace.broker.logging;

import io.millrace.node.security.audit.AuditLog;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The destination of a broker's audit lines: a file of their own, or else the log of the process. Thread-safe. */
public final class AuditOutput implements AuditLog.Output, AutoCloseable {
    public static final String LOGGER_NAME = "millrace.audit";

    private final Logger logger;
    /** Empty for a broker that is embedded in an application, which configures its own logging. */
    private final List<NonBlockingAppender> queues;

    private final Runnable onClose;

    AuditOutput(Logger logger, List<NonBlockingAppender> queues, Runnable onClose) {
        this.logger = logger;
        this.queues = queues;
        this.onClose = onClose;
    }

    /**
     * Opens the destination. Only a file requires Logback, which an embedded broker may lack.
     *
     * @throws io.millrace.node.storage.StartupException if the file cannot be written
     */
    public static AuditOutput open(Optional<Path> file) {
        return file.isPresent()
                ? Logging.openAuditFile(file.get())
                : new AuditOutput(LoggerFactory.getLogger(LOGGER_NAME), processQueues(), () -> {});
    }

    private static List<NonBlockingAppender> processQueues() {
        Logger root = LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME);
        return root.getClass().getName().startsWith("ch.qos.logback.") ? Logging.queuesOf(root) : List.of();
    }

    @Override
    public void write(String line) {
        logger.info("{}", line);
    }

    @Override
    public CompletionStage<?> writeChange(String line) {
        if (queues.isEmpty()) {
            write(line);
            return CompletableFuture.completedFuture(null);
        }
        logger.info(NonBlockingAppender.REQUIRED, "{}", line);
        return Logging.flush(queues);
    }

    @Override
    public boolean isFull() {
        return !queues.isEmpty() && queues.stream().anyMatch(NonBlockingAppender::isFull);
    }

    /** Returns the number of lines that the audit log and the log of the process have dropped. */
    public long droppedLines() {
        long dropped = 0;
        for (NonBlockingAppender queue : allQueues()) {
            dropped += queue.droppedLines();
        }
        return dropped;
    }

    /** Returns the files that do not accept lines now, and {@code CONSOLE} for the standard output. */
    public List<String> stalledDestinations() {
        List<NonBlockingAppender> all = allQueues();
        return all.isEmpty()
                ? List.of()
                : all.stream()
                        .filter(NonBlockingAppender::isStalled)
                        .map(NonBlockingAppender::getName)
                        .toList();
    }

    private List<NonBlockingAppender> allQueues() {
        return Stream.concat(queues.stream(), processQueues().stream())
                .distinct()
                .toList();
    }

    @Override
    public void close() {
        onClose.run();
    }
}
