package io.millrace.cli.security;

import io.millrace.protocol.security.Resource;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Option;

/** The options with which the {@code acl} commands name resources. */
final class ResourceOptions {
    @Option(names = "--topic", paramLabel = "NAME", description = "A topic.")
    private List<String> topics = new ArrayList<>();

    @Option(names = "--group", paramLabel = "NAME", description = "A consumer group.")
    private List<String> groups = new ArrayList<>();

    @Option(names = "--transactional-id", paramLabel = "NAME", description = "A transactional id.")
    private List<String> transactionalIds = new ArrayList<>();

    @Option(names = "--subject", paramLabel = "NAME", description = "A subject of the schema registry.")
    private List<String> subjects = new ArrayList<>();

    @Option(names = "--cluster", description = "The cluster, which includes the internal topics.")
    private boolean cluster;

    List<Resource> resources() {
        List<Resource> resources = new ArrayList<>();
        topics.forEach(name -> resources.add(new Resource(Resource.Type.TOPIC, name)));
        groups.forEach(name -> resources.add(Resource.group(name)));
        transactionalIds.forEach(name -> resources.add(new Resource(Resource.Type.TRANSACTIONAL_ID, name)));
        subjects.forEach(name -> resources.add(Resource.subject(name)));
        if (cluster) {
            resources.add(Resource.CLUSTER);
        }
        return resources;
    }
}
