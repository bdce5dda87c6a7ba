package io.millrace.client.internal.consumer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.client.consumer.RebalanceListener;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

class TopicSubscriptionTest {
    private static String sent(String regex, int flags) {
        return TopicSubscription.of(Pattern.compile(regex, flags), RebalanceListener.NONE)
                .pattern();
    }

    @Test
    void flagsThatAffectTopicNamesAreWrittenIntoThePattern() {
        assertThat(sent("a|b", Pattern.CASE_INSENSITIVE)).isEqualTo("(?i)a|b");
        assertThat(sent("a.(", Pattern.LITERAL)).isEqualTo("\\Qa.(\\E");
        assertThat(sent("a.b", Pattern.LITERAL | Pattern.CASE_INSENSITIVE)).isEqualTo("(?i)\\Qa.b\\E");
    }

    @Test
    void flagsAboutLinesAndUnicodeAreDropped() {
        assertThat(sent("a.*", Pattern.DOTALL | Pattern.MULTILINE | Pattern.UNICODE_CASE))
                .isEqualTo("a.*");
    }

    @Test
    void anInlineFlagKeepsItsScope() {
        assertThat(sent("a(?i)b", 0)).isEqualTo("a(?i)b");
    }

    @Test
    void theCommentsFlagIsRejected() {
        assertThatThrownBy(() -> sent("a b", Pattern.COMMENTS))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContainingAll("COMMENTS", "RE2");
    }
}
