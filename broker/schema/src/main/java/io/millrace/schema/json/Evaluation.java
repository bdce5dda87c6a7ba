package io.millrace.schema.json;

import com.fasterxml.jackson.databind.JsonNode;
import com.networknt.schema.Schema;
import io.millrace.schema.format.Budget;
import io.millrace.schema.format.SchemaException;
import java.util.Objects;
import java.util.function.Supplier;

/** The state of one validation. It is thread-local, because networknt passes no context to regular expressions. */
final class Evaluation {
    /** The limit on nested keywords. One level of a value often takes three: properties, oneOf and $ref. */
    static final int DEPTH_MAX = 4 * Budget.DEPTH_MAX;

    private static final ThreadLocal<Evaluation> CURRENT = new ThreadLocal<>();

    final Budget budget;
    int depth;
    /** The latest violation that no enclosing keyword has tolerated. */
    Supplier<String> violation = () -> "the schema allows no value";

    Evaluation(Budget budget) {
        this.budget = budget;
    }

    static Evaluation current() {
        return Objects.requireNonNull(CURRENT.get());
    }

    boolean accepts(Schema schema, JsonNode value) {
        CURRENT.set(this);
        try {
            return schema.validate(value).isEmpty();
        } catch (RuntimeException e) {
            throw new SchemaException(String.valueOf(e.getMessage()));
        } finally {
            CURRENT.remove();
        }
    }
}
