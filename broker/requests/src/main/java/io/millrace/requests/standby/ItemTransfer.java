package io.millrace.requests.standby;

import io.millrace.coordinator.format.EncodedError;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.errors.ApiError;
import io.millrace.errors.GroupError;
import io.millrace.errors.RequestError;
import io.millrace.protocol.v1.StateEntry;
import io.millrace.protocol.v1.StateItem;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/** The export and import of one kind of coordinator's state, in the formats of {@code backup.proto}. Thread-safe. */
interface ItemTransfer {
    StateItem.Kind kind();

    /** Returns the content of the requested item, which is empty if the item does not exist. */
    CompletionStage<StateItem> read(FencedCalls calls, StateItem request);

    /** Replaces an item of a standby, or deletes it if the request has no content. */
    CompletionStage<?> write(FencedCalls calls, StateItem request);

    /** Converts a name in the coordinator's listing. Returns empty for an item that no longer exists. */
    default Optional<String> publicName(String listed) {
        return Optional.of(listed);
    }

    static StateItem itemOf(StateEntry.Builder entry) {
        return StateItem.newBuilder().addEntries(entry).build();
    }

    /** Returns the entry of a write, which has no type in a deletion. */
    static StateEntry entryOf(StateItem request) {
        return request.getEntriesCount() == 0 ? StateEntry.getDefaultInstance() : request.getEntries(0);
    }

    /** Converts a coordinator's refusal to export an item. An item can be deleted after its listing, or be damaged. */
    static StateItem refused(EncodedError rejection) {
        ApiError error = CommonMessages.decode(rejection);
        if (error instanceof RequestError.CoordinatorUnavailable) {
            return StateItem.newBuilder().setDamage(error.describe().message()).build();
        } else if (error instanceof GroupError.UnknownGroup) {
            return StateItem.getDefaultInstance();
        }
        throw error.asException();
    }
}
