package io.millrace.broker.listener.sqs;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The value of a message attribute, as in JSON.
 *
 * @param dataType {@code String}, {@code Number} or {@code Binary}, optionally followed by a dot and a label
 */
@SuppressWarnings("ArrayRecordComponent") // Jackson maps an array to Base64. Attributes are never compared.
record MessageAttribute(@Nullable String dataType, @Nullable String stringValue, byte @Nullable [] binaryValue) {
    static final String STRING = "String";
    static final String BINARY = "Binary";

    private static final int NAME_LENGTH_MAX = 256;

    /** SQS's guide lists only the letters of ASCII, but the service accepts others too. */
    private static final Pattern NAME = Pattern.compile("(?!(?i:aws|amazon)\\.|\\.|.*\\.\\.)[\\p{L}0-9_.-]+(?<!\\.)");

    private static final Pattern TYPE = Pattern.compile("(String|Number|Binary)(\\..{1,249})?");
    private static final Pattern NUMBER =
            Pattern.compile("[+-]?([0-9]++\\.?+[0-9]*+|\\.[0-9]++)([eE][+-]?[0-9]{1,3})?");

    static MessageAttribute text(String value) {
        return new MessageAttribute(STRING, value, null);
    }

    static boolean isValidName(String name) {
        // Every message has headers of our own. Their colon avoids the slower pattern.
        return name.length() <= NAME_LENGTH_MAX
                && name.indexOf(':') < 0
                && NAME.matcher(name).matches();
    }

    /** Returns the checksum that SDKs verify, or null if there are no attributes. The attributes must be valid. */
    static @Nullable String md5(Map<String, MessageAttribute> attributes) {
        if (attributes.isEmpty()) {
            return null;
        }
        ByteArrayOutputStream encoded = new ByteArrayOutputStream();
        new TreeMap<>(attributes).forEach((name, attribute) -> {
            writeWithLength(encoded, name.getBytes(StandardCharsets.UTF_8));
            writeWithLength(encoded, attribute.type().getBytes(StandardCharsets.UTF_8));
            encoded.write(attribute.hasBinaryType() ? 2 : 1);
            writeWithLength(encoded, attribute.bytes());
        });
        return MessageText.md5(encoded.toByteArray());
    }

    private static void writeWithLength(ByteArrayOutputStream output, byte[] bytes) {
        output.writeBytes(
                ByteBuffer.allocate(Integer.BYTES).putInt(bytes.length).array());
        output.writeBytes(bytes);
    }

    /** Returns the data type, which is empty if it is absent. */
    String type() {
        return Objects.requireNonNullElse(dataType, "");
    }

    /** Returns the value that belongs to the data type, which is empty if it is absent. */
    byte[] bytes() {
        return hasBinaryType()
                ? Objects.requireNonNullElse(binaryValue, new byte[0])
                : Objects.requireNonNullElse(stringValue, "").getBytes(StandardCharsets.UTF_8);
    }

    private boolean hasBinaryType() {
        return type().startsWith(BINARY);
    }

    /** Returns why SQS would refuse this value, or empty if it is valid. */
    Optional<String> problem() {
        String text = Objects.requireNonNullElse(stringValue, "");
        if (!TYPE.matcher(type()).matches() || !MessageText.isValid(type())) {
            return Optional.of("must have the DataType String, Number or Binary, optionally with a dot and a label");
        } else if (hasBinaryType()) {
            return bytes().length == 0 || stringValue != null
                    ? Optional.of("must have a BinaryValue that is not empty, and no StringValue")
                    : Optional.empty();
        } else if (text.isEmpty() || binaryValue != null) {
            return Optional.of("must have a StringValue that is not empty, and no BinaryValue");
        } else if (type().startsWith("Number") && !NUMBER.matcher(text).matches()) {
            return Optional.of("must be a number");
        }
        return MessageText.isValid(text) ? Optional.empty() : Optional.of("has a character that SQS does not allow");
    }
}
