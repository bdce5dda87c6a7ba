package io.millrace.cluster.workload;

import java.io.StringReader;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Properties;

/**
 * A launcher for those of Kafka's tools that have no option for TLS or SASL. It makes the given properties the defaults
 * of Kafka's clients, and then runs the unmodified tool. Only secure runs use it.
 */
public final class KafkaToolMain {
    private static final List<String> CONFIGS =
            List.of("producer.ProducerConfig", "consumer.ConsumerConfig", "admin.AdminClientConfig");

    private KafkaToolMain() {}

    /**
     * Runs the tool.
     *
     * @param arguments the properties file, the tool's main class, and the tool's arguments
     */
    public static void main(String[] arguments) throws Exception {
        Properties defaults = new Properties();
        defaults.load(new StringReader(Files.readString(Path.of(arguments[0]))));
        Class<?> definition = Class.forName("org.apache.kafka.common.config.ConfigDef");
        for (String config : CONFIGS) {
            Object instance = field(Class.forName("org.apache.kafka.clients." + config), "CONFIG")
                    .get(null);
            Map<?, ?> keys = (Map<?, ?>) definition.getMethod("configKeys").invoke(instance);
            for (Map.Entry<?, ?> entry : keys.entrySet()) {
                if (defaults.containsKey(entry.getKey())) {
                    Object key = entry.getValue();
                    Field type = field(key.getClass(), "type");
                    Method parse = definition.getMethod("parseType", String.class, Object.class, type.getType());
                    Object value = parse.invoke(null, entry.getKey(), defaults.get(entry.getKey()), type.get(key));
                    field(key.getClass(), "defaultValue").set(key, value);
                }
            }
        }
        Object rest = Arrays.copyOfRange(arguments, 2, arguments.length);
        Class.forName(arguments[1]).getMethod("main", String[].class).invoke(null, rest);
    }

    private static Field field(Class<?> type, String name) throws NoSuchFieldException {
        Field field = type.getDeclaredField(name);
        field.setAccessible(true);
        return field;
    }
}
