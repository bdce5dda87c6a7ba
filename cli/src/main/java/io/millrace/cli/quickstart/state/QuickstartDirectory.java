package io.millrace.cli.quickstart.state;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.millrace.client.common.HostPort;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** The layout of a quickstart's data directory, and what its files say about earlier starts. */
public record QuickstartDirectory(Path root) {
    /** The super user of a secure quickstart. */
    public static final String ADMIN = "admin";

    /** Returns the directory under its canonical path, which identifies a quickstart. It does not have to exist. */
    public static QuickstartDirectory at(Path path) throws IOException {
        Path absolute = path.toAbsolutePath();
        Path parent = absolute.getParent();
        return new QuickstartDirectory(
                parent == null || Files.exists(absolute)
                        ? absolute.toRealPath()
                        : at(parent).root.resolve(absolute.getFileName()).normalize());
    }

    public Path broker(int id) {
        return root.resolve("broker-" + id);
    }

    public Path configFile(int id) {
        return broker(id).resolve("broker.conf");
    }

    public PidFile pidFile(int id) {
        return new PidFile(broker(id).resolve("broker.pid"));
    }

    public Path log(int id) {
        return broker(id).resolve("broker.log");
    }

    /** Returns the file for a broker's stdout and stderr. */
    public Path consoleLog(int id) {
        return broker(id).resolve("console.log");
    }

    /** Returns the file that a start locks until it has finished. */
    public Path startLock() {
        return root.resolve("start.lock");
    }

    public PidFile demoPidFile() {
        return new PidFile(root.resolve("demo.pid"));
    }

    public Path demoLog() {
        return root.resolve("demo.log");
    }

    /** Returns the pid file of {@code millrace class-archives}, which runs in the background after a start. */
    public PidFile trainingPidFile() {
        return new PidFile(root.resolve("class-archives.pid"));
    }

    public Path trainingLog() {
        return root.resolve("class-archives.log");
    }

    public Path consumedFile() {
        return root.resolve("consumed.txt");
    }

    public Path security() {
        return root.resolve("security");
    }

    Path securityConfig(int id) {
        return security().resolve("broker-" + id).resolve("security.conf");
    }

    public Path caFile() {
        return security().resolve("ca.pem");
    }

    public Path passwordFile() {
        return security().resolve(ADMIN + ".password");
    }

    /** Returns the URL of the object store. Unlike {@link Path#toUri}, it does not change once the store exists. */
    public String storeUrl() {
        String path = root.resolve("store").toString().replace(File.separatorChar, '/');
        return (path.startsWith("/") ? "file://" : "file:///")
                + path.replace("%", "%25")
                        .replace(" ", "%20")
                        .replace("#", "%23")
                        .replace("?", "%3F");
    }

    /** Returns the number of brokers of the last start, or 0. The directory of a lower id may have been deleted. */
    public int brokers() {
        return allIds().filter(id -> Files.isRegularFile(configFile(id))).reduce(0, Math::max);
    }

    /** Returns a broker's configuration, whose text is empty if there is none. */
    public BrokerConfig config(int id) {
        return new BrokerConfig(id, readOrEmpty(configFile(id)));
    }

    /** Returns whether a start had {@code --secure}. The configuration shows that even if the keys were deleted. */
    public boolean isSecure() {
        return Files.isDirectory(security()) || allIds().map(this::config).anyMatch(BrokerConfig::isSecure);
    }

    /** Returns whether a start had {@code --tiered}. */
    public boolean isTiered() {
        return allIds().map(this::config).anyMatch(BrokerConfig::isTiered);
    }

    public List<Integer> runningIds() {
        return allIds().filter(id -> pidFile(id).process().isPresent()).toList();
    }

    /** Returns the client addresses of the running brokers. */
    public List<HostPort> runningAddresses() {
        return runningIds().stream()
                .map(id -> config(id).ports().clientAddress(id))
                .toList();
    }

    private static Stream<Integer> allIds() {
        return BasePorts.ids(BasePorts.BROKERS_MAX).stream();
    }

    /** Reads a file that may be missing or belong to another user. Neither must make an ordinary command fail. */
    static String readOrEmpty(Path file) {
        try {
            return new String(Files.readAllBytes(file), UTF_8);
        } catch (IOException e) {
            return "";
        }
    }
}
