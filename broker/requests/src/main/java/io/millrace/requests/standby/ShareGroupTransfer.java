package io.millrace.requests.standby;

import static java.util.concurrent.CompletableFuture.completedFuture;

import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.share.group.ShareBackups;
import io.millrace.protocol.v1.ShareGroupBackup;
import io.millrace.protocol.v1.StateEntry;
import io.millrace.protocol.v1.StateItem;
import io.millrace.requests.share.ShareBackupApi;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletionStage;

/** The copy of share groups. An item has pages of lanes, then pages of messages, and the cursors in its last page. */
record ShareGroupTransfer(ShareBackupApi shares) implements ItemTransfer {

    @Override
    public StateItem.Kind kind() {
        return StateItem.Kind.SHARE_GROUP;
    }

    @Override
    public CompletionStage<StateItem> read(FencedCalls calls, StateItem request) {
        return readPages(
                calls, request.getName(), ShareCommand.Export.newBuilder().setWithLanes(true), new ArrayList<>());
    }

    @Override
    public CompletionStage<?> write(FencedCalls calls, StateItem request) {
        StateEntry entry = ItemTransfer.entryOf(request);
        var command = ShareCommand.newBuilder().setGroup(request.getName());
        if (!entry.hasShareGroup()) {
            command.setDeleteCopy(true);
        } else if (request.getContinues()) {
            command.setImportState(shares.fromProto(entry.getShareGroup()));
        } else {
            command.setNonce(UUID.randomUUID().toString()).setWriteCopy(shares.fromProto(entry.getShareGroup()));
        }
        return calls.send(request.getName(), command, ShareReply.parser(), ShareReply::getRejected);
    }

    /** Reads a group for {@code ReadState}, whose result must fit into one call of {@code WriteState}. */
    CompletionStage<StateItem> readAsOnePage(FencedCalls calls, String name) {
        return calls.send(
                        name,
                        ShareCommand.newBuilder().setGroup(name).setReadCopy(true),
                        ShareReply.parser(),
                        ShareReply::getRejected)
                .thenApply(reply -> reply.hasExported()
                        ? itemOf(List.of(
                                shares.toProto(reply.getExported().getState()).setGroup(name)))
                        : StateItem.getDefaultInstance());
    }

    private CompletionStage<StateItem> readPages(
            FencedCalls calls, String name, ShareCommand.Export.Builder next, List<ShareGroupBackup.Builder> pages) {
        return calls.send(name, ShareCommand.newBuilder().setGroup(name).setExportState(next), ShareReply.parser())
                .thenCompose(reply -> {
                    if (reply.hasRejected()) {
                        return completedFuture(ItemTransfer.refused(reply.getRejected()));
                    }
                    ShareReply.Exported page = reply.getExported();
                    pages.add(shares.toProto(page.getState()).setGroup(name));
                    boolean isShort = page.getSnapshotId().isEmpty()
                            && page.getState().getMessagesCount() < ShareBackups.MESSAGES_MAX;
                    return isShort || page.getPageEnd() >= page.getGroupEnd()
                            ? completedFuture(itemOf(pages))
                            : readPages(
                                    calls,
                                    name,
                                    next.setAfterSequence(page.getPageEnd()).setSnapshotId(page.getSnapshotId()),
                                    pages);
                });
    }

    /**
     * The cursors are sorted by name, because two clusters have different topic ids, and a copy must equal its source.
     */
    private static StateItem itemOf(List<ShareGroupBackup.Builder> pages) {
        List<ShareGroupBackup.Cursor> cursors = pages.get(0).getCursorsList().stream()
                .sorted(Comparator.comparing(ShareGroupBackup.Cursor::getTopic))
                .toList();
        pages.forEach(ShareGroupBackup.Builder::clearCursors);
        if (pages.get(pages.size() - 1).getLanesCount() > 0) {
            pages.add(pages.get(0).clone().clearLanes());
        }
        pages.get(pages.size() - 1).addAllCursors(cursors);
        StateItem.Builder item = StateItem.newBuilder();
        pages.forEach(page -> item.addEntriesBuilder().setShareGroup(page));
        return item.build();
    }
}
