package io.millrace.cli.schema;

import io.millrace.cli.support.CliException;
import io.millrace.client.admin.schema.SchemaAdmin;
import io.millrace.copy.schema.SchemaImporter;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.text.TerminalText;
import io.millrace.schema.Schemas;
import io.millrace.schema.WireFormat;
import io.millrace.schema.format.Budget;
import io.millrace.schema.format.ParsedSchema;
import io.millrace.schema.format.SchemaException;
import java.util.function.Supplier;

/** A converter between JSON and the records of one schema. Thread-safe. Throws {@link CliException} for bad data. */
public final class SchemaCodec {
    private final int id;
    private final ParsedSchema schema;

    public SchemaCodec(int id, SchemaAdmin.Resolved resolved) {
        this.id = id;
        this.schema = translating(() -> Schemas.parse(SchemaImporter.toMessage(resolved)));
    }

    public long heapBytes() {
        return schema.heapBytes();
    }

    /** Returns a framed key or value. The message name is empty, or selects a Protobuf message. */
    public Bytes encode(String json, String messageName) {
        return Bytes.wrap(WireFormat.frame(id, translating(() -> schema.fromJson(json, messageName))));
    }

    /** Returns a framed key or value as one line of JSON. */
    public String decode(WireFormat.Framed framed) {
        String json = translating(() -> schema.toJson(framed.payload(schema), Budget.forPayload(framed.sizeBytes())));
        return json.replace('\n', ' ').replace('\r', ' ');
    }

    private static <T> T translating(Supplier<T> operation) {
        try {
            return operation.get();
        } catch (SchemaException e) {
            throw new CliException(TerminalText.escapeLine(String.valueOf(e.getMessage())));
        }
    }
}
