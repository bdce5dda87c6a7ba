package io.millrace.samples.serialization;

import io.millrace.client.admin.schema.SchemaAdmin;
import io.millrace.client.admin.schema.SchemaSource;
import io.millrace.samples.Sample;
import java.util.List;

/** Registers an Avro schema, and checks two changes before it adds a version. */
public final class SchemaSample {
    private SchemaSample() {}

    public static void main(String[] args) {
        Sample.run(args, client -> run(client.schemas()));
    }

    private static void run(SchemaAdmin schemas) {
        String subject = "sample-payments-value";
        System.out.println(schemas.register(subject, payment("int")));

        // By default, a new version must be able to read the records of the previous one.
        List<String> problems = schemas.check(subject, payment("string"));
        System.out.println(problems);
        Sample.require(!problems.isEmpty(), "a number cannot become a string");

        Sample.require(schemas.check(subject, payment("long")).isEmpty(), "an int can become a long");
        System.out.println(schemas.register(subject, payment("long")));
    }

    private static SchemaSource payment(String amountType) {
        String text = """
                {"type": "record", "name": "Payment", "fields": [{"name": "amount", "type": "%s"}]}""".formatted(amountType);
        return new SchemaSource(SchemaSource.Type.AVRO, text, List.of());
    }
}
