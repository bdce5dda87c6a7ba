package io.millrace.docs;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.common.ErrorCode;
import java.io.IOException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Generates {@code errors.md} from the comments in {@code errors.proto} and in the client's {@link ErrorCode}. */
class ErrorsReferenceTest {
    private static final String PROTO = "protocol/src/main/proto/millrace/v1/errors.proto";
    private static final String JAVA = "client/src/main/java/io/millrace/client/common/ErrorCode.java";
    private static final Pattern REASON = Pattern.compile("((?: *//.*\n)+) *([A-Z_]+) = ([1-9][0-9]*);");
    private static final Pattern CLIENT_ERROR = Pattern.compile("/\\*\\*([^/]*)\\*/\\s*([A-Z_]+)\\(Effect");

    @Test
    void pageMatchesErrorsProto() throws IOException {
        String proto = ReferencePage.read(PROTO);
        int start = proto.indexOf("enum ErrorReason {");
        String page = "# Errors\n\n"
                + ReferencePage.markdown(uncomment(proto.substring(proto.lastIndexOf("\n\n", start), start)))
                + "## Errors from brokers\n\n"
                + brokerErrors(proto.substring(start, proto.indexOf("\n}", start)))
                + "## Errors from the Java client\n\n"
                + "`MillraceException.errorCode()` returns one of the reasons above, or one of the following.\n\n"
                + clientErrors(ReferencePage.read(JAVA));

        for (ErrorCode code : ErrorCode.values()) {
            assertThat(page).withFailMessage("%s has no comment", code).contains("### `" + code + "`");
        }
        ReferencePage.verify("errors.md", "`" + PROTO + "` and `" + JAVA + "`", page);
    }

    private static String brokerErrors(String errorReason) {
        StringBuilder text = new StringBuilder();
        Matcher reason = REASON.matcher(errorReason);
        while (reason.find()) {
            // A paragraph before the reason's own one introduces a range of reasons.
            String comment = uncomment(reason.group(1)).strip();
            int own = Math.max(0, comment.lastIndexOf("\n\n"));
            if (own > 0) {
                text.append("---\n\n").append(ReferencePage.markdown(comment.substring(0, own)));
            }
            text.append("### `" + reason.group(2) + "` (" + reason.group(3) + ")\n\n")
                    .append(ReferencePage.markdown(comment.substring(own)));
        }
        return text.toString();
    }

    private static String clientErrors(String source) {
        StringBuilder text = new StringBuilder();
        Matcher error = CLIENT_ERROR.matcher(source);
        while (error.find()) {
            if (ErrorCode.valueOf(error.group(2)).compareTo(ErrorCode.CONNECTION_FAILED) >= 0) {
                String comment = error.group(1)
                        .replaceAll("(?m)^ *\\* ?", "")
                        .replace('#', '.')
                        .replaceAll("\\{@\\w+ ([^}]*)}", "`$1`");
                text.append("### `" + error.group(2) + "`\n\n").append(ReferencePage.markdown(comment));
            }
        }
        return text.toString();
    }

    private static String uncomment(String lines) {
        return lines.replaceAll("(?m)^ *// ?", "");
    }
}
