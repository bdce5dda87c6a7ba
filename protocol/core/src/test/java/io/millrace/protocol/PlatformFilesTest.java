package io.millrace.protocol;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PlatformFilesTest {
    @TempDir
    Path directory;

    @Test
    void readerKeepsTheContentOfAReplacedFile() throws IOException {
        Path target = Files.writeString(directory.resolve("target"), "old");
        try (FileChannel reader = FileChannel.open(target)) {
            PlatformFiles.replace(Files.writeString(directory.resolve("source"), "new"), target);

            assertThat(target).hasContent("new");
            assertThat(Channels.newInputStream(reader)).hasContent("old");
        }
        assertThat(directory.toFile().list()).containsExactly("target");
    }

    @Test
    void failedReplacementInTwoStepsRestoresTheTarget() throws IOException {
        Path target = Files.writeString(directory.resolve("target"), "old");

        assertThatThrownBy(() -> PlatformFiles.replaceInTwoSteps(directory.resolve("missing"), target))
                .isInstanceOf(NoSuchFileException.class);
        assertThat(target).hasContent("old");
        assertThat(directory.toFile().list()).containsExactly("target");
    }

    @Test
    void recoveryUndoesOrCompletesInterruptedReplacements() throws IOException {
        Files.writeString(PlatformFiles.replacedName(directory.resolve("after-first.rename")), "old");
        Files.writeString(PlatformFiles.replacedName(directory.resolve("after-second.rename")), "old");
        Files.writeString(directory.resolve("after-second.rename"), "new");

        PlatformFiles.recoverReplacedFiles(directory);

        assertThat(directory.resolve("after-first.rename")).hasContent("old");
        assertThat(directory.resolve("after-second.rename")).hasContent("new");
        assertThat(directory.toFile().list()).hasSize(2);
    }

    @Test
    void failedFsyncIsAnError() throws IOException {
        PlatformFiles.fsync(directory);

        assertThatThrownBy(() -> PlatformFiles.fsync(directory.resolve("missing")))
                .isInstanceOf(NoSuchFileException.class);
    }

    @Test
    void lockLastsUntilItsChannelIsClosed() throws IOException {
        try (FileChannel second = FileChannel.open(directory.resolve("lock"), CREATE, WRITE)) {
            try (FileChannel first = FileChannel.open(directory.resolve("lock"), WRITE)) {
                assertThat(PlatformFiles.tryLock(first)).isTrue();
                assertThat(PlatformFiles.tryLock(second)).isFalse();
            }
            assertThat(PlatformFiles.tryLock(second)).isTrue();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"con", "AUX", "nul.dlq", "com1.a.b", "orders.", "orders ", "C:", "..\\other", "a*"})
    void windowsRefusesSpecialNames(String name) {
        assertThat(PlatformFiles.windowsAllowsName(name)).isFalse();
        assertThat(PlatformFiles.allowsName(name)).isEqualTo(!PlatformFiles.IS_WINDOWS);
    }

    @ParameterizedTest
    @ValueSource(strings = {"console", "con-0~17", "orders.aux", "com10", ".tmp~", "a b"})
    void windowsAllowsOrdinaryNames(String name) {
        assertThat(PlatformFiles.windowsAllowsName(name)).isTrue();
    }
}
