package io.millrace.broker.logging;

import java.nio.file.Path;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The destination of a broker's audit lines: a file of their own, or else the log of the process. Thread-safe. */
public final class AuditOutput implements AutoCloseable {
    public static final String LOGGER_NAME = "millrace.audit";

    private final Logger logger;
    private final Runnable onClose;

    AuditOutput(Logger logger, Runnable onClose) {
        this.logger = logger;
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
                : new AuditOutput(LoggerFactory.getLogger(LOGGER_NAME), () -> {});
    }

    public void write(String line) {
        logger.info("{}", line);
    }

    @Override
    public void close() {
        onClose.run();
    }
}
