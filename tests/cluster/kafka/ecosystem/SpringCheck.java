import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.kafka.annotation.BackOff;
import org.springframework.kafka.annotation.EnableKafka;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.annotation.RetryableTopic;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaAdmin;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.transaction.KafkaTransactionManager;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;

/** A Spring Kafka application with two transactional listeners, one with retry topics. Argument: HOST:PORT. */
@EnableKafka
public class SpringCheck {
    private static final String ID = "spring-" + UUID.randomUUID();
    private static String bootstrap;

    @Bean
    KafkaAdmin admin() {
        return new KafkaAdmin(Checks.config(bootstrap));
    }

    @Bean
    KafkaAdmin.NewTopics topics() {
        return new KafkaAdmin.NewTopics(Checks.topic(ID + "-orders", 3), Checks.topic(ID + "-shipped", 3));
    }

    @Bean
    KafkaTemplate<String, String> kafkaTemplate() {
        var producers = new DefaultKafkaProducerFactory<String, String>(Checks.config(bootstrap));
        producers.setTransactionIdPrefix(ID);
        return new KafkaTemplate<>(producers);
    }

    @Bean
    ConcurrentKafkaListenerContainerFactory<?, ?> kafkaListenerContainerFactory(KafkaTemplate<?, ?> template) {
        var factory = new ConcurrentKafkaListenerContainerFactory<String, String>();
        factory.setConsumerFactory(new DefaultKafkaConsumerFactory<>(Checks.config(bootstrap)));
        factory.getContainerProperties()
                .setKafkaAwareTransactionManager(new KafkaTransactionManager<>(template.getProducerFactory()));
        return factory;
    }

    static class Listeners {
        private final Set<String> failures = ConcurrentHashMap.newKeySet();
        private final KafkaTemplate<String, String> template;

        Listeners(KafkaTemplate<String, String> template) {
            this.template = template;
        }

        @KafkaListener(topics = "${id}-orders", groupId = "${id}-payment", concurrency = "2")
        void pay(String order) {
            template.send(ID + "-paid", order, order).join();
            if (order.endsWith("5") && failures.add(order)) {
                throw new IllegalStateException("planned failure, which aborts the record above");
            }
        }

        @RetryableTopic(backOff = @BackOff(delay = 500, multiplier = 2), numPartitions = "3")
        @KafkaListener(topics = "${id}-paid", groupId = "${id}-shipping")
        void ship(String order) {
            if (order.equals("0") || (order.endsWith("7") && failures.add(order))) {
                throw new IllegalStateException("planned failure, which moves the order to the next topic");
            }
            template.send(ID + "-shipped", order, order);
        }
    }

    public static void main(String[] args) {
        bootstrap = args[0];
        System.setProperty("id", ID);
        Checks.runAndExit(SpringCheck::check);
    }

    private static void check() throws Exception {
        try (var context = new AnnotationConfigApplicationContext(
                        SpringCheck.class, ThreadPoolTaskScheduler.class, Listeners.class);
                var admin = Admin.create(Checks.config(bootstrap))) {
            var orders = IntStream.range(0, 30).boxed().toList();
            context.getBean(Listeners.class).template.executeInTransaction(template -> orders.stream()
                    .map(order -> template.send(ID + "-orders", "" + order, "" + order))
                    .toList());
            Checks.await("committed offsets", true, () -> Checks.committedSum(admin, ID + "-payment") >= 30);
            expect("paid-dlt", List.of(0));
            expect("shipped", orders.subList(1, 30));
            expect("paid", orders);
            expect("paid-retry-500", List.of(0, 7, 17, 27));
            expect("paid-retry-1000", List.of(0));
        }
    }

    private static void expect(String topic, List<Integer> orders) throws Exception {
        Checks.await("the topic " + topic, orders, () -> Checks.sortedNumbers(bootstrap, ID + "-" + topic));
    }
}
