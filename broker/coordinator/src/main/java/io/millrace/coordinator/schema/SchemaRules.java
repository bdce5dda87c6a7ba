package io.millrace.coordinator.schema;

import io.millrace.common.dispatch.TaskBatch;
import io.millrace.common.dispatch.TaskLoop;
import io.millrace.common.net.ClientText;
import io.millrace.controller.metadata.TopicSetting;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.coordinator.schema.SchemaLookup.Status;
import io.millrace.errors.ApiError;
import io.millrace.errors.RequestError;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Header;
import io.millrace.schema.SchemaId;
import io.millrace.schema.WireFormat;
import io.millrace.schema.WireFormat.Part;
import io.millrace.schema.format.Budget;
import io.millrace.schema.format.ParsedSchema;
import io.millrace.schema.format.SchemaException;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The schema validation of the records of one request or one step of a redrive, which share a limit on their work.
 * Not thread-safe.
 */
public final class SchemaRules {
    /** In the units of {@link Budget}. The last record may exceed it. */
    private static final long WORK_MAX = 128 << 20;

    private static final long WORK_PER_REQUEST = 2 << 20;
    private static final long WORK_PER_PAYLOAD = 1 << 10;
    private static final long WORK_PER_BYTE = 128;

    private static final int PROBLEM_LENGTH_MAX = 200;

    /** The rule for keys or for values. The subject is empty if any subject will do. */
    private record Rule(String part, String subject, boolean checksPayload) {}

    private final SchemaLookup lookup;
    private @Nullable Rule keys;
    private @Nullable Rule values;
    private long work;
    private long allowance = WORK_PER_REQUEST;
    private int refusals;
    private boolean isExhausted;

    public SchemaRules(SchemaLookup lookup) {
        this.lookup = lookup;
    }

    /** Applies the settings of a topic to the next records. Until then, all records pass. */
    public void configure(String topic, TopicSettings settings) {
        keys = null;
        values = null;
        if (settings.validatesSchemas()) {
            TaskBatch.flush(); // Validation can take a second.
            TaskLoop.leave();

            boolean anySubject =
                    settings.choice(TopicSetting.SCHEMA_VALIDATION_SUBJECTS).equals("any");
            keys = rule(topic, "key", anySubject, settings.choice(TopicSetting.KEY_SCHEMA_VALIDATION));
            values = rule(topic, "value", anySubject, settings.choice(TopicSetting.VALUE_SCHEMA_VALIDATION));
        }
    }

    private static @Nullable Rule rule(String topic, String part, boolean anySubject, String level) {
        return level.equals("none")
                ? null
                : new Rule(part, anySubject ? "" : topic + "-" + part, level.equals("payload"));
    }

    public boolean isEnabled() {
        return keys != null || values != null;
    }

    /** Returns whether the request will be validated again, so that it must not be modified now. */
    public boolean hasPending() {
        return lookup.hasPending();
    }

    /** Returns whether a record was refused only because the earlier ones had used up a limit. */
    public boolean isExhausted() {
        return isExhausted;
    }

    public long work() {
        return work;
    }

    public int refusals() {
        return refusals;
    }

    /** Returns the problem of a record. A tombstone passes with any key, so that older records can be deleted. */
    public Optional<ApiError> check(@Nullable Bytes key, @Nullable Bytes value, List<Header> headers) {
        return value == null
                ? Optional.empty()
                : apply(keys, Part.KEY, key, headers).or(() -> apply(values, Part.VALUE, value, headers));
    }

    private Optional<ApiError> apply(@Nullable Rule rule, Part part, @Nullable Bytes data, List<Header> headers) {
        if (rule == null || data == null) {
            return Optional.empty();
        }
        WireFormat.Framed framed = WireFormat.parse(part, data, headers);
        if (framed == null) {
            return refuse(
                    rule,
                    "does not start with a schema id, and has none in a header; use a schema registry serializer");
        }
        SchemaId id = framed.id();
        Status status = lookup.registration(id, rule.subject());
        ParsedSchema schema = null;
        if (rule.checksPayload() && (status == Status.REGISTERED || status == Status.PENDING)) {
            SchemaLookup.Entry entry = lookup.schemaOfAnyReader(id);
            status = entry.status();
            schema = entry.schema();
        }
        if (status == Status.UNKNOWN) {
            String where = rule.subject().isEmpty() ? "" : " under the subject " + rule.subject();
            return refuse(rule, "schema " + id + " is not registered" + where + "; register the schema");
        } else if (status == Status.OVER_LIMIT || work >= Math.min(allowance, WORK_MAX)) {
            isExhausted = true;
            return refuse(rule, "the request needs too many schemas or too much validation work; send smaller batches");
        } else if (!rule.checksPayload() || lookup.hasPending()) {
            return Optional.empty();
        } else if (schema == null) {
            return refuse(rule, "this broker cannot parse the schema with " + id + "; register a new version");
        }
        allowance += WORK_PER_PAYLOAD + WORK_PER_BYTE * data.size();
        Budget budget = Budget.forPayload(data.size());
        try {
            schema.validate(framed.payload(schema), budget);
            return Optional.empty();
        } catch (SchemaException e) {
            return refuse(rule, "does not match the schema with " + id + detailsOf(e, id) + "; correct the record");
        } finally {
            work += budget.spent();
        }
    }

    /** The details name the schema's fields and constraints, so the producer needs the right to read the schema. */
    private String detailsOf(SchemaException mismatch, SchemaId id) {
        return switch (lookup.schema(id).status()) {
            case REGISTERED ->
                " (" + ClientText.escape(String.valueOf(mismatch.getMessage()), PROBLEM_LENGTH_MAX) + ")";
            case DENIED -> " (to see why, you need DESCRIBE on its subject)";
            case UNKNOWN, PENDING, OVER_LIMIT -> "";
        };
    }

    private Optional<ApiError> refuse(Rule rule, String problem) {
        refusals++;
        return Optional.of(new RequestError.InvalidRequest(
                "records." + rule.part(), problem + ", or change the topic's " + rule.part() + ".schema.validation"));
    }
}
