package io.millrace.broker.listener.grpc.transport;

import akka.actor.ActorSystem;
import akka.stream.Materializer;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.Source;
import com.typesafe.config.ConfigFactory;

/** A materializer whose streams run on the thread that signals them, because an embedded channel is not thread-safe. */
final class CallingThreadStreams {
    static final Materializer MATERIALIZER = start();

    private CallingThreadStreams() {}

    private static Materializer start() {
        String settings = """
                akka.daemonic = on
                akka.actor.provider = local
                akka.actor.default-dispatcher.executor = fork-join-executor
                akka.coordinated-shutdown.run-by-jvm-shutdown-hook = off
                akka.stream.materializer.dispatcher = akka.test.calling-thread-dispatcher
                millrace.request-dispatcher.type = akka.testkit.CallingThreadDispatcherConfigurator
                """;
        Materializer materializer = Materializer.matFromSystem(ActorSystem.create(
                "calling-thread", ConfigFactory.parseString(settings).withFallback(ConfigFactory.load())));
        // The first stream waits until the materializer has started.
        Source.single(1)
                .runWith(Sink.head(), materializer)
                .toCompletableFuture()
                .join();
        return materializer;
    }
}
