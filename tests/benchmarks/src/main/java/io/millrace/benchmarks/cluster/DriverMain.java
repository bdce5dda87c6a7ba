package io.millrace.benchmarks.cluster;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.millrace.benchmarks.servers.BenchUser;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;

/**
 * The client process of one system. It reads {@link Task}s from standard input until that ends, and responds to each
 * with a {@link TaskResult}.
 */
final class DriverMain {
    private DriverMain() {}

    /**
     * Runs the client.
     *
     * @param arguments the system's name, its bootstrap addresses and the directory of its servers
     */
    public static void main(String[] arguments) throws Exception {
        ObjectMapper json = new ObjectMapper();
        PrintStream results = System.out;
        System.setOut(System.err); // keep library output out of the results
        BufferedReader tasks = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        try (LoadClient client = client(SystemUnderTest.valueOf(arguments[0]), arguments[1], Path.of(arguments[2]))) {
            Driver driver = new Driver(client);
            for (String line = tasks.readLine(); line != null; line = tasks.readLine()) {
                results.println(json.writeValueAsString(execute(driver, json.readValue(line, Task.class))));
                results.flush();
            }
        }
        System.exit(0);
    }

    private static TaskResult execute(Driver driver, Task task) {
        try {
            return driver.run(task);
        } catch (Exception e) {
            e.printStackTrace();
            return TaskResult.failed(e.getCause() == null ? e.toString() : e + ", caused by " + e.getCause());
        }
    }

    private static LoadClient client(SystemUnderTest system, String bootstrap, Path serverDirectory) throws Exception {
        return switch (system) {
            case MILLRACE, MILLRACE_BASELINE -> new MillraceLoadClient(bootstrap);
            case MILLRACE_GENERATED -> new GeneratedLoadClient(bootstrap);
            case MILLRACE_SECURE, MILLRACE_BASELINE_SECURE ->
                new MillraceLoadClient(new BenchUser(serverDirectory).client(bootstrap));
            case KAFKA, MILLRACE_KAFKA, MILLRACE_BASELINE_KAFKA -> new KafkaLoadClient(bootstrap, false);
            case KAFKA_FLUSHED -> new KafkaLoadClient(bootstrap, true);
            case NATS, NATS_FLUSHED -> new NatsLoadClient(bootstrap);
        };
    }
}
