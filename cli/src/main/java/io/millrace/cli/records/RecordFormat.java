package io.millrace.cli.records;

import com.fasterxml.jackson.core.JsonGenerator;
import io.millrace.cli.support.CliException;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Json;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.text.TerminalText;
import io.millrace.schema.WireFormat;
import io.millrace.schema.WireFormat.Part;
import java.io.BufferedOutputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** An output format of {@code millrace consume}. */
@FunctionalInterface
public interface RecordFormat {
    /** Writes the record, including its terminator. */
    void write(OutputStream out, String topic, int partition, StoredRecord record) throws IOException;

    /**
     * Writes the records to standard output, and flushes it.
     *
     * @throws CliException if the write fails
     */
    default void print(Console console, List<ConsumerRecord> records) {
        try {
            OutputStream out = new BufferedOutputStream(console.out());
            for (ConsumerRecord record : records) {
                StoredRecord stored = new StoredRecord(
                        record.offset(), record.timestampMillis(), record.key(), record.value(), record.headers());
                write(out, record.topic(), record.partition(), stored);
            }
            out.flush();
        } catch (IOException e) {
            throw CliException.forWriteFailure(e);
        }
    }

    /**
     * Parses a format name, or a template with kcat's directives. For a terminal, the control characters of records
     * are escaped, but not those of the template.
     *
     * @throws CliException if the text is neither
     */
    static RecordFormat parse(String text, RecordDecoder decoder, boolean forTerminal) {
        return switch (text.toLowerCase(Locale.ROOT)) {
            case "value" -> template("%v\\n", decoder, forTerminal);
            case "key-value" -> template("%k\\t%v\\n", decoder, forTerminal);
            case "json" ->
                (out, topic, partition, record) ->
                        out.write(Json.line(json -> writeJson(json, topic, partition, record, decoder))
                                .getBytes(StandardCharsets.UTF_8));
            default -> {
                if (text.indexOf('%') < 0) {
                    throw new CliException("invalid --format '" + text
                            + "': expected value, key-value, json or a template such as '%k=%v\\n'");
                }
                yield template(text, decoder, forTerminal);
            }
        };
    }

    private static RecordFormat template(String text, RecordDecoder decoder, boolean forTerminal) {
        List<RecordFormat> parts = new ArrayList<>();
        StringBuilder literal = new StringBuilder();
        int i = 0;
        while (i < text.length()) {
            char c = text.charAt(i++);
            if (c != '%') {
                literal.append(c);
                continue;
            }
            char directive = i < text.length() ? text.charAt(i) : ' ';
            i++;
            if (directive == '%') {
                literal.append('%');
            } else {
                addLiteral(parts, literal);
                RecordFormat field = directive(directive, decoder);
                parts.add(forTerminal ? escaping(field) : field);
            }
        }
        addLiteral(parts, literal);
        RecordFormat[] all = parts.toArray(RecordFormat[]::new);
        return (out, topic, partition, record) -> {
            for (RecordFormat part : all) {
                part.write(out, topic, partition, record);
            }
        };
    }

    private static RecordFormat escaping(RecordFormat field) {
        return (out, topic, partition, record) -> {
            ByteArrayOutputStream bytes = new ByteArrayOutputStream();
            field.write(bytes, topic, partition, record);
            write(out, TerminalText.escape(bytes.toString(StandardCharsets.UTF_8)));
        };
    }

    private static void addLiteral(List<RecordFormat> parts, StringBuilder literal) {
        if (!literal.isEmpty()) {
            byte[] bytes = Escapes.unescape(literal.toString());
            parts.add((out, topic, partition, record) -> out.write(bytes));
            literal.setLength(0);
        }
    }

    private static RecordFormat directive(char directive, RecordDecoder decoder) {
        return switch (directive) {
            case 'v', 's' ->
                (out, topic, partition, record) ->
                        write(out, decoder.display(Part.VALUE, record.value(), record.headers()));
            case 'k' ->
                (out, topic, partition, record) ->
                        write(out, decoder.display(Part.KEY, record.key(), record.headers()));
            case 'o' -> (out, topic, partition, record) -> write(out, record.offset());
            case 'p' -> (out, topic, partition, record) -> write(out, partition);
            case 't' -> (out, topic, partition, record) -> write(out, topic);
            case 'T' -> (out, topic, partition, record) -> write(out, record.timestampMillis());
            case 'S' -> (out, topic, partition, record) -> write(out, sizeOf(record.value()));
            case 'K' -> (out, topic, partition, record) -> write(out, sizeOf(record.key()));
            case 'h' -> (out, topic, partition, record) -> writeHeaders(out, record.headers());
            default ->
                throw new CliException("unknown directive %" + directive
                        + " in --format: use %v, %k, %o, %p, %t, %T, %h, %S, %K or %%");
        };
    }

    private static void write(OutputStream out, @Nullable Bytes bytes) throws IOException {
        if (bytes != null) {
            out.write(bytes.unsafeArray(), bytes.unsafeOffset(), bytes.size());
        }
    }

    private static void write(OutputStream out, long number) throws IOException {
        write(out, Long.toString(number));
    }

    private static void write(OutputStream out, String text) throws IOException {
        out.write(text.getBytes(StandardCharsets.UTF_8));
    }

    /** Returns the size, or -1 for null as kcat does. */
    private static int sizeOf(@Nullable Bytes bytes) {
        return bytes == null ? -1 : bytes.size();
    }

    private static void writeHeaders(OutputStream out, List<Header> headers) throws IOException {
        boolean first = true;
        for (Header header : headers) {
            write(out, (first ? "" : ",") + header.key() + "=");
            write(out, header.value());
            first = false;
        }
    }

    /** Writes a record with its position as one JSON object. */
    static void writeJson(JsonGenerator json, String topic, int partition, StoredRecord record, RecordDecoder decoder)
            throws IOException {
        json.writeStartObject();
        json.writeStringField("topic", topic);
        json.writeNumberField("partition", partition);
        json.writeNumberField("offset", record.offset());
        json.writeNumberField("timestampMillis", record.timestampMillis());
        writeContent(json, record.key(), record.value(), record.headers(), decoder);
        json.writeEndObject();
    }

    /** Writes the content of a record as fields of the current JSON object. */
    static void writeContent(
            JsonGenerator json, @Nullable Bytes key, @Nullable Bytes value, List<Header> headers, RecordDecoder decoder)
            throws IOException {
        writeJson(json, Part.KEY, key, headers, decoder);
        writeJson(json, Part.VALUE, value, headers, decoder);
        if (!headers.isEmpty()) {
            json.writeArrayFieldStart("headers");
            for (Header header : headers) {
                json.writeStartObject();
                json.writeStringField("key", header.key());
                writeJson(json, Part.VALUE, header.value(), List.of(), RecordDecoder.RAW);
                json.writeEndObject();
            }
            json.writeEndArray();
        }
    }

    /**
     * Writes valid UTF-8 as text. Other bytes are written in Base64 under a different field name, so that the two
     * cannot be confused.
     */
    static void writeJson(
            JsonGenerator json, Part part, @Nullable Bytes bytes, List<Header> headers, RecordDecoder decoder)
            throws IOException {
        String name = part == Part.KEY ? "key" : "value";
        // The original bytes follow the decoded form, so that 'produce --from-json' writes an exact copy.
        WireFormat.Framed framed = WireFormat.parse(part, bytes, headers);
        Optional<String> decoded = Optional.ofNullable(framed).flatMap(decoder::decode);
        if (framed != null && decoded.isPresent()) {
            if (framed.id().guid() == null) {
                json.writeNumberField(name + "SchemaId", framed.id().number());
            } else {
                json.writeStringField(name + "SchemaGuid", framed.id().guid().toString());
            }
            json.writeFieldName(name + "Decoded");
            json.writeRawValue(Bytes.utf8(decoded.get()).toUtf8()); // Jackson refuses unpaired surrogates.
        }
        if (bytes == null) {
            json.writeNullField(name);
            return;
        }
        ByteBuffer buffer = bytes.asByteBuffer();
        String text;
        try {
            text = StandardCharsets.UTF_8.newDecoder().decode(buffer).toString();
        } catch (CharacterCodingException e) {
            json.writeStringField(name + "Base64", Base64.getEncoder().encodeToString(bytes.toByteArray()));
            return;
        }
        json.writeStringField(name, text);
    }
}
