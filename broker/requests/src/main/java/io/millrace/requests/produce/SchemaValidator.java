package io.millrace.requests.produce;

import io.millrace.coordinator.schema.SchemaReader;
import io.millrace.coordinator.schema.SchemaResolver;
import io.millrace.coordinator.schema.SchemaRules;
import io.millrace.node.capacity.Owner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import java.util.function.LongSupplier;

/** The source of {@link SchemaRules} for the writes of clients. Thread-safe. */
public final class SchemaValidator {
    private final SchemaResolver resolver;
    private final LongAdder refusals = new LongAdder();

    public SchemaValidator(SchemaResolver resolver) {
        this.resolver = resolver;
    }

    /**
     * Runs the validation of a request like {@link SchemaResolver#run}.
     *
     * @param producer decides only how much an error reveals of a schema
     */
    public <T> CompletableFuture<T> run(
            Owner owner, SchemaReader producer, LongSupplier heldBytes, Function<SchemaRules, T> validation) {
        return resolver.run(owner, producer, heldBytes, lookup -> {
            SchemaRules rules = new SchemaRules(lookup);
            try {
                return validation.apply(rules);
            } finally {
                if (rules.refusals() > 0 && !rules.hasPending()) {
                    refusals.add(rules.refusals());
                }
            }
        });
    }

    long refusals() {
        return refusals.sum();
    }
}
