package io.millrace.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

@ExtendWith(MillraceExtension.class)
@Tag("slow")
class MillraceExtensionTest {
    private static @Nullable EmbeddedCluster outer;

    @BeforeAll
    static void begin(EmbeddedCluster cluster) {
        outer = cluster;
    }

    @AfterAll
    static void end(EmbeddedCluster cluster) {
        assertThat(cluster).isSameAs(outer);
        try (var client = cluster.client()) {
            assertThat(client.admin().listTopics(false)).isEmpty();
        }
    }

    @Nested
    class Inner {
        @Test
        void nestedTestsShareTheClusterAndLeaveItRunning(EmbeddedCluster cluster) {
            assertThat(cluster).isSameAs(outer);
        }
    }
}
