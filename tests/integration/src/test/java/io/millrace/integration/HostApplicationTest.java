package io.millrace.integration;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import java.io.IOException;
import java.util.Collections;
import org.junit.jupiter.api.Test;

/** Tests that the broker's jars change nothing in an application that has them on its class path, as this one does. */
class HostApplicationTest {
    @Test
    void ourReferenceFilesSetOnlyOurOwnKeys() throws IOException {
        assertThat(Collections.list(ClassLoader.getSystemResources("reference.conf")))
                .filteredOn(
                        url -> url.getPath().matches(".*/(classes|millrace-[^/]*(?<!-tests)[.]jar!)/reference.conf"))
                .isNotEmpty()
                .allSatisfy(url -> assertThat(ConfigFactory.parseURL(url).root().keySet())
                        .as("%s", url)
                        .containsExactly("millrace"));
    }

    @Test
    void noJarConfiguresLogback() {
        assertThat(ClassLoader.getSystemResource("logback.xml")).isNull();
    }
}
