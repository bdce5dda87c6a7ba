package io.millrace.requests.schema;

import io.millrace.coordinator.format.SchemaCommand;
import io.millrace.errors.RequestError;
import io.millrace.errors.SchemaErrorCode;
import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.ListSubjectVersionsRequest;
import io.millrace.protocol.v1.SchemaConfig;
import io.millrace.protocol.v1.SchemaConfig.Compatibility;
import io.millrace.protocol.v1.SchemaConfig.Mode;
import io.millrace.protocol.v1.SchemaDefinition;
import io.millrace.protocol.v1.SchemaReference;
import io.millrace.protocol.v1.SubjectVersion;
import io.millrace.schema.Schemas;
import java.util.List;
import java.util.UUID;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The validation of requests to the registry. Each method throws an {@code ApiException} for an invalid value. */
final class SchemaRequests {
    /** An ACL rule can name a subject of this length, which suffices for the longest topic name and "-value". */
    private static final int SUBJECT_LENGTH_MAX = Principal.NAME_LENGTH_MAX;

    private static final int REFERENCE_NAME_LENGTH_MAX = 1_000;
    private static final Pattern PAGE_TOKEN =
            Pattern.compile("(\\d{1,10})/(.{1," + SUBJECT_LENGTH_MAX + "})", Pattern.DOTALL);

    private SchemaRequests() {}

    static void checkSubject(String name) {
        if (name.startsWith(":.") || name.startsWith(":*:")) {
            throw SchemaErrorCode.INVALID_SUBJECT.exception(
                    "Schema contexts are not supported; remove the prefix ':.CONTEXT:' from the subject");
        } else if (name.isEmpty()
                || name.equals(Acl.ANY)
                || name.length() > SUBJECT_LENGTH_MAX
                || name.codePoints()
                        .anyMatch(c -> Character.isISOControl(c) || Character.getType(c) == Character.SURROGATE)) {
            throw SchemaErrorCode.INVALID_SUBJECT.exception("A subject must have 1 to " + SUBJECT_LENGTH_MAX
                    + " characters and no control characters, and must not be '*'");
        }
    }

    /** Returns the resource that has the settings of a subject, or of the registry if the name is empty. */
    static Resource scope(String name) {
        return name.isEmpty() ? Resource.CLUSTER : Resource.subject(name);
    }

    static void checkScope(String name) {
        if (!name.isEmpty()) {
            checkSubject(name);
        }
    }

    static UUID guid(String text) {
        try {
            return UUID.fromString(text);
        } catch (IllegalArgumentException e) {
            throw SchemaErrorCode.SCHEMA_NOT_FOUND.exception("Schema not found: the GUID is not a UUID");
        }
    }

    static void checkVersion(int version) {
        if (version < -1) {
            throw SchemaErrorCode.INVALID_VERSION.exception(
                    "The version is " + version + "; use a positive number, or -1 for the latest");
        }
    }

    static void checkDefinition(SchemaDefinition schema) {
        checkSchema(schema.getType() != SchemaDefinition.Type.UNRECOGNIZED, "the type must be AVRO, PROTOBUF or JSON");
        checkSchema(
                schema.getReferencesCount() <= Schemas.DEPENDENCIES_MAX,
                "it may have at most " + Schemas.DEPENDENCIES_MAX + " references");
        for (SchemaReference reference : schema.getReferencesList()) {
            checkSchema(
                    reference.getName().length() <= REFERENCE_NAME_LENGTH_MAX,
                    "the name of a reference may have at most " + REFERENCE_NAME_LENGTH_MAX + " characters");
            checkVersion(reference.getVersion());
        }
    }

    private static void checkSchema(boolean condition, String problem) {
        if (!condition) {
            throw SchemaErrorCode.INVALID_SCHEMA.exception("Invalid schema: " + problem);
        }
    }

    static void checkConfig(SchemaConfig config) {
        if (config.getCompatibility() == Compatibility.UNRECOGNIZED) {
            throw SchemaErrorCode.INVALID_COMPATIBILITY.exception(
                    "Unknown compatibility level " + config.getCompatibilityValue());
        } else if (config.getMode() == Mode.UNRECOGNIZED) {
            throw SchemaErrorCode.INVALID_MODE.exception("Unknown mode " + config.getModeValue());
        }
    }

    static String pageTokenAfter(List<SubjectVersion> page) {
        SubjectVersion last = page.get(page.size() - 1);
        return last.getVersion() + "/" + last.getSubject();
    }

    static SchemaCommand.ListVersions.Builder page(ListSubjectVersionsRequest request) {
        var command = SchemaCommand.ListVersions.newBuilder().setFilter(request);
        Matcher token = PAGE_TOKEN.matcher(request.getPageToken());
        if (token.matches()) {
            command.setAfterVersion((int) Long.parseLong(token.group(1))).setAfterSubject(token.group(2));
        } else if (!request.getPageToken().isEmpty()) {
            throw new RequestError.InvalidRequest("page_token", "must be the token of an earlier response")
                    .asException();
        }
        return command;
    }
}
