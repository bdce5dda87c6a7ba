package io.millrace.schema.protobuf;

import com.squareup.wire.schema.Location;
import com.squareup.wire.schema.internal.parser.OptionElement;
import com.squareup.wire.schema.internal.parser.ProtoFileElement;
import com.squareup.wire.schema.internal.parser.ProtoParser;
import io.millrace.schema.format.Budget;
import io.millrace.schema.format.SchemaException;
import java.util.ArrayList;
import java.util.List;
import java.util.StringJoiner;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The syntax tree of a .proto file. Wire parses the declarations after a scan that bounds their nesting. The scan also
 * removes comments, for which Wire needs quadratic time, and replaces each option with its index in a list, because
 * Wire reads only a part of the text format of option values.
 */
final class ProtoSource {
    static final int WORD_LENGTH_MAX = 256;
    static final String NO_EDITIONS = "editions are not supported; use syntax \"proto2\" or \"proto3\"";
    static final String NO_GROUPS = "groups are not supported; use a nested message";

    /** Wire compares each top-level name with all others. */
    private static final int TOP_LEVEL_TYPES_MAX = 2000;

    private static final int OPTION_TOKEN_COST = 500;
    private static final Pattern TOKEN = Pattern.compile("(?<blank>[\\s\\uFEFF]++|//[^\\n]*+|(?s:/\\*.*?\\*/))"
            + "|(?<word>[\\w.+-]++)|\"(?:[^\"\\\\\\n]|\\\\.)*+\"|'(?:[^'\\\\\\n]|\\\\.)*+'"
            + "|[{}<>\\[\\]();:,=]|/(?!\\*)");
    private static final Pattern OCTAL = Pattern.compile("-?0[0-7]{1,11}");
    private static final Pattern OPTION_NAME = Pattern.compile("(?:\\w++|\\([\\w.]++\\)|\\.){1,64}");

    /** An option, whose value is in Protobuf's text format. */
    record Option(String name, String value) {}

    final ProtoFileElement file;
    private final List<Option> options = new ArrayList<>();
    private final StringBuilder declarations = new StringBuilder();
    private final Matcher matcher;
    private String token = ";";
    private int depth;

    ProtoSource(String name, String text, Budget budget) {
        matcher = TOKEN.matcher(text);
        int types = 0;
        for (String previous = token; advance(); previous = token) {
            boolean startsStatement = ";{}".contains(previous);
            check(!(startsStatement && depth == 0 && token.equals("edition")), NO_EDITIONS);
            if (token.equals("{")) {
                check(!Character.isDigit(previous.charAt(0)) && !previous.equals("]"), NO_GROUPS);
                types += depth == 1 ? 1 : 0;
                check(types <= TOP_LEVEL_TYPES_MAX, "more than " + TOP_LEVEL_TYPES_MAX + " types; split the file");
            }
            // Wire would read an octal number as decimal.
            declarations.append(OCTAL.matcher(token).matches() ? Long.decode(token) : token);
            if (token.equals("[") || (startsStatement && token.equals("option"))) {
                do {
                    extractOption(budget);
                } while (token.equals(","));
            }
        }
        file = ProtoParser.Companion.parse(Location.get(name), declarations + "\n");
    }

    Option option(OptionElement placeholder) {
        return options.get(Integer.parseInt(placeholder.getValue().toString()));
    }

    private void extractOption(Budget budget) {
        int outside = depth;
        StringBuilder name = new StringBuilder();
        while (advance() && !token.equals("=")) {
            budget.spend(OPTION_TOKEN_COST);
            name.append(token);
        }
        check(name.length() <= WORD_LENGTH_MAX && OPTION_NAME.matcher(name).matches(), "invalid option name");
        StringJoiner value = new StringJoiner(" ");
        while (advance() && (depth > outside || (depth == outside && !";,".contains(token)))) {
            value.add(token);
        }
        check(value.length() > 0, "the option has no value");
        declarations.append(" o=").append(options.size()).append(token);
        options.add(new Option(name.toString(), value.toString()));
    }

    /** Moves to the next token, and copies the line breaks before it. Returns false at the end of the text. */
    private boolean advance() {
        while (matcher.regionStart() < matcher.regionEnd()) {
            check(matcher.lookingAt(), "unexpected character, or unterminated string or comment");
            token = matcher.group();
            boolean blank = matcher.start("blank") >= 0;
            check(
                    token.length() <= WORD_LENGTH_MAX || matcher.start("word") < 0,
                    "a name or number is longer than " + WORD_LENGTH_MAX + " characters");
            matcher.region(matcher.end(), matcher.regionEnd());
            if (!blank) {
                depth += "{<[".contains(token) ? 1 : "}>]".contains(token) ? -1 : 0;
                Budget.checkDepth(depth);
                return true;
            }
            token.chars().forEach(c -> declarations.append(c == '\n' ? '\n' : ' '));
        }
        token = " ";
        return false;
    }

    private void check(boolean condition, String problem) {
        if (!condition) {
            long line = 1 + declarations.chars().filter(c -> c == '\n').count();
            throw new SchemaException("line " + line + ": " + problem);
        }
    }
}
