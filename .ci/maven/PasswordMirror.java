import com.sun.net.httpserver.BasicAuthenticator;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.Executors;

/** A Maven mirror for .ci/laptop, which serves a local repository on loopback. Arguments: DIRECTORY PORT PASSWORD. */
class PasswordMirror {
    public static void main(String[] arguments) throws IOException {
        Path repository = Path.of(arguments[0]);
        var address = new InetSocketAddress(InetAddress.getLoopbackAddress(), Integer.parseInt(arguments[1]));
        System.setProperty("sun.net.httpserver.nodelay", "true");
        HttpServer server = HttpServer.create(address, 0);
        server.createContext("/", exchange -> serve(repository, exchange))
                .setAuthenticator(new BasicAuthenticator("mirror") {
                    @Override
                    public boolean checkCredentials(String user, String password) {
                        return password.equals(arguments[2]);
                    }
                });
        server.setExecutor(Executors.newCachedThreadPool());
        server.start();
        System.out.println("ready");
    }

    private static void serve(Path repository, HttpExchange exchange) throws IOException {
        try (exchange) {
            String name = exchange.getRequestURI().getPath().substring(1);
            Path file = repository.resolve(name.replace("maven-metadata.xml", "maven-metadata-central.xml"));
            // A real mirror does not have the modules that 'mvn install' has left in the local repository.
            if (name.startsWith("io/millrace/") || !Files.isRegularFile(file)) {
                exchange.sendResponseHeaders(404, -1);
                return;
            }
            exchange.sendResponseHeaders(200, Files.size(file));
            Files.copy(file, exchange.getResponseBody());
        }
    }
}
