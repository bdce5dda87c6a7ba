package io.millrace.coordinator.schema.state;

import static io.millrace.coordinator.schema.state.SchemaCommands.LIST;
import static io.millrace.coordinator.schema.state.SchemaCommands.commit;
import static io.millrace.coordinator.schema.state.SchemaCommands.delete;
import static io.millrace.coordinator.schema.state.SchemaCommands.mode;
import static io.millrace.coordinator.schema.state.SchemaCommands.prepare;
import static io.millrace.coordinator.schema.state.SchemaCommands.resolve;
import static io.millrace.coordinator.schema.state.SchemaCommands.schema;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.common.memory.MemoryPool;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.coordinator.format.SchemaCommand;
import io.millrace.coordinator.format.SchemaReply;
import io.millrace.coordinator.format.StoredSchemaRecord;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.runtime.Roles;
import io.millrace.errors.ApiError;
import io.millrace.errors.RecordError;
import io.millrace.node.capacity.Owner;
import io.millrace.protocol.standby.ClusterRole.Kind;
import io.millrace.protocol.v1.RegisterSchemaRequest;
import io.millrace.protocol.v1.SchemaConfig.Mode;
import io.millrace.protocol.v1.StateItem;
import io.millrace.protocol.v1.SubjectVersion;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class SchemaStateMachineTest {
    private final List<KeyedRecord<StoredSchemaRecord>> log = new ArrayList<>();
    private SchemaStateMachine machine = new SchemaStateMachine();
    private Owner caller = Owner.NONE;

    @Test
    void successivePrimariesUseDifferentIdsEvenIfNothingWasCopied() {
        register(schema("a", "x"));
        var common = checkpoint(machine);
        machine.metadataChanged(Roles.of(Kind.PRIMARY, 1), 0);
        machine = load(checkpoint(machine));
        machine.metadataChanged(Roles.of(Kind.PRIMARY, 1), 0);
        assertThat(register(schema("a", "y"))).isEqualTo("v2 id1000001");

        machine = load(common);
        machine.metadataChanged(Roles.of(Kind.DEMOTED, 0), 0);
        machine.metadataChanged(Roles.of(Kind.PRIMARY, 2), 0);
        assertThat(register(schema("a", "z"))).isEqualTo("v2 id2000001");
    }

    @Test
    void copyNeverLeavesAVersionWithoutItsSchema() {
        register(schema("a", "x"));
        List<SchemaCommand> writes = new ArrayList<>();
        for (String key : List.of("subject/a", "id/1", "subject/a")) {
            var item = StateItem.newBuilder().setName(key);
            item.mergeFrom(
                    send(SchemaCommand.newBuilder().setReadCopy(item).build()).getItem());
            writes.add(SchemaCommand.newBuilder().setWriteCopy(item).build());
        }
        writes.add(SchemaCommand.newBuilder()
                .setWriteCopy(StateItem.newBuilder().setName("id/1"))
                .build());
        var expected = checkpoint(machine);
        machine = load(List.of());

        assertThat(writes.stream().map(this::outcome)).containsExactly("42205", "ITEM", "ITEM", "42205");
        assertThat(checkpoint(machine)).isEqualTo(expected);
    }

    @Test
    void equalSchemasShareAnIdAndAddNoVersion() {
        assertThat(register(schema("a", "x"))).isEqualTo("v1 id1");
        assertThat(register(schema("a", "y"))).isEqualTo("v2 id2");
        assertThat(register(schema("a", "x"))).isEqualTo("v1 id1");
        assertThat(register(schema("b", "y"))).isEqualTo("v1 id2");
    }

    @Test
    void guidSelectsTheIdThatTheSubjectHas() {
        register(schema("a", "x"));
        String guid = send(resolve(1)).getResolved().getEntries(0).getGuid();
        send(mode("b", Mode.IMPORT, false));
        assertThat(register(schema("b", "x").setId(7))).isEqualTo("v1 id7");
        var probe = SchemaCommand.newBuilder();
        Stream.of("", "b", "c")
                .forEach(subject -> probe.getProbeGuidsBuilder()
                        .addKeysBuilder()
                        .setGuid(guid)
                        .setSubject(subject));

        assertThat(guid).as("records have stored it").isEqualTo("6389fb9b-6340-3c03-b304-f81e3c0fbf73");
        assertThat(send(probe.build()).getProbed().getIdsList()).containsExactly(1, 7, 0);
        purge("a");
        machine = load(checkpoint(machine));
        assertThat(send(probe.build()).getProbed().getIdsList()).containsExactly(7, 7, 0);
    }

    @Test
    void deletionIsSoftAndThenPermanent() {
        assertThat(outcome(delete("a", 0, false))).isEqualTo("40401");
        register(schema("a", "x"));
        assertThat(Stream.of(
                                delete("a", 2, false),
                                delete("a", 1, true),
                                delete("a", 0, true),
                                delete("a", -1, false),
                                delete("a", 1, false),
                                delete("a", 0, false))
                        .map(this::outcome))
                .containsExactly("40402", "40407", "40405", "DELETED", "40406", "40404");
        assertThat(send(resolve(1)).getResolved().getEntries(0).hasSchema()).isTrue();
        assertThat(register(schema("a", "x"))).isEqualTo("v2 id1");
        purge("a");
        assertThat(send(resolve(1)).getResolved().getEntries(0).hasSchema()).isFalse();
        assertThat(register(schema("a", "y"))).isEqualTo("v1 id2");
    }

    @Test
    void referencesBlockDeletion() {
        assertThat(register(schema("a", "x", "base"))).isEqualTo("42201");
        register(schema("base", "b"));
        register(schema("base", "refers to its own subject", "base"));
        register(schema("a", "x", "base"));
        assertThat(Stream.of(
                                delete("base", 0, false),
                                delete("a", 0, false),
                                delete("base", 0, false),
                                delete("base", 0, true))
                        .map(this::outcome))
                .containsExactly("42206", "DELETED", "DELETED", "42206");
        assertThat(register(schema("a", "x", "base"))).isEqualTo("42201");
        purge("a");
        purge("base");
    }

    @Test
    void reusedVersionNumberOfAReferenceMakesAnotherSchema() {
        register(schema("base", "old"));
        var user = schema("a", "x", "base");
        SchemaCommand delayed = commit(user, send(prepare(user)));
        assertThat(register(user)).isEqualTo("v1 id2");
        purge("a");
        purge("base");
        register(schema("base", "new"));
        assertThat(outcome(delayed)).isEqualTo("STALE");
        assertThat(register(user)).isEqualTo("v1 id4");
    }

    @Test
    void readOnlyModeAcceptsOnlyExistingVersions() {
        register(schema("a", "x"));
        send(mode("", Mode.READONLY, false));
        assertThat(register(schema("a", "x"))).isEqualTo("v1 id1");
        assertThat(register(schema("a", "y"))).isEqualTo("42205");
        assertThat(outcome(delete("a", 0, false))).isEqualTo("42205");
        send(mode("a", Mode.READWRITE, false));
        assertThat(register(schema("a", "y"))).isEqualTo("v2 id2");
        send(mode("", Mode.READONLY_OVERRIDE, false));
        assertThat(register(schema("a", "z"))).isEqualTo("42205");
    }

    @Test
    void importKeepsIdsAndVersions() {
        assertThat(register(schema("a", "x").setId(7))).isEqualTo("42205");
        send(mode("a", Mode.IMPORT, false));
        assertThat(Stream.of(
                                schema("a", "x").setId(70).setVersion(5),
                                schema("a", "x").setId(70).setVersion(5),
                                schema("a", "x").setId(9).setVersion(2),
                                schema("a", "y").setId(9),
                                schema("a", "y").setId(10).setVersion(2),
                                schema("a", "y"),
                                schema("b", "y"))
                        .map(this::register))
                .containsExactly("v5 id70", "v5 id70", "v2 id9", "42205", "42205", "42205", "v1 id71");
        assertThat(outcome(mode("", Mode.IMPORT, false))).isEqualTo("42205");
        register(schema("a", "last").setId(Integer.MAX_VALUE));
        assertThat(register(schema("b", "z"))).isEqualTo("42205");
    }

    @Test
    void reservedIdsAreDurableAndNeverReleased() {
        for (int id : List.of(40, 7)) {
            var reserve = SchemaCommand.newBuilder();
            reserve.getAlterConfigBuilder().setLastId(id);
            assertThat(send(reserve.build()).getConfig().getLastId()).isEqualTo(40);
        }
        machine = load(log);
        assertThat(register(schema("a", "x"))).isEqualTo("v1 id41");
    }

    @Test
    void directReferenceWinsAndThenTheHighestVersion() {
        register(schema("base", "base"));
        register(schema("common", "v1"));
        register(schema("common", "v2", "base"));
        register(schema("old", "old", "common"));
        register(withCommon(schema("new", "new"), "common", 2));
        assertThat(dependencies(withCommon(schema("a", "x", "old"), "common", 2)))
                .containsExactly("base", "v2", "old");
        assertThat(dependencies(schema("a", "x", "new", "common"))).containsExactly("v1", "new");
        assertThat(dependencies(schema("a", "x", "old", "new"))).containsExactly("base", "v2", "old", "new");
        register(schema("equal", "v1"));
        assertThat(dependencies(withCommon(schema("a", "x", "old"), "equal", 1)))
                .containsExactly("v1", "old");

        register(schema("common", "makes a cycle", "old"));
        assertThat(List.of(
                        withCommon(schema("a", "x", "old"), "base", 1),
                        withCommon(schema("a", "x", "common"), "common", 2),
                        withCommon(schema("a", "x"), "common", 3)))
                .map(request -> outcome(prepare(request)))
                .containsOnly("42201");
    }

    private static RegisterSchemaRequest.Builder withCommon(
            RegisterSchemaRequest.Builder request, String subject, int version) {
        var reference = request.getSchemaBuilder().addReferencesBuilder();
        reference.setName("common").setSubject(subject).setVersion(version);
        return request;
    }

    private Stream<String> dependencies(RegisterSchemaRequest.Builder request) {
        return send(prepare(request)).getPrepared().getEntry().getSchema().getDependenciesList().stream()
                .map(it -> it.getText());
    }

    @Test
    void eachRecoverySkipsIdsOnce() {
        register(schema("a", "x"));
        ClusterMetadata recovered =
                ClusterMetadata.EMPTY.recovered("c", 1, Set.of(), ClusterMetadata.INDEXES_PER_RECOVERY);
        log.addAll(machine.metadataChanged(recovered, 0).records());
        machine = load(checkpoint(machine));
        assertThat(machine.metadataChanged(recovered, 0).records()).isEmpty();
        assertThat(register(schema("a", "y"))).isEqualTo("v2 id" + (SchemaStateMachine.IDS_PER_RECOVERY + 2));
    }

    @Test
    void stateAndRepliesAreBounded() {
        machine.capacities().get(0).join(new MemoryPool("pool", 5 << 20));
        String large = "x".repeat(500_000);
        caller = new Owner("User:eve", false);
        IntStream.range(0, 8).forEach(i -> register(schema("s" + i, large + i)));
        assertThat(register(schema("more", large))).isEqualTo("POLICY_VIOLATION");
        purge("s7");
        assertThat(register(schema("more", large))).isEqualTo("v1 id9");
        assertThat(send(resolve(1, 2, 3, 4)).getResolved().getEntriesCount()).isEqualTo(2);
        assertThat(outcome(prepare(schema("a", "x", "s0", "s1", "s2", "s3", "s4"))))
                .isEqualTo("42201");

        caller = Owner.NONE;
        register(schema("c0", "x"));
        IntStream.range(0, 100).forEach(i -> register(schema("c" + (i + 1), "x", "c" + i)));
        assertThat(send(prepare(schema("a", "x", "c99")))
                        .getPrepared()
                        .getEntry()
                        .getDependencySubjectsList())
                .startsWith("c0", "c1");
        assertThat(outcome(prepare(schema("a", "x", "c100")))).isEqualTo("42201");
    }

    @Test
    void listingContinuesWithinASubject() {
        IntStream.range(0, 1_001).forEach(i -> register(schema("a", "x" + i)));
        register(schema("b", "x"));
        assertThat(send(LIST).getPage().getMore()).isTrue();
        var next = LIST.toBuilder();
        next.getListVersionsBuilder().setAfterSubject("a").setAfterVersion(1_000);
        assertThat(send(next.build()).getPage().getVersionsList())
                .map(SubjectVersion::getVersion)
                .containsExactly(1_001, 1);
    }

    @Test
    void changesDuringACheckpointSurviveAnyTruncationBeforeIt() {
        Random random = new Random(1);
        for (int round = 0; round < 100; round++) {
            int start = log.size();
            for (var key = machine.keyAfter(""); key.isPresent(); key = machine.keyAfter(key.get())) {
                log.addAll(machine.snapshot(key.get()));
                String subject = "s" + random.nextInt(4);
                switch (random.nextInt(6)) {
                    case 0 -> register(schema(subject, "x" + random.nextInt(20)));
                    case 1 -> register(schema(subject, "y", "s0"));
                    case 2 -> send(mode(subject, random.nextInt(5) == 0 ? Mode.READONLY : Mode.READWRITE, false));
                    default -> send(delete(subject, random.nextInt(3), random.nextBoolean()));
                }
            }
            log.subList(0, Math.max(0, start - random.nextInt(30))).clear();
            SchemaStateMachine loaded = load(log);
            assertThat(checkpoint(loaded)).isEqualTo(checkpoint(machine));
            assertThat(loaded.capacities().get(0).used())
                    .isEqualTo(machine.capacities().get(0).used());
        }
    }

    private static SchemaStateMachine load(List<KeyedRecord<StoredSchemaRecord>> records) {
        SchemaStateMachine loaded = new SchemaStateMachine();
        records.forEach(loaded::replay);
        return loaded;
    }

    private static List<KeyedRecord<StoredSchemaRecord>> checkpoint(SchemaStateMachine source) {
        return Stream.iterate(source.keyAfter(""), Optional::isPresent, key -> key.flatMap(source::keyAfter))
                .flatMap(key -> source.snapshot(key.orElseThrow()).stream())
                .toList();
    }

    private void purge(String subject) {
        send(delete(subject, 0, false));
        assertThat(outcome(delete(subject, 0, true))).isEqualTo("DELETED");
    }

    private String register(RegisterSchemaRequest.Builder request) {
        return outcome(commit(request, send(prepare(request))));
    }

    private String outcome(SchemaCommand command) {
        SchemaReply reply = send(command);
        if (reply.hasRejected()) {
            ApiError error = CommonMessages.decode(reply.getRejected());
            return error instanceof RecordError.SchemaError refusal
                    ? String.valueOf(refusal.code())
                    : error.reason().name();
        }
        return reply.hasVersion()
                ? "v" + reply.getVersion().getVersion() + " id"
                        + reply.getVersion().getId()
                : reply.getTypeCase().name();
    }

    private SchemaReply send(SchemaCommand command) {
        var decision = machine.handle(command, caller, 0);
        log.addAll(decision.records());
        return decision.reply();
    }
}
