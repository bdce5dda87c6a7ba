package io.millrace.coordinator.scheduler;

import io.millrace.errors.RequestError;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The public id of a scheduled message. It contains the topic, which determines the ACLs and the coordinator. */
public record ScheduledId(String topic, long number) {
    private static final Pattern FORMAT = Pattern.compile("([\\w.-]{1,249}):(\\d{1,18})");

    /** @throws io.millrace.errors.ApiException INVALID_REQUEST if the text is not an id */
    public static ScheduledId parse(String field, String text) {
        Matcher parts = FORMAT.matcher(text);
        if (!parts.matches()) {
            throw new RequestError.InvalidRequest(field, "is not the id of a scheduled message, such as 'orders:17'")
                    .asException();
        }
        return new ScheduledId(parts.group(1), Long.parseLong(parts.group(2)));
    }

    /** Returns the topic part of any text, so that a request can be authorized before it is validated. */
    public static String topicOf(String text) {
        int colon = text.indexOf(':');
        return colon < 0 ? text : text.substring(0, colon);
    }

    @Override
    public String toString() {
        return topic + ":" + number;
    }
}
