/**
 * One segment of the log: its header, its frames and its index, with the code that writes and scans them. Start
 * reading at {@code Segment}. The documentation of {@code raft.log} specifies the file formats.
 */
@NullMarked
package io.millrace.raft.log.segment;

import org.jspecify.annotations.NullMarked;
