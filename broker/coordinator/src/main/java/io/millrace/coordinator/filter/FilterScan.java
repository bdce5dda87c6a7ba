package io.millrace.coordinator.filter;

import com.google.protobuf.NullValue;
import com.google.re2j.Pattern;
import dev.cel.runtime.CelEvaluationException;
import dev.cel.runtime.CelLateFunctionBindings;
import dev.cel.runtime.CelRuntime.CelFunctionBinding;
import dev.cel.runtime.CelUnknownSet;
import io.millrace.coordinator.filter.RecordFilter.Result;
import io.millrace.coordinator.schema.SchemaLookup;
import io.millrace.protocol.record.StoredRecord;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The evaluation of a filter on the records of one read, with a cost limit for each record and one for the read. Not
 * thread-safe.
 */
public final class FilterScan {
    private static final long SCAN_COST_MAX = 30_000_000;
    private static final int PATTERN_INSTRUCTION_COST = 4;

    private static final ExpressionError NOT_A_BOOL = ExpressionError.of("the result is not true or false");

    private record Running(FilterProgram program, EvaluationCost cost) {}

    private final @Nullable FilterProgram program;
    private final @Nullable Set<String> jsonFields;
    private final SchemaLookup schemas;
    private @Nullable CelLateFunctionBindings functions;
    private @Nullable Running running;
    private long scanCost;
    private int failures;
    private @Nullable ExpressionError error;

    /** Lets the records of one read share their errors. */
    private final Map<ExpressionError, ExpressionError> errors = new HashMap<>();

    FilterScan(@Nullable FilterProgram program, SchemaLookup schemas) {
        this.program = program;
        this.jsonFields = FilterProgram.jsonFieldsOf(program);
        this.schemas = schemas;
    }

    /** Evaluates a record. Only the result DEFERRED depends on earlier records, even if the scan is exhausted. */
    public Result test(StoredRecord record) {
        if (program == null) {
            return Result.MATCH;
        }
        RecordVariables variables = new RecordVariables(record, schemas, jsonFields);
        return finish(variables, match(variables));
    }

    Result match(RecordVariables variables) {
        if (program == null) {
            return Result.MATCH;
        }
        Object value = evaluate(program, variables);
        if (value instanceof Boolean matches) {
            return matches ? Result.MATCH : Result.NO_MATCH;
        }
        error = value instanceof ExpressionError failed ? failed : NOT_A_BOOL;
        return error.isMissingField() ? Result.MISSING : Result.FAILED;
    }

    /** Charges the decoding of a record after its last expression, and returns the final result. */
    Result finish(RecordVariables variables, Result result) {
        if (variables.isDeferred()) {
            return Result.DEFERRED;
        }
        scanCost += variables.decodedBytes();
        failures += result.hasError() ? 1 : 0;
        return result;
    }

    /**
     * Returns whether the read has used its share of CPU time. The caller should then leave the remaining records to
     * the next read. False before the first record, so every read makes progress.
     */
    public boolean isExhausted() {
        return scanCost >= SCAN_COST_MAX;
    }

    /** Returns the number of records with the result {@code MISSING} or {@code FAILED}. */
    public int failures() {
        return failures;
    }

    /** Returns why the latest record has the result {@code MISSING} or {@code FAILED}. */
    public ExpressionError error() {
        return Objects.requireNonNull(error);
    }

    /** Returns the value of an expression, or an {@link ExpressionError}. Each has the whole cost limit of a record. */
    @SuppressWarnings("Immutable") // The bindings belong to this scan, and are not shared through the runtime.
    Object evaluate(FilterProgram program, RecordVariables variables) {
        if (functions == null) {
            functions = CelLateFunctionBindings.from(
                    CelFunctionBinding.from("contains_string", String.class, String.class, this::contains),
                    CelFunctionBinding.from("matches_string", String.class, String.class, this::matches),
                    CelFunctionBinding.from("matches", String.class, String.class, this::matches));
        }
        EvaluationCost cost = new EvaluationCost(variables);
        EvaluationTrace trace = new EvaluationTrace(program, variables, cost);
        running = new Running(program, cost);
        try {
            Object result = program.executable().trace(variables, functions, trace::onStep);
            return result instanceof CelUnknownSet || result instanceof NullValue
                    ? explain(program, variables, trace, ExpressionError.NULL_VALUE)
                    : result;
        } catch (CelEvaluationException e) {
            return explain(program, variables, trace, ExpressionError.missing(e, program));
        } catch (EvaluationCost.LimitError e) {
            return ExpressionError.TOO_EXPENSIVE;
        } catch (RuntimeException e) {
            return ExpressionError.UNEXPECTED;
        } finally {
            scanCost += cost.total();
            running = null;
        }
    }

    /** Returns why an evaluation has no result. */
    private ExpressionError explain(
            FilterProgram program, RecordVariables variables, EvaluationTrace trace, ExpressionError missingField) {
        ExpressionError error = trace.failure();
        if (error == null) {
            error = program.inputs().stream()
                    .flatMap(input -> variables.absenceOf(input.variable()).stream())
                    .findFirst()
                    .orElse(missingField);
        }
        return errors.computeIfAbsent(error, Function.identity());
    }

    private boolean contains(String text, String part) {
        Objects.requireNonNull(running).cost().chargeText((long) text.length() * part.length());
        return text.contains(part);
    }

    private boolean matches(String text, String literal) {
        Running evaluation = Objects.requireNonNull(running);
        Pattern pattern = evaluation.program().pattern(literal);
        evaluation.cost().chargeText((text.length() + 1L) * pattern.programSize() * PATTERN_INSTRUCTION_COST);
        return pattern.matcher(text).find();
    }
}
