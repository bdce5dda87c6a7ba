import io.awspring.cloud.sqs.annotation.SqsListener;
import io.awspring.cloud.sqs.operations.SqsTemplate;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import software.amazon.awssdk.services.sqs.SqsClient;
import software.amazon.awssdk.services.sqs.model.Message;

/**
 * The Java half of .ci/sqs: a Spring Boot application with Spring Cloud AWS, and a worker that uses the synchronous
 * client of the AWS SDK. Both have their default settings, and take the endpoint and the credentials from the
 * environment. Spring creates its queues itself.
 *
 * <p>It creates the file 'java-ready' when all workers have processed jobs, and sends jobs until shortly after the
 * file 'killed' exists. A send that fails despite the SDK's default retries fails the check.
 */
@EnableAutoConfiguration
public class JavaCheck {
    private static final String NAME = System.getenv("NAME");
    private static final int JOBS_AFTER_KILL = 10;
    private static final int SEND_INTERVAL_MILLIS = 300;

    private static final Load SPRING = new Load("Spring Cloud AWS", NAME + "-spring");
    private static final Load SPRING_FIFO = new Load("Spring Cloud AWS with a FIFO queue", NAME + "-spring.fifo");
    private static final Load SDK = new Load("the AWS SDK for Java", NAME + "-java");

    public record Job(int number) {}

    /** A stream of numbered jobs through one queue. */
    private static final class Load {
        final String name;
        final String queue;
        final List<Integer> sent = new ArrayList<>();
        final List<Integer> processed = new CopyOnWriteArrayList<>();
        Thread sender;

        Load(String name, String queue) {
            this.name = name;
            this.queue = queue;
        }

        void start(Consumer<Job> send) {
            sender = new Thread(() -> {
                for (int remaining = JOBS_AFTER_KILL; remaining > 0; pause(SEND_INTERVAL_MILLIS)) {
                    send.accept(new Job(sent.size()));
                    sent.add(sent.size());
                    remaining -= Files.exists(Path.of("killed")) ? 1 : 0;
                }
            });
            sender.start();
        }

        List<Integer> missing() {
            return sent.stream().filter(job -> !processed.contains(job)).toList();
        }
    }

    @SqsListener("${NAME}-spring")
    void process(Job job) {
        SPRING.processed.add(job.number());
    }

    @SqsListener("${NAME}-spring.fifo")
    void processInOrder(Job job) {
        SPRING_FIFO.processed.add(job.number());
    }

    public static void main(String[] arguments) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, failure) -> {
            failure.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        SqsTemplate template = SpringApplication.run(JavaCheck.class).getBean(SqsTemplate.class);
        SPRING.start(job -> template.send(SPRING.queue, job));
        SPRING_FIFO.start(job ->
                template.send(to -> to.queue(SPRING_FIFO.queue).payload(job).messageGroupId("only")));

        SqsClient sqs = SqsClient.create();
        String url = sqs.createQueue(it -> it.queueName(SDK.queue)).queueUrl();
        SDK.start(job -> sqs.sendMessage(it -> it.queueUrl(url).messageBody(Integer.toString(job.number()))));
        new Thread(() -> work(sqs, url)).start();

        List<Load> loads = List.of(SDK, SPRING, SPRING_FIFO);
        for (Load load : loads) {
            await("whether " + load.name + " has processed a job", true, () -> !load.processed.isEmpty());
        }
        Files.createFile(Path.of("java-ready"));

        for (Load load : loads) {
            load.sender.join();
            await("the jobs that " + load.name + " has not processed", List.of(), load::missing);
            await("the jobs in " + load.queue, 0, () -> unfinished(sqs, load.queue));
            System.out.println("ok: " + load.name + " processed and deleted all " + load.sent.size() + " jobs");
        }
        // A job can be delivered again, but its first delivery is in order.
        if (!SPRING_FIFO.processed.stream().distinct().toList().equals(SPRING_FIFO.sent)) {
            throw new AssertionError("The FIFO queue delivered " + SPRING_FIFO.processed);
        }
        Runtime.getRuntime().halt(0); // Spring would wait for its long polls.
    }

    private static void work(SqsClient sqs, String url) {
        while (true) {
            for (Message message : sqs.receiveMessage(it -> it.queueUrl(url).waitTimeSeconds(20))
                    .messages()) {
                SDK.processed.add(Integer.valueOf(message.body()));
                sqs.deleteMessage(it -> it.queueUrl(url).receiptHandle(message.receiptHandle()));
            }
        }
    }

    private static int unfinished(SqsClient sqs, String queue) {
        String url = sqs.getQueueUrl(it -> it.queueName(queue)).queueUrl();
        Map<String, String> counts = sqs.getQueueAttributes(it -> it.queueUrl(url)
                        .attributeNamesWithStrings(
                                "ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"))
                .attributesAsStrings();
        return counts.values().stream().mapToInt(Integer::parseInt).sum();
    }

    private static <T> void await(String what, T expected, Callable<T> query) throws Exception {
        long start = System.nanoTime();
        for (T actual = query.call(); !actual.equals(expected); actual = query.call()) {
            if (System.nanoTime() - start > Duration.ofMinutes(2).toNanos()) {
                throw new AssertionError(
                        "Timed out waiting for " + what + ": got " + actual + ", expected " + expected);
            }
            pause(100);
        }
    }

    private static void pause(int millis) {
        try {
            Thread.sleep(millis);
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }
}
