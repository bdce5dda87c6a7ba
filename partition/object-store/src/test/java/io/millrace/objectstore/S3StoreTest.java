package io.millrace.objectstore;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.UUID;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.io.TempDir;

/** Tests the S3 store against SeaweedFS. */
@Tag("slow")
@EnabledIf("io.millrace.objectstore.SeaweedServer#isInstalled")
@SuppressWarnings("NullAway.Init") // Set before the tests.
class S3StoreTest extends ObjectStoreContract {
    private static SeaweedServer server;

    S3StoreTest() throws IOException {
        super(server.url("tests/" + UUID.randomUUID()));
    }

    @BeforeAll
    static void start(@TempDir Path directory) throws IOException {
        server = SeaweedServer.start(directory);
    }

    @AfterAll
    static void stop() {
        server.close();
    }

    @Test
    void listingContinuesAfterItsFirstPageIsDeleted() throws IOException {
        for (int i = 0; i < 1_005; i++) {
            store.put("many/" + i % 3 + "/" + i, BYTES, 0);
        }
        assertThat(keys("many/")).hasSize(1_005);

        store.forEachKey("many/", store::delete);

        assertThat(keys("many/")).isEmpty();
    }

    @Test
    void missingBucketIsAnOutage() throws IOException {
        try (ObjectStore other = ObjectStores.open(server.url("").replace("millrace", "absent"))) {
            assertOutage(() -> other.get("a", 0, 1), "create the bucket");
        }
    }

    @Test
    void wrongSecretIsAnOutage() {
        String secret = System.setProperty("aws.secretAccessKey", "wrong");
        try {
            assertOutage(() -> store.get("a", 0, 1), "check the credentials");
        } finally {
            System.setProperty("aws.secretAccessKey", secret);
        }
    }
}
