package io.millrace.broker.logging;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.encoder.PatternLayoutEncoder;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.util.LogbackMDCAdapter;
import ch.qos.logback.core.Appender;
import ch.qos.logback.core.ConsoleAppender;
import ch.qos.logback.core.encoder.Encoder;
import ch.qos.logback.core.rolling.RollingFileAppender;
import ch.qos.logback.core.rolling.SizeAndTimeBasedRollingPolicy;
import ch.qos.logback.core.util.FileSize;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.storage.StartupException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.slf4j.LoggerFactory;

/**
 * The configuration of the log's destination and format from the broker's settings. Until it is applied,
 * {@code millrace-logback.xml} logs to the console. From then on, logging never blocks: each destination has a
 * {@link NonBlockingAppender}.
 */
public final class Logging {
    /** The resource with the broker's log levels. Named {@code logback.xml}, it would configure any application. */
    public static final String CONFIGURATION = "millrace-logback.xml";

    private static final long FILE_BYTES_MAX = 64L << 20;
    private static final long ALL_FILES_BYTES_MAX = 1L << 30;
    private static final int DAYS_KEPT = 14;

    private Logging() {}

    /** Selects the broker's Logback file, unless the operator has selected one. Call it before creating any logger. */
    public static void selectConfiguration() {
        System.getProperties().putIfAbsent("logback.configurationFile", CONFIGURATION);
    }

    /** Configures logging for a process that runs only this broker. */
    public static void configure(BrokerSettings settings) {
        // Otherwise the broker is embedded in an application with its own logging backend.
        if (LoggerFactory.getILoggerFactory() instanceof LoggerContext context) {
            configure(settings, context);
            OpenTelemetryLog.install();
        }
    }

    static void configure(BrokerSettings settings, LoggerContext context) {
        // Used by the patterns here and in millrace-logback.xml.
        context.putProperty("broker", Integer.toString(settings.brokerId()));
        boolean json = settings.logFormat() == BrokerSettings.LogFormat.JSON;
        Logger root = context.getLogger(Logger.ROOT_LOGGER_NAME);
        for (Appender<ILoggingEvent> appender : appendersOf(root)) {
            if (appender instanceof ConsoleAppender<ILoggingEvent> console) {
                if (json) {
                    console.setEncoder(started(new JsonLinesEncoder(settings.brokerId()), context));
                }
                root.addAppender(new NonBlockingAppender(console, context));
                root.detachAppender(console);
            }
        }
        settings.logFile()
                .ifPresent(file -> addFileAppender(
                        file, context, json ? new JsonLinesEncoder(settings.brokerId()) : new PatternLayoutEncoder()));
    }

    /** Waits briefly until the queued lines are written. Call it before the process ends. */
    public static void flush() {
        flush(queuesOf(LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME))).join();
    }

    static CompletableFuture<Void> flush(List<NonBlockingAppender> queues) {
        return CompletableFuture.allOf(
                queues.stream().map(NonBlockingAppender::flush).toArray(CompletableFuture<?>[]::new));
    }

    static List<NonBlockingAppender> queuesOf(org.slf4j.Logger logger) {
        return logger instanceof Logger logback
                ? appendersOf(logback).stream()
                        .filter(NonBlockingAppender.class::isInstance)
                        .map(NonBlockingAppender.class::cast)
                        .toList()
                : List.of();
    }

    private static List<Appender<ILoggingEvent>> appendersOf(Logger logger) {
        List<Appender<ILoggingEvent>> appenders = new ArrayList<>();
        logger.iteratorForAppenders().forEachRemaining(appenders::add);
        return appenders;
    }

    /** Opens a rolling file for audit lines. It has its own context, so that no change of a log level affects it. */
    static AuditOutput openAuditFile(Path file) {
        LoggerContext context = new LoggerContext();
        context.setMDCAdapter(new LogbackMDCAdapter());
        context.start();
        PatternLayoutEncoder lines = new PatternLayoutEncoder();
        lines.setPattern("%msg%n");
        lines.setCharset(StandardCharsets.UTF_8);
        Appender<ILoggingEvent> appender =
                rolling(file, FILE_BYTES_MAX, ALL_FILES_BYTES_MAX, context, started(lines, context));
        if (!appender.isStarted()) {
            context.stop();
            throw new StartupException("Cannot write the audit log to " + file
                    + ". Check the directory and its permissions, or change millrace.security.audit-file");
        }
        Logger logger = context.getLogger(AuditOutput.LOGGER_NAME);
        logger.addAppender(new NonBlockingAppender(appender, context));
        return new AuditOutput(logger, queuesOf(logger), context::stop);
    }

    private static void addFileAppender(Path file, LoggerContext context, Encoder<ILoggingEvent> encoder) {
        if (encoder instanceof PatternLayoutEncoder text) {
            text.setPattern("%d{yyyy-MM-dd'T'HH:mm:ss.SSSXXX} %-5level [broker %property{broker}] %logger{0} %msg"
                    + "%replace( trace_id=%X{trace_id}){' trace_id=$', ''}%n");
        }
        Appender<ILoggingEvent> appender =
                rolling(file, FILE_BYTES_MAX, ALL_FILES_BYTES_MAX, context, started(encoder, context));
        if (appender.isStarted()) {
            context.getLogger(Logger.ROOT_LOGGER_NAME).addAppender(new NonBlockingAppender(appender, context));
        } else {
            context.getLogger(Logging.class)
                    .warn("millrace.log-file: cannot write to {}; file logging is disabled", file);
        }
    }

    /** Creates an appender that rolls daily and at a size limit. Old files are limited by age and by total size. */
    static RollingFileAppender<ILoggingEvent> rolling(
            Path file,
            long fileBytesMax,
            long allFilesBytesMax,
            LoggerContext context,
            Encoder<ILoggingEvent> encoder) {
        RollingFileAppender<ILoggingEvent> appender = new RollingFileAppender<>();
        appender.setContext(context);
        appender.setName(file.toString());
        appender.setFile(file.toString());

        SizeAndTimeBasedRollingPolicy<ILoggingEvent> rolling = new SizeAndTimeBasedRollingPolicy<>();
        rolling.setContext(context);
        rolling.setParent(appender);
        rolling.setFileNamePattern(file + ".%d{yyyy-MM-dd}.%i");
        rolling.setMaxFileSize(new FileSize(fileBytesMax));
        rolling.setMaxHistory(DAYS_KEPT);
        rolling.setTotalSizeCap(new FileSize(allFilesBytesMax));
        rolling.start();

        appender.setRollingPolicy(rolling);
        appender.setEncoder(encoder);
        appender.start();
        return appender;
    }

    private static Encoder<ILoggingEvent> started(Encoder<ILoggingEvent> encoder, LoggerContext context) {
        encoder.setContext(context);
        encoder.start();
        return encoder;
    }
}
