package io.millrace.protocol;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;

/**
 * The file through which an operator accepts a restore from volume snapshots
 * (docs/dev/recovery.md#accepting-a-restore). A running broker creates it in its data directory, and the CLI renames
 * it. Without metadata, the broker can authenticate no user, so access to the directory is the authorization.
 */
public final class RestoreOffer {
    private final Path offered;
    private final Path accepted;

    public RestoreOffer(Path dataDir) {
        this.offered = dataDir.resolve("restore.offered");
        this.accepted = dataDir.resolve("restore.accepted");
    }

    /** Creates the offer. */
    public void make() throws IOException {
        Files.write(offered, new byte[0]);
    }

    /** Accepts the offer, or returns false if there is none. */
    public boolean accept() throws IOException {
        try {
            Files.move(offered, accepted, StandardCopyOption.ATOMIC_MOVE);
            return true;
        } catch (NoSuchFileException e) {
            return false;
        }
    }

    public boolean isAccepted() {
        return Files.exists(accepted);
    }

    /** Removes the offer, accepted or not. */
    public void withdraw() throws IOException {
        Files.deleteIfExists(offered);
        Files.deleteIfExists(accepted);
    }
}
