package io.millrace.node.lifecycle;

/**
 * What a broker reports to the other brokers about itself.
 *
 * @param crowded whether all its slots are taken. The followers of its idle leaders then passivate without delay.
 */
record BrokerStatus(Fitness fitness, boolean crowded) {
    static final BrokerStatus UNKNOWN = new BrokerStatus(Fitness.UNKNOWN, false);
}
