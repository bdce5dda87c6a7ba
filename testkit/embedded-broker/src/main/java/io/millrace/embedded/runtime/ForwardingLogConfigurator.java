package io.millrace.embedded.runtime;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.joran.JoranConfigurator;
import ch.qos.logback.classic.spi.Configurator;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxy;
import ch.qos.logback.core.UnsynchronizedAppenderBase;
import ch.qos.logback.core.joran.spi.JoranException;
import ch.qos.logback.core.spi.ContextAwareBase;
import io.millrace.broker.logging.Logging;
import io.millrace.embedded.ApplicationLog;

/**
 * The configuration of the Logback in the broker's class loader. It applies the levels of a standalone broker, and
 * sends the lines to the {@link ApplicationLog} instead of the console.
 */
public final class ForwardingLogConfigurator extends ContextAwareBase implements Configurator {
    @Override
    public ExecutionStatus configure(LoggerContext loggers) {
        JoranConfigurator levels = new JoranConfigurator();
        levels.setContext(loggers);
        try {
            levels.doConfigure(Logging.class.getResource("/" + Logging.CONFIGURATION));
        } catch (JoranException e) {
            throw new IllegalStateException("cannot read " + Logging.CONFIGURATION, e);
        }
        var forwarder = new UnsynchronizedAppenderBase<ILoggingEvent>() {
            @Override
            protected void append(ILoggingEvent event) {
                Throwable thrown =
                        event.getThrowableProxy() instanceof ThrowableProxy proxy ? proxy.getThrowable() : null;
                ApplicationLog.log(
                        event.getLoggerName(), event.getLevel().toString(), event.getFormattedMessage(), thrown);
            }
        };
        forwarder.setContext(loggers);
        forwarder.start();
        Logger root = loggers.getLogger(Logger.ROOT_LOGGER_NAME);
        root.detachAppender("CONSOLE");
        root.addAppender(forwarder);
        return ExecutionStatus.DO_NOT_INVOKE_NEXT_IF_ANY;
    }
}
