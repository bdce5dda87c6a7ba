package io.millrace.schema.format;

/**
 * A deterministic limit on work and memory. A unit is about one byte of input or output, or 10 ns. Confined to one
 * thread.
 */
public final class Budget {
    /** The limit on the nesting of schemas and values. */
    public static final int DEPTH_MAX = 64;

    private final long limit;
    private long spent;

    public Budget(long limit) {
        this.limit = limit;
    }

    /** Returns the budget for one payload. JSON repeats the field names, so it can be much larger than the payload. */
    public static Budget forPayload(int bytes) {
        return new Budget(Math.min(32 << 20, (256 << 10) + 64L * bytes));
    }

    /** Returns the budget for all compatibility checks of one request. */
    public static Budget forCompatibility() {
        return new Budget(100_000_000);
    }

    /** @throws SchemaException if the limit is exceeded */
    public void spend(long units) {
        if (units < 0 || units > limit - spent) {
            spent = limit;
            throw new SchemaException("the schema or value is too large or too complex; simplify it");
        }
        spent += units;
    }

    public long spent() {
        return spent;
    }

    /** @throws SchemaException if the depth exceeds {@link #DEPTH_MAX} */
    public static void checkDepth(int depth) {
        if (depth > DEPTH_MAX) {
            throw new SchemaException("the nesting is deeper than " + DEPTH_MAX + " levels");
        }
    }
}
