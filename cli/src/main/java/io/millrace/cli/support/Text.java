package io.millrace.cli.support;

/** Words for people. */
public final class Text {
    private Text() {}

    public static String count(long number, String singular, String plural) {
        return number + " " + (number == 1 ? singular : plural);
    }

    public static String records(long number) {
        return count(number, "record", "records");
    }

    /** @param part of the whole, or of the mean, which is 1 */
    public static String percent(double part) {
        return Math.round(100 * part) + " %";
    }
}
