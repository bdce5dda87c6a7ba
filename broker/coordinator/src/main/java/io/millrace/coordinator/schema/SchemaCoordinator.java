package io.millrace.coordinator.schema;

import com.google.protobuf.Parser;
import io.millrace.coordinator.format.SchemaCommand;
import io.millrace.coordinator.format.SchemaReply;
import io.millrace.coordinator.format.StoredSchemaRecord;
import io.millrace.coordinator.runtime.CoordinatorKind;
import io.millrace.coordinator.runtime.CoordinatorStateMachine;
import io.millrace.coordinator.runtime.CoordinatorType;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.runtime.RecordCodec;
import io.millrace.coordinator.schema.state.SchemaStateMachine;
import io.millrace.errors.ApiError;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** The definition of the schema registry for the coordinator runtime. Thread-safe. */
public final class SchemaCoordinator
        implements CoordinatorType<SchemaCommand, KeyedRecord<StoredSchemaRecord>, SchemaReply> {
    private final Set<SchemaStateMachine> loaded = ConcurrentHashMap.newKeySet();

    /** Returns the size of the registry, or zeros if another broker coordinates it. */
    public SchemaStateMachine.Size size() {
        return loaded.stream().map(SchemaStateMachine::size).findAny().orElse(new SchemaStateMachine.Size(0, 0));
    }

    @Override
    public CoordinatorKind kind() {
        return CoordinatorKind.SCHEMAS;
    }

    /** A malformed record is reported and skipped. Every id is in two records, so it is still not assigned again. */
    @Override
    public RecordCodec<KeyedRecord<StoredSchemaRecord>> records() {
        return RecordCodec.of(SchemaStateMachine.BARRIER, record -> {});
    }

    @Override
    public Parser<SchemaCommand> commands() {
        return SchemaCommand.parser();
    }

    @Override
    public SchemaReply rejected(ApiError error) {
        return SchemaStateMachine.rejected(error);
    }

    @Override
    public Loader<SchemaCommand, KeyedRecord<StoredSchemaRecord>, SchemaReply> newLoader() {
        SchemaStateMachine machine = new SchemaStateMachine();
        return new Loader<>() {
            @Override
            public void replay(KeyedRecord<StoredSchemaRecord> record) {
                machine.replay(record);
            }

            @Override
            public SchemaStateMachine finish(long nowMillis) {
                loaded.add(machine);
                return machine;
            }
        };
    }

    @Override
    public void onUnloaded(
            CoordinatorStateMachine<SchemaCommand, KeyedRecord<StoredSchemaRecord>, SchemaReply> machine) {
        loaded.remove((SchemaStateMachine) machine);
    }
}
