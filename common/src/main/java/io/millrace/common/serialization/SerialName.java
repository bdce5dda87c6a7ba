package io.millrace.common.serialization;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * The manifest under which {@link NamedCborSerializer} stores and sends a type. The name is part of the disk and wire
 * formats: the class may be renamed or moved, but the name must never change or be reused.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.TYPE)
public @interface SerialName {
    /** The name, unique across all modules. */
    String value();
}
