package io.millrace.testing;

import java.util.List;

/**
 * The part of the mutants and seeds that one run covers. {@code -Drotation=2/4} selects the second of four parts, and
 * the default is everything. {@code .ci/run} chooses the part by commit hash, for the tests tagged {@code rotated}.
 */
public record Rotation(int part, int parts) {
    public static final Rotation CURRENT = parse(System.getProperty("rotation", "1/1"));

    public Rotation {
        if (part < 1 || part > parts) {
            throw new IllegalArgumentException("Invalid rotation " + part + "/" + parts + ". Use a value such as 2/4.");
        }
    }

    /** Parses a value such as {@code 2/4}. */
    public static Rotation parse(String text) {
        String[] numbers = text.split("/", 2);
        return new Rotation(Integer.parseInt(numbers[0]), numbers.length == 2 ? Integer.parseInt(numbers[1]) : 0);
    }

    /** Returns how many of the items come before this part. */
    public int offset(int total) {
        return total * (part - 1) / parts;
    }

    /** Returns how many of the items are in this part. It is at least 1, because JUnit rejects an empty source. */
    public int count(int total) {
        return Math.max(1, total * part / parts - offset(total));
    }

    public <T> List<T> select(List<T> all) {
        return all.stream().skip(offset(all.size())).limit(count(all.size())).toList();
    }
}
