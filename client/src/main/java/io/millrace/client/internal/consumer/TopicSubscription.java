package io.millrace.client.internal.consumer;

import io.millrace.client.consumer.RebalanceListener;
import java.util.Collection;
import java.util.List;
import java.util.regex.Pattern;

/**
 * The topics that a group member wants to read, and the listener for their partitions.
 *
 * @param pattern an RE2 expression for whole topic names, or empty
 */
record TopicSubscription(List<String> topics, String pattern, RebalanceListener listener) {
    TopicSubscription {
        topics = List.copyOf(topics);
    }

    static TopicSubscription of(Collection<String> topics, RebalanceListener listener) {
        return new TopicSubscription(List.copyOf(topics), "", listener);
    }

    static TopicSubscription of(Pattern pattern, RebalanceListener listener) {
        return new TopicSubscription(List.of(), toRe2(pattern), listener);
    }

    /**
     * Writes a pattern's flags into its text, because only the text is sent. Flags about line breaks and Unicode are
     * dropped: they cannot affect a topic name.
     */
    private static String toRe2(Pattern pattern) {
        boolean ignoreCase = hasFlag(pattern, Pattern.CASE_INSENSITIVE);
        if (hasFlag(pattern, Pattern.LITERAL)) {
            return (ignoreCase ? "(?i)" : "") + Pattern.quote(pattern.pattern());
        }
        if (hasFlag(pattern, Pattern.COMMENTS)) {
            throw new IllegalArgumentException(
                    "The pattern '" + pattern + "' has the flag COMMENTS, which the broker's "
                            + "RE2 engine does not support. Remove the flag, the white space and the comments");
        }
        // Pattern.flags() may also report an inline flag, as in "a(?i)b". That one must not apply to the whole pattern.
        boolean isInline = ignoreCase && hasFlag(Pattern.compile(pattern.pattern()), Pattern.CASE_INSENSITIVE);
        return (ignoreCase && !isInline ? "(?i)" : "") + pattern.pattern();
    }

    private static boolean hasFlag(Pattern pattern, int flag) {
        return (pattern.flags() & flag) != 0;
    }
}
