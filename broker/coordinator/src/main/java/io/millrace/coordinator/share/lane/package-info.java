/** The lanes of share groups: queues of unfinished messages that stay in the log, stored as runs of offsets. */
@NullMarked
package io.millrace.coordinator.share.lane;

import org.jspecify.annotations.NullMarked;
