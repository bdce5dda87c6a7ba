package io.millrace.broker;

import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.testing.Checkout;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The tables of {@code docs/reference/permissions.md} and {@code schema-permissions.md}. */
final class PermissionsTable {
    private static final Pattern CODE = Pattern.compile("`([^`]+)`");
    private static final Pattern RIGHT = Pattern.compile("`(\\w+)` on the (transactional id|\\w+)");

    record Right(Operation operation, Resource.Type type, String nameSuffix) {}

    record Row(List<String> rpcs, String requires, boolean omits, Optional<String> auditAction) {
        List<Right> rights() {
            return RIGHT.matcher(requires)
                    .results()
                    .map(right -> right.group(2).equals("DLQ")
                            ? new Right(Operation.valueOf(right.group(1)), Resource.Type.TOPIC, ".dlq")
                            : new Right(
                                    Operation.valueOf(right.group(1)),
                                    Resource.Type.valueOf(
                                            right.group(2).replace(' ', '_').toUpperCase(Locale.ROOT)),
                                    ""))
                    .toList();
        }
    }

    private PermissionsTable() {}

    /** Returns the row of each request. */
    static Map<String, Row> read() throws IOException {
        Map<String, Row> rows = new TreeMap<>();
        String pages = Files.readString(Checkout.ROOT.resolve("docs/reference/permissions.md"))
                + Files.readString(Checkout.ROOT.resolve("docs/reference/schema-permissions.md"));
        for (String line : pages.lines().toList()) {
            if (line.startsWith("|")) {
                String[] cells = line.split("\\|", -1);
                Row row = new Row(
                        code(cells[1]).toList(),
                        cells[3].strip(),
                        cells[4].contains("omitted"),
                        code(cells[5]).findFirst());
                code(cells[1] + cells[2]).forEach(request -> rows.put(request, row));
            }
        }
        return rows;
    }

    private static Stream<String> code(String cell) {
        return CODE.matcher(cell).results().map(found -> found.group(1));
    }
}
