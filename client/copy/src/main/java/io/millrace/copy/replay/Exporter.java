package io.millrace.copy.replay;

import java.util.function.Consumer;

/** The durable destination of what a switch discards. */
public interface Exporter {
    /** Saves the items that the argument writes, and returns their number. It throws unless they are durable. */
    long save(Consumer<ExportSink> content);
}
