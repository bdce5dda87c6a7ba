package io.millrace.client.common;

import java.time.Duration;

/**
 * The delays that brokers have added to a client's requests because of its quota. The delays of concurrent requests
 * add up, so a total can exceed the elapsed time. Immutable.
 *
 * @param produce the total delay of produce requests
 * @param fetch the total delay of fetch requests
 */
public record ThrottleTime(Duration produce, Duration fetch) {}
