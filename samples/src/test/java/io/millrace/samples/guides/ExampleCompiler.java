package io.millrace.samples.guides;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.testing.Checkout;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.tools.ToolProvider;

/**
 * The compiler of examples. Each becomes a subclass of its page's {@link Fixture}. Its declarations become members, and
 * its statements the method {@code run}. An example that has imports gets no others.
 */
final class ExampleCompiler {
    /** A class of the client needs its own line if the generated code has a class of the same name. */
    private static final String IMPORTS = """
            import akka.*;
            import akka.actor.testkit.typed.javadsl.*;
            import akka.pattern.StatusReply;
            import akka.stream.RestartSettings;
            import akka.stream.javadsl.*;
            import com.example.transfer.ProducerActor;
            import com.google.protobuf.ByteString;
            import io.millrace.client.*;
            import io.millrace.client.admin.*;
            import io.millrace.client.admin.Admin;
            import io.millrace.client.common.*;
            import io.millrace.client.consumer.*;
            import io.millrace.client.eventbus.*;
            import io.millrace.client.producer.*;
            import io.millrace.client.queue.*;
            import io.millrace.client.scheduler.*;
            import io.millrace.client.scheduler.ScheduledMessage;
            import io.millrace.client.scheduler.Scheduler;
            import io.millrace.client.serialization.*;
            import io.millrace.client.tracing.*;
            import io.millrace.connectors.*;
            import io.millrace.connectors.processing.*;
            import io.millrace.grpc.*;
            import io.millrace.protocol.*;
            import io.millrace.protocol.security.*;
            import io.millrace.protocol.v1.*;
            import io.millrace.testkit.*;
            import java.nio.file.*;
            import java.time.*;
            import java.util.*;
            import java.util.concurrent.CompletableFuture;
            import org.junit.jupiter.api.*;
            import org.junit.jupiter.api.extension.*;
            """;

    private static final Pattern DECLARATION = Pattern.compile("@|(public|static|sealed|class|interface|record|enum) ");
    private static final Pattern CONTINUATION = Pattern.compile("[ }]|$");
    private static final Pattern MAIN_CLASS = Pattern.compile("(?s)\\bclass (\\w+).*static void main\\(");
    private static final Pattern BROKER_ADDRESSES = Pattern.compile("\"[\\w.-]+:9092[^\"]*\"");

    private ExampleCompiler() {}

    /** Compiles all examples in one call, with {@code bootstrap} in place of the broker addresses in their text. */
    static URLClassLoader compile(List<Example> examples, String bootstrap, Path directory) throws IOException {
        Path sample = Checkout.ROOT.resolve("samples/akka-application/src/main/java");
        List<String> arguments = new ArrayList<>(List.of("-proc:none", "-encoding", "UTF-8"));
        arguments.addAll(List.of("-classpath", System.getProperty("java.class.path")));
        arguments.addAll(List.of("-sourcepath", sample.toString(), "-d", directory.toString()));
        for (Example example : examples) {
            String source = BROKER_ADDRESSES.matcher(sourceOf(example)).replaceAll('"' + bootstrap + '"');
            Path file = Files.writeString(directory.resolve(example.className() + ".java"), source);
            arguments.add(file.toString());
        }
        var errors = new ByteArrayOutputStream();
        int status = ToolProvider.getSystemJavaCompiler().run(null, errors, errors, arguments.toArray(String[]::new));
        assertThat(status)
                .withFailMessage(() -> errors.toString(Charset.defaultCharset()))
                .isZero();
        return new URLClassLoader(new URL[] {directory.toUri().toURL()}, Fixture.class.getClassLoader());
    }

    private static String sourceOf(Example example) {
        var imports = new StringBuilder();
        var members = new StringBuilder();
        var statements = new StringBuilder();
        StringBuilder part = statements;
        for (String line : example.code().lines().toList()) {
            if (line.startsWith("import ")) {
                part = imports;
            } else if (DECLARATION.matcher(line).lookingAt()) {
                part = members;
            } else if (!CONTINUATION.matcher(line).lookingAt()) {
                part = statements;
            }
            part.append(line).append('\n');
        }
        Matcher program = MAIN_CLASS.matcher(members);
        if (program.find()) {
            statements.append(program.group(1)).append(".main(new String[0]);");
        }
        return """
                %s
                public class %s extends %s {
                %s
                @Override protected void run() throws Exception {
                %s
                }
                }
                """.formatted(
                        imports.isEmpty() ? IMPORTS : imports,
                        example.className(),
                        Fixtures.of(example.page()).getCanonicalName(),
                        members,
                        statements);
    }
}
