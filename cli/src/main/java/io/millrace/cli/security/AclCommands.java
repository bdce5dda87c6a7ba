package io.millrace.cli.security;

import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.CommandGroup;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.ExitStatus;
import io.millrace.cli.support.Json;
import io.millrace.cli.support.Table;
import io.millrace.client.MillraceClient;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.protobuf.AclConversions;
import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.Acl.PatternType;
import io.millrace.protocol.security.Acl.Permission;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.CheckAclRequest;
import io.millrace.protocol.v1.CheckAclResponse;
import io.millrace.protocol.v1.ListAclsResponse;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.IExitCodeGenerator;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The {@code millrace acl} commands. */
@Command(
        name = "acl",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "Add, remove, list and check access control rules (ACLs).",
        footer = {
            "",
            "An operation is allowed if an ALLOW rule matches and no DENY rule does.",
            "Allowing READ, WRITE, DELETE or ALTER also allows DESCRIBE."
        })
public final class AclCommands extends CommandGroup {
    private static final String OPERATIONS =
            "read, write, create, delete, alter, describe, describe_configs, alter_configs or idempotent_write";
    private static final String RESOURCE_OPTIONS = "--topic, --group, --transactional-id, --subject or --cluster";

    public static CommandLine commandLine(Console console) {
        return new CommandLine(new AclCommands())
                .addSubcommand(new Add(console))
                .addSubcommand(new Remove(console))
                .addSubcommand(new ListAll(console))
                .addSubcommand(new Check(console));
    }

    /** A command whose options describe one rule for each principal, resource and operation. */
    private abstract static class RuleCommand extends ClientCommand {
        @Option(
                names = "--principal",
                required = true,
                paramLabel = "User:NAME",
                converter = PrincipalConverter.class,
                description = "A user, or 'User:*' for all users. Principals and resources can be repeated.")
        private List<Principal> principals = new ArrayList<>();

        @Option(names = "--operation", paramLabel = "OPERATION", split = ",", description = "all, " + OPERATIONS + ".")
        private List<Operation> operations = new ArrayList<>();

        @Option(
                names = "--producer",
                description =
                        "Shorthand for the write operation on the given topics, subjects and transactional" + " ids.")
        private boolean producer;

        @Option(
                names = "--consumer",
                description = "Shorthand for the read operation on the given topics, subjects and groups.")
        private boolean consumer;

        @Mixin
        private final ResourceOptions resources = new ResourceOptions();

        @Option(names = "--prefixed", description = "Treat the names as prefixes. Otherwise only '*' is a wildcard.")
        private boolean prefixed;

        @Option(names = "--deny", description = "The rules deny the operations. Default: they allow them.")
        private boolean deny;

        @Option(names = "--host", paramLabel = "IP", description = "The client's address. Default: all addresses.")
        private String host = Acl.ANY;

        final Set<Acl> rules = new TreeSet<>();

        RuleCommand(Console console) {
            super(console);
        }

        @Override
        protected final void validate() {
            List<Resource> named = resources.resources();
            if (named.isEmpty()) {
                throw usageError("expected " + RESOURCE_OPTIONS);
            }
            if (operations.isEmpty() != (producer || consumer)) {
                throw usageError("expected either --operation, or --producer or --consumer");
            }
            if (operations.isEmpty() && named.stream().noneMatch(resource -> resource.type() == Resource.Type.TOPIC)) {
                throw usageError("--producer and --consumer require --topic");
            }
            try {
                named.forEach(this::addRules);
            } catch (IllegalArgumentException e) {
                throw usageError(String.valueOf(e.getMessage()), e);
            }
        }

        private void addRules(Resource resource) {
            if (resource.type() == Resource.Type.TOPIC && TopicName.isInternal(resource.name())) {
                throw usageError("'" + resource.name() + "' is internal, so only the rules for --cluster apply to it");
            }
            Permission permission = deny ? Permission.DENY : Permission.ALLOW;
            PatternType pattern = prefixed ? PatternType.PREFIXED : PatternType.LITERAL;
            for (Operation operation : operations.isEmpty() ? shortcutOperations(resource.type()) : operations) {
                for (Principal principal : principals) {
                    rules.add(
                            new Acl(principal, host, operation, permission, resource.type(), resource.name(), pattern));
                }
            }
        }

        /** Unlike kafka-acls, it omits CREATE, which no producer needs, and DESCRIBE, which is implied. */
        private Set<Operation> shortcutOperations(Resource.Type type) {
            Set<Operation> needed = EnumSet.noneOf(Operation.class);
            boolean shared = type == Resource.Type.TOPIC || type == Resource.Type.SUBJECT;
            if (producer && (shared || type == Resource.Type.TRANSACTIONAL_ID)) {
                needed.add(Operation.WRITE);
            }
            if (consumer && (shared || type == Resource.Type.GROUP)) {
                needed.add(Operation.READ);
            }
            if (needed.isEmpty()) {
                throw usageError("--producer applies only to --topic, --subject and --transactional-id, and --consumer"
                        + " only to --topic, --subject and --group");
            }
            return needed;
        }
    }

    @Command(
            name = "add",
            mixinStandardHelpOptions = true,
            description = "Add rules. They apply at once, also to open streams.",
            footer = {
                "",
                "Examples:",
                "  millrace acl add --principal alice --producer --topic orders",
                "  millrace acl add --principal bob --consumer --topic orders --group billing",
                "  millrace acl add --principal team --operation all --topic team. --prefixed",
                "  millrace acl add --principal 'User:*' --deny --operation delete --topic '*'"
            })
    static final class Add extends RuleCommand {
        Add(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            client.security().createAcls(List.copyOf(rules));
            rules.forEach(rule -> console.report("added " + rule + "\n"));
        }
    }

    @Command(
            name = "remove",
            mixinStandardHelpOptions = true,
            description = "Remove the rules that 'acl add' creates for the same options. Fails if none of them exists.",
            footer = {"", "Example:", "  millrace acl remove --principal alice --producer --topic orders"})
    static final class Remove extends RuleCommand {
        @Option(names = "--if-exists", description = "Do not fail if no rule matches.")
        private boolean ifExists;

        Remove(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            Set<Acl> existing = Set.copyOf(client.security().listAcls());
            // Send all rules, because the list may come from a broker that lags behind.
            client.security().deleteAcls(List.copyOf(rules));
            for (Acl rule : rules) {
                if (existing.contains(rule)) {
                    console.report("removed " + rule + "\n");
                } else {
                    console.warn(List.of("there is no rule " + rule));
                }
            }
            if (!ifExists && rules.stream().noneMatch(existing::contains)) {
                throw new CliException("no rule matched; all fields must be equal, see 'millrace acl list'");
            }
        }
    }

    @Command(
            name = "list",
            mixinStandardHelpOptions = true,
            description = "List all rules, or those that apply to a principal or to resources, including the rules"
                    + " with wildcards and prefixes.",
            footer = {"", "Example:", "  millrace acl list --topic orders"})
    static final class ListAll extends ClientCommand {
        @Option(
                names = "--principal",
                paramLabel = "User:NAME",
                converter = PrincipalConverter.class,
                description = "A user.")
        private @Nullable Principal principal;

        @Mixin
        private final ResourceOptions resources = new ResourceOptions();

        @Option(names = "--json", description = "Print JSON instead of a table.")
        private boolean json;

        ListAll(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            List<Resource> named = resources.resources();
            List<Acl> acls = client.security().listAcls().stream()
                    .filter(acl -> principal == null
                            || acl.principal().equals(principal)
                            || acl.principal().equals(Principal.ANY_USER))
                    .filter(acl -> named.isEmpty() || named.stream().anyMatch(acl::appliesTo))
                    .toList();
            if (json) {
                var selected = ListAclsResponse.newBuilder();
                acls.forEach(acl -> selected.addAcls(AclConversions.toProto(acl)));
                console.print(Json.line(selected.build()));
                return;
            }
            Table table = new Table("RESOURCE", "NAME", "PATTERN", "PRINCIPAL", "HOST", "OPERATION", "PERMISSION");
            acls.forEach(acl -> table.row(
                    acl.resourceType(),
                    acl.resourceName().isEmpty() ? "-" : acl.resourceName(),
                    acl.patternType(),
                    acl.principal(),
                    acl.host(),
                    acl.operation(),
                    acl.permission()));
            console.print(table.toString());
        }
    }

    @Command(
            name = "check",
            mixinStandardHelpOptions = true,
            description = "Show whether an operation is allowed, and the rule that decides it. The exit status is 1 if"
                    + " it is denied.",
            footer = {"", "Example:", "  millrace acl check --principal alice --operation write --topic orders"})
    static final class Check extends ClientCommand implements IExitCodeGenerator {
        @Option(
                names = "--principal",
                paramLabel = "User:NAME",
                converter = PrincipalConverter.class,
                description = "The user. Default: the caller.")
        private @Nullable Principal principal;

        @SuppressWarnings("NullAway.Init") // Set by picocli.
        @Option(names = "--operation", required = true, paramLabel = "OPERATION", description = OPERATIONS + ".")
        private Operation operation;

        @Mixin
        private final ResourceOptions resources = new ResourceOptions();

        @Option(names = "--host", paramLabel = "IP", description = "The client's address. Default: the caller's.")
        private String host = "";

        @Option(names = "--json", description = "Print JSON instead of text.")
        private boolean json;

        private boolean allowed;

        Check(Console console) {
            super(console);
        }

        @Override
        protected void validate() {
            if (resources.resources().size() != 1) {
                throw usageError("expected exactly one " + RESOURCE_OPTIONS);
            }
            if (operation == Operation.ALL || operation == Operation.CLUSTER_ACTION) {
                throw usageError("--operation is " + operation + ", but must be " + OPERATIONS);
            }
        }

        @Override
        protected void run(MillraceClient client) {
            Resource resource = resources.resources().get(0);
            CheckAclRequest request = CheckAclRequest.newBuilder()
                    .setPrincipal(Objects.toString(principal, ""))
                    .setHost(host)
                    .setOperation(AclConversions.toProto(operation))
                    .setResourceType(AclConversions.toProto(resource.type()))
                    .setResourceName(resource.name())
                    .build();
            CheckAclResponse decision = client.call(SecurityServiceGrpc.getCheckAclMethod(), request);
            allowed = decision.getAllowed();
            if (json) {
                console.report(Json.line(decision));
                return;
            }
            String user = principal == null ? "the caller" : principal.toString();
            String withoutRule =
                    decision.getSuperUser() ? ": " + user + " is a super user" : ": no rule allows it for " + user;
            String reason =
                    decision.hasRule() ? " by the rule " + AclConversions.fromProto(decision.getRule()) : withoutRule;
            console.report((allowed ? "allowed" : "denied") + reason + "\n");
        }

        @Override
        public int getExitCode() {
            return allowed ? ExitStatus.OK : ExitStatus.FAILED;
        }
    }
}
