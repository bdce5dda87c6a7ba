package io.millrace.objectstore;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.millrace.testing.Checkout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

class DirectoryStoreTest extends ObjectStoreContract {
    private final Path root;

    DirectoryStoreTest(@TempDir Path parent) throws IOException {
        super(parent.toUri() + "new/a +b");
        root = parent.resolve("new/a +b");
    }

    @Test
    void missingRootIsAnOutage() throws IOException {
        Files.move(root, root.resolveSibling("unmounted"));

        assertOutage(() -> store.put("a/b", BYTES, 1), "mounted");
        assertOutage(() -> store.get("a/b", 0, 1), "mounted");
        assertOutage(() -> store.delete("a/b"), "mounted");
        assertOutage(() -> store.directories("a/"), "mounted");
    }

    @Test
    @DisabledOnOs(value = OS.WINDOWS, disabledReason = "needs POSIX permissions")
    void onlyTheOwnerHasAccess() throws IOException {
        assumeTrue(Checkout.storesPosixPermissions(), "needs POSIX permissions");
        store.put("a/b", BYTES, 1);

        for (String path : List.of("", "a", "a/b")) {
            assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(root.resolve(path))))
                    .endsWith("------");
        }
    }

    @Test
    void fileOfACrashedPutIsDeletedOnceItIsOld() throws IOException {
        Path recent = Files.createFile(root.resolve(DirectoryStore.TEMPORARY).resolve("recent"));
        Path old = Files.setLastModifiedTime(Files.createFile(recent.resolveSibling("old")), FileTime.fromMillis(1));

        ObjectStores.open(store.urlOf("")).put("a", BYTES, 1);

        assertThat(old).doesNotExist();
        assertThat(recent).exists();
        assertThat(keys("")).containsExactly("a");
    }

    @Test
    @DisabledOnOs(value = OS.WINDOWS, disabledReason = "a directory that is being deleted cannot be opened")
    void removalOfEmptyDirectoriesDoesNotDisturbOtherRequests() throws IOException {
        IntStream.range(0, 400)
                .parallel()
                .forEach(i -> assertThatCode(() -> ObjectStores.check(store, "a/b/c/"))
                        .doesNotThrowAnyException());

        assertThat(store.directories("")).isEmpty();
    }

    @Test
    void mountPointWithoutTheMarkerIsAnOutageOnlyForBrokers() throws IOException {
        ObjectStore marked = ObjectStores.openMarked(store.urlOf(""));
        ObjectStores.check(marked, "");
        assertThat(keys("")).isEmpty();
        Files.move(root, root.resolveSibling("unmounted"));
        ObjectStores.check(store, ""); // as a backup does, or a broker with an empty data directory

        assertOutage(() -> marked.put("a/b", BYTES, 1), "mounted");
        assertOutage(() -> marked.get("a/b", 0, 1), "mounted");
        assertOutage(() -> marked.delete("a/b"), "mounted");
        assertOutage(() -> marked.directories(""), "mounted");
        assertThat(keys("")).isEmpty();
    }
}
