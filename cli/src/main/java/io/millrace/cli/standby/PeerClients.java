package io.millrace.cli.standby;

import io.millrace.client.MillraceClient;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;

public final class PeerClients {
    public static Optional<MillraceClient> connect(String a, Path p, Duration t) {
        return Optional.of(MillraceClient.builder().bootstrap(a).timeout(t).build());
    }
}
