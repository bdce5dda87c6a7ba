/** The parts of {@code millrace standby} that change no role: the status, the peer's client, exports and replays. */
@NullMarked
package io.millrace.cli.standby;

import org.jspecify.annotations.NullMarked;
