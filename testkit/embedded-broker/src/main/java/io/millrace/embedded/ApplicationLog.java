package io.millrace.embedded;

import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The application's SLF4J backend, as embedded brokers see it. It uses only methods that SLF4J 1.7 has too. */
public final class ApplicationLog {
    private static final String PREFIX = "io.millrace.";

    private ApplicationLog() {}

    /**
     * Logs one line of a broker. The loggers of its libraries are moved below {@code io.millrace.embedded}, so that
     * they cannot be confused with those of the application's own Akka or Netty.
     *
     * @param level the name of an SLF4J level
     */
    public static void log(String loggerName, String level, String message, @Nullable Throwable thrown) {
        Logger logger =
                LoggerFactory.getLogger(loggerName.startsWith(PREFIX) ? loggerName : PREFIX + "embedded." + loggerName);
        switch (level) {
            case "ERROR" -> logger.error(message, thrown);
            case "WARN" -> logger.warn(message, thrown);
            case "INFO" -> logger.info(message, thrown);
            default -> logger.debug(message, thrown);
        }
    }
}
