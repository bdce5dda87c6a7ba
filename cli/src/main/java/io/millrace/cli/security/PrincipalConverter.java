package io.millrace.cli.security;

import io.millrace.protocol.security.Principal;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** A converter for {@code User:NAME}, or for a name without a colon. */
public final class PrincipalConverter implements ITypeConverter<Principal> {
    @Override
    public Principal convert(String text) {
        try {
            return (text.contains(":") ? Principal.parse(text) : Principal.user(text)).requireUser();
        } catch (IllegalArgumentException e) {
            throw new TypeConversionException("'" + text + "': " + e.getMessage());
        }
    }
}
