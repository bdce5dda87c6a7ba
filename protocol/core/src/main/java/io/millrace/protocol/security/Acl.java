package io.millrace.protocol.security;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.Comparator;
import java.util.regex.Pattern;

/**
 * An ACL rule, in Kafka's model. An operation is allowed if an {@code ALLOW} rule matches and no {@code DENY} rule
 * does. Rules are ordered by resource, then by principal. The constructor throws {@link IllegalArgumentException} for
 * an invalid rule.
 *
 * @param principal a user, or {@link Principal#ANY_USER}
 * @param host the IP address of the client, or {@link #ANY} (also given as an empty string). It is normalized to the
 *     form of {@link InetAddress#getHostAddress()}, without a scope.
 * @param operation any operation; a rule for {@link Operation#CLUSTER_ACTION} has no effect
 * @param permission whether the rule allows or denies
 * @param resourceType the kind of resource
 * @param resourceName a name, a prefix, or the literal name {@link #ANY}; empty for the cluster
 * @param patternType how {@code resourceName} is matched
 */
public record Acl(
        Principal principal,
        String host,
        Operation operation,
        Permission permission,
        Resource.Type resourceType,
        String resourceName,
        PatternType patternType)
        implements Comparable<Acl> {

    /** Matches all hosts, or as a literal name all resources of a type. */
    public static final String ANY = "*";

    private static final String OCTET = "(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])";
    private static final Pattern IPV4 = Pattern.compile(OCTET + "(\\." + OCTET + "){3}");
    private static final Pattern IPV6 = Pattern.compile("[0-9a-fA-F]{0,4}:[0-9a-fA-F:.]{1,44}");
    private static final Comparator<Acl> ORDER = Comparator.comparing(Acl::resourceType)
            .thenComparing(Acl::resourceName)
            .thenComparing(Acl::patternType)
            .thenComparing(Acl::principal)
            .thenComparing(Acl::host)
            .thenComparing(Acl::operation)
            .thenComparing(Acl::permission);

    /** The effect of a rule. */
    public enum Permission {
        /** Allows the operation, unless another rule denies it. */
        ALLOW,
        /** Denies the operation. */
        DENY
    }

    /** The ways to match the name of a resource. */
    public enum PatternType {
        /** The name is equal, or the rule has the name {@link Acl#ANY}. */
        LITERAL,
        /** The name starts with the name in the rule. */
        PREFIXED
    }

    /** Validates the rule and normalizes its host. */
    public Acl {
        principal = principal.requireUser();
        host = host.isEmpty() || host.equals(ANY) ? ANY : parseHost(host).getHostAddress();

        if (resourceType != Resource.Type.CLUSTER) {
            Principal.requireName("the resource name", resourceName);
        } else if (!resourceName.isEmpty() || patternType != PatternType.LITERAL) {
            throw new IllegalArgumentException("a rule for the cluster must not have a resource name or a prefix");
        }
        if (patternType == PatternType.PREFIXED && resourceName.endsWith(ANY)) {
            throw new IllegalArgumentException("a prefix must not end with *, which is not a wildcard in a prefix");
        }
    }

    /** Returns a rule that allows an operation on one resource from all hosts. */
    public static Acl allow(Principal principal, Operation operation, Resource resource) {
        return new Acl(
                principal, ANY, operation, Permission.ALLOW, resource.type(), resource.name(), PatternType.LITERAL);
    }

    /** Returns a rule that denies an operation on one resource from all hosts. */
    public static Acl deny(Principal principal, Operation operation, Resource resource) {
        return new Acl(
                principal, ANY, operation, Permission.DENY, resource.type(), resource.name(), PatternType.LITERAL);
    }

    /** Returns this rule for all resources whose names start with its resource name. */
    public Acl prefixed() {
        return new Acl(principal, host, operation, permission, resourceType, resourceName, PatternType.PREFIXED);
    }

    /** Returns this rule for clients with one IP address. */
    public Acl fromHost(String address) {
        return new Acl(principal, address, operation, permission, resourceType, resourceName, patternType);
    }

    /** Returns whether the rule's resource pattern matches a resource. */
    public boolean appliesTo(Resource resource) {
        return resource.type() == resourceType
                && (patternType == PatternType.PREFIXED
                        ? resource.name().startsWith(resourceName)
                        : resourceName.equals(ANY) || resourceName.equals(resource.name()));
    }

    /**
     * Parses an IP address. It never queries DNS.
     *
     * @throws IllegalArgumentException if the text is not an IPv4 or IPv6 address
     */
    public static InetAddress parseHost(String text) {
        String problem = "the host must be an IPv4 or IPv6 address; host names and subnets are not supported";
        boolean ipv6 = IPV6.matcher(text).matches();
        if (!ipv6 && !IPV4.matcher(text).matches()) {
            throw new IllegalArgumentException(problem);
        }
        try {
            return InetAddress.getAllByName(ipv6 ? "[" + text + "]" : text)[0];
        } catch (UnknownHostException e) {
            throw new IllegalArgumentException(problem, e);
        }
    }

    @Override
    public int compareTo(Acl other) {
        return ORDER.compare(this, other);
    }

    /** Returns a text such as {@code ALLOW User:alice READ on TOPIC prefix 'orders' from 10.0.0.7}. */
    @Override
    public String toString() {
        return permission + " " + principal + " " + operation + " on " + resourceType
                + (patternType == PatternType.PREFIXED ? " prefix" : "")
                + (resourceName.isEmpty() ? "" : " '" + resourceName + "'")
                + (host.equals(ANY) ? "" : " from " + host);
    }
}
