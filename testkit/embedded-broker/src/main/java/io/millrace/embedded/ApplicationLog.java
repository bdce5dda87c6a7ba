package io.millrace.embedded;

import java.time.Instant;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.helpers.NOPLogger;

/**
 * The application's SLF4J backend, as embedded brokers see it. It uses only methods that SLF4J 1.7 has too.
 *
 * <p>If SLF4J has found no backend, the lines go to standard error. That depends on the order of a project's
 * dependencies: Maven takes SLF4J 1.7 from Akka if Akka comes first, and that version ignores a current Logback.
 */
public final class ApplicationLog {
    private static final String PREFIX = "io.millrace.";

    /** Whether the application has chosen to discard all logs, with any version of slf4j-nop. */
    private static final boolean IS_SILENCED =
            LoggerFactory.class.getResource("/META-INF/maven/org.slf4j/slf4j-nop/pom.properties") != null;

    private static final AtomicBoolean HAS_WARNED = new AtomicBoolean();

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
        if (logger instanceof NOPLogger && !IS_SILENCED) {
            print(loggerName, level, message, thrown);
            return;
        }
        switch (level) {
            case "ERROR" -> logger.error(message, thrown);
            case "WARN" -> logger.warn(message, thrown);
            case "INFO" -> logger.info(message, thrown);
            default -> logger.debug(message, thrown);
        }
    }

    private static void print(String loggerName, String level, String message, @Nullable Throwable thrown) {
        if (!HAS_WARNED.getAndSet(true)) {
            System.err.println("Millrace testkit: SLF4J has no backend, so the brokers log here, and the logs of the"
                    + " client and of your own code are lost. Add a backend such as Logback. If you have one, also"
                    + " declare the version of org.slf4j:slf4j-api that it needs, because Akka asks for 1.7.");
        }
        System.err.println(Instant.now() + " " + level + " " + loggerName + " - " + message);
        if (thrown != null) {
            thrown.printStackTrace(System.err);
        }
    }
}
