package io.millrace.cli.training;

import io.millrace.cli.quickstart.state.BasePorts;
import io.millrace.cli.support.ConnectionOptions;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * The files and ports of the training cluster. It may run beside a production broker, so it uses ports that the system
 * has chosen, and it requires TLS and a password.
 */
record TrainingLayout(Path directory, List<Node> nodes) {
    static final String USER = "admin";

    private static final String CONFIGURATION = """
            include required("security/broker-%1$d/security.conf")
            millrace {
              broker-id = %1$d
              data-dir = "data-%1$d"
              disk-reserve = 0
              client { host = "127.0.0.1", port = %2$d }
              http { host = "127.0.0.1", port = %3$d }
              cluster {
                host = "127.0.0.1"
                port = %4$d
                replication-port = %5$d
                seeds = [%6$s]
                metadata-voters = [1, 2, 3]
                bootstrap-delay = 0
                coordinators = 1
                # The run may have the lowest priority on a busy machine.
                peer-timeout = 30 s
                stall-timeout = 60 s
              }
            }
            """;

    /** One broker. */
    record Node(int id, int clientPort, int httpPort, int clusterPort, int replicationPort) {
        String httpAddress() {
            return BasePorts.HOST + ":" + httpPort;
        }
    }

    static TrainingLayout onFreePorts(Path directory) throws IOException {
        List<ServerSocket> sockets = new ArrayList<>();
        try {
            List<Node> nodes = new ArrayList<>();
            for (int id : BasePorts.ids(3)) {
                nodes.add(new Node(id, bind(sockets), bind(sockets), bind(sockets), bind(sockets)));
            }
            return new TrainingLayout(directory, nodes);
        } finally {
            for (ServerSocket socket : sockets) {
                socket.close();
            }
        }
    }

    /** Returns a free port. Its socket stays open, so that the next call returns another one. */
    private static int bind(List<ServerSocket> sockets) throws IOException {
        sockets.add(new ServerSocket(0, 1, InetAddress.ofLiteral(BasePorts.HOST)));
        return sockets.getLast().getLocalPort();
    }

    /** Writes a file for each broker. Their paths are relative to the working directory, which must be this one. */
    List<Path> writeConfigurations() throws IOException {
        String seeds =
                nodes.stream().map(node -> '"' + node.httpAddress() + '"').collect(Collectors.joining(", "));
        List<Path> files = new ArrayList<>();
        for (Node node : nodes) {
            files.add(Files.writeString(
                    directory.resolve("broker-" + node.id + ".conf"),
                    CONFIGURATION.formatted(
                            node.id, node.clientPort, node.httpPort, node.clusterPort, node.replicationPort, seeds)));
        }
        return files;
    }

    /** Returns the whole environment of the CLI's commands. It hides the user's variables and contexts. */
    Map<String, String> environment() {
        return Map.of(
                ConnectionOptions.BOOTSTRAP_VARIABLE,
                bootstrap(),
                "MILLRACE_TLS_CA",
                caFile().toString(),
                "MILLRACE_USER",
                USER,
                "MILLRACE_PASSWORD_FILE",
                passwordFile().toString(),
                "XDG_CONFIG_HOME",
                directory.toString());
    }

    String[] waitReadyCommand(long pid) {
        List<String> words = new ArrayList<>(List.of("wait-ready", "--timeout=10m", "--tls-ca=" + caFile()));
        nodes.forEach(node -> words.add("--broker=" + node.id + "," + node.httpAddress() + "," + pid));
        return words.toArray(String[]::new);
    }

    String bootstrap() {
        return BasePorts.HOST + ":" + nodes.getFirst().clientPort;
    }

    Path security() {
        return directory.resolve("security");
    }

    Path caFile() {
        return security().resolve("ca.pem");
    }

    String password() throws IOException {
        return Files.readString(passwordFile()).strip();
    }

    private Path passwordFile() {
        return security().resolve(USER + ".password");
    }
}
