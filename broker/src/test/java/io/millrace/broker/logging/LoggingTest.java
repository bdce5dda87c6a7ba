package io.millrace.broker.logging;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.joran.JoranConfigurator;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.LoggingEvent;
import ch.qos.logback.classic.util.LogbackMDCAdapter;
import ch.qos.logback.core.ConsoleAppender;
import ch.qos.logback.core.rolling.RollingFileAppender;
import ch.qos.logback.core.rolling.SizeAndTimeBasedRollingPolicy;
import io.millrace.node.config.SettingsLoader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDate;
import java.time.ZoneId;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LoggingTest {
    private static final long LARGE_LIMIT = 1 << 30;

    private final Path directory;
    private final Path file;
    private final LoggerContext context = new LoggerContext();
    private final Logger logger = context.getLogger(LoggingTest.class);

    LoggingTest(@TempDir Path directory) {
        this.directory = directory;
        this.file = directory.resolve("broker.log");
        context.setMDCAdapter(new LogbackMDCAdapter());
    }

    @AfterEach
    void stop() {
        context.stop();
    }

    private RollingFileAppender<ILoggingEvent> rolling(long fileBytesMax, long allFilesBytesMax) {
        JsonLinesEncoder encoder = new JsonLinesEncoder(7);
        encoder.start();
        RollingFileAppender<ILoggingEvent> appender =
                Logging.rolling(file, fileBytesMax, allFilesBytesMax, context, encoder);
        logger.addAppender(appender);
        return appender;
    }

    private List<Path> oldFiles() throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.filter(each -> !each.equals(file)).sorted().toList();
        }
    }

    @Test
    void textFormatIncludesBrokerId() throws Exception {
        JoranConfigurator configurator = new JoranConfigurator();
        configurator.setContext(context);
        configurator.doConfigure(Objects.requireNonNull(Logging.class.getResource("/millrace-logback.xml")));
        var console = (ConsoleAppender<ILoggingEvent>)
                context.getLogger(Logger.ROOT_LOGGER_NAME).getAppender("CONSOLE");
        assertThat(line(console)).endsWith(" INFO  [broker ?] LoggingTest hello\n");

        Logging.configure(
                SettingsLoader.load(
                        Optional.empty(),
                        Map.of(),
                        Map.of("millrace.broker-id", "1", "millrace.log-file", file.toString())),
                context);
        logger.info("hello");
        Logging.flush(Logging.queuesOf(context.getLogger(Logger.ROOT_LOGGER_NAME)))
                .join();

        assertThat(line(console)).endsWith(" INFO  [broker 1] LoggingTest hello\n");
        assertThat(Files.readString(file)).endsWith(" INFO  [broker 1] LoggingTest hello\n");

        context.getMDCAdapter().put("trace_id", "4bf9");
        logger.info("hello");
        Logging.flush(Logging.queuesOf(context.getLogger(Logger.ROOT_LOGGER_NAME)))
                .join();
        assertThat(line(console)).endsWith(" hello trace_id=4bf9\n");
        assertThat(Files.readString(file)).endsWith(" hello trace_id=4bf9\n");
    }

    private String line(ConsoleAppender<ILoggingEvent> console) {
        LoggingEvent event = new LoggingEvent(LoggingTest.class.getName(), logger, Level.INFO, "hello", null, null);
        return new String(console.getEncoder().encode(event), StandardCharsets.UTF_8);
    }

    @Test
    void fileRollsAtSizeLimitAndOldestAreDeleted() throws Exception {
        for (int i = 0; i < 10; i++) {
            rolling(1_000, 5_000);
            logger.info("{} {}", i, "x".repeat(1_000));
            logger.info("in the next file");
            logger.detachAndStopAllAppenders(); // also waits until old files are deleted
        }

        assertThat(file).content().contains("in the next file").doesNotContain("xxx");
        assertThat(oldFiles())
                .hasSize(3)
                .last()
                .satisfies(old -> assertThat(old).content().contains("9 xxx"));
    }

    @Test
    void fileRollsDailyAndHistoryIsKeptForTwoWeeks() throws Exception {
        LocalDate today = LocalDate.now(ZoneId.systemDefault());
        for (int day = 1; day <= 20; day++) {
            Files.createFile(directory.resolve("broker.log." + today.minusDays(day) + ".0"));
        }
        var policy = (SizeAndTimeBasedRollingPolicy<?>)
                rolling(LARGE_LIMIT, LARGE_LIMIT).getRollingPolicy();
        logger.info("today");
        policy.getTimeBasedFileNamingAndTriggeringPolicy()
                .setCurrentTime(today.plusDays(1)
                        .atTime(12, 0)
                        .atZone(ZoneId.systemDefault())
                        .toInstant()
                        .toEpochMilli());
        logger.info("tomorrow");
        logger.detachAndStopAllAppenders();

        assertThat(file).content().contains("tomorrow").doesNotContain("today");
        assertThat(oldFiles())
                .hasSize(14)
                .last()
                .satisfies(old -> assertThat(old)
                        .hasFileName("broker.log." + today + ".0")
                        .content()
                        .contains("today"));
    }
}
