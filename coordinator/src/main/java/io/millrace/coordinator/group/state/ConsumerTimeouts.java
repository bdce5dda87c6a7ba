package io.millrace.coordinator.group.state;

/** The session timeout and the heartbeat interval of a group's KIP-848 members. 0 stands for the broker's setting. */
public record ConsumerTimeouts(long sessionMillis, long heartbeatMillis) {
    static final ConsumerTimeouts NONE = new ConsumerTimeouts(0, 0);

    public ConsumerTimeouts orElse(ConsumerTimeouts defaults) {
        return new ConsumerTimeouts(
                sessionMillis > 0 ? sessionMillis : defaults.sessionMillis,
                heartbeatMillis > 0 ? heartbeatMillis : defaults.heartbeatMillis);
    }
}
