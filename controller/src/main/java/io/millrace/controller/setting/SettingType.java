package io.millrace.controller.setting;

/** The values that a setting accepts, and their text form. */
public interface SettingType<T> {
    /** The types of Kafka's DescribeConfigs. */
    enum Kind {
        BOOLEAN,
        STRING,
        INT,
        LONG,
        DOUBLE,
        LIST
    }

    Kind kind();

    /** Describes the valid values in words that can follow "must be". */
    String expected();

    /** @throws IllegalArgumentException if the value is invalid; the message can follow the setting's name */
    T parse(String text);

    /** Returns the canonical form of a value. {@link SettingCatalog#canonical} returns the form that is stored. */
    String format(T value);

    /** Validates a value and returns its canonical form. */
    default String normalize(String text) {
        return format(parse(text));
    }
}
