package io.millrace.protocol.security;

import java.security.cert.CertificateParsingException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.regex.Pattern;
import javax.naming.NamingException;
import javax.naming.directory.Attribute;
import javax.naming.ldap.LdapName;
import javax.naming.ldap.Rdn;

/**
 * The identity that a certificate claims. The caller must have verified the certificate.
 *
 * <p>A broker is identified only by the subject alternative name {@code millrace://broker/ID}, and a user only by the
 * common name. The name of a user can therefore never make a broker.
 */
public final class CertificateIdentity {
    static final String BROKER_URI_PREFIX = "millrace://broker/";

    private static final Pattern BROKER_ID = Pattern.compile("0|[1-9][0-9]{0,9}");
    // The tags of GeneralName in RFC 5280, section 4.2.1.6.
    private static final int DNS_NAME = 2;
    private static final int URI = 6;
    private static final int IP_ADDRESS = 7;

    private CertificateIdentity() {}

    /** Returns the broker id, or empty unless the certificate names exactly one valid id. */
    public static OptionalInt brokerId(X509Certificate certificate) {
        List<String> ids = alternativeNames(certificate, Set.of(URI)).stream()
                .filter(uri -> uri.startsWith(BROKER_URI_PREFIX))
                .map(uri -> uri.substring(BROKER_URI_PREFIX.length()))
                .toList();
        if (ids.size() != 1 || !BROKER_ID.matcher(ids.get(0)).matches()) {
            return OptionalInt.empty();
        }
        long id = Long.parseLong(ids.get(0));
        return id > Integer.MAX_VALUE ? OptionalInt.empty() : OptionalInt.of((int) id);
    }

    /** Returns {@code Broker:ID} for a broker's certificate, and otherwise the result of {@link #user}. */
    public static Optional<Principal> principal(X509Certificate certificate) {
        OptionalInt id = brokerId(certificate);
        return id.isPresent() ? Optional.of(Principal.broker(id.getAsInt())) : user(certificate);
    }

    /**
     * Returns {@code User:COMMON_NAME} and ignores a broker id. The result is empty unless the subject has exactly one
     * common name, and that name is valid for a principal and is not reserved.
     */
    public static Optional<Principal> user(X509Certificate certificate) {
        try {
            List<Object> names = new ArrayList<>();
            for (Rdn part : new LdapName(certificate.getSubjectX500Principal().getName()).getRdns()) {
                Attribute commonName = part.toAttributes().get("CN");
                if (commonName != null) {
                    names.addAll(Collections.list(commonName.getAll()));
                }
            }
            return names.size() == 1 && names.get(0) instanceof String name && !isReserved(name)
                    ? Optional.of(Principal.user(name).requireUser())
                    : Optional.empty();
        } catch (NamingException | IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    /** Returns the host names and IP addresses for which the certificate is valid. */
    public static List<String> hosts(X509Certificate certificate) {
        return alternativeNames(certificate, Set.of(DNS_NAME, IP_ADDRESS));
    }

    static boolean isReserved(String name) {
        return name.equals(Principal.ANY_USER.name()) || name.equals(Principal.ANONYMOUS.name());
    }

    private static List<String> alternativeNames(X509Certificate certificate, Set<Integer> tags) {
        Collection<List<?>> names;
        try {
            names = certificate.getSubjectAlternativeNames();
        } catch (CertificateParsingException e) {
            return List.of();
        }
        return names == null
                ? List.of()
                : names.stream()
                        .filter(name -> tags.contains((Integer) name.get(0)))
                        .map(name -> String.valueOf(name.get(1)))
                        .toList();
    }
}
