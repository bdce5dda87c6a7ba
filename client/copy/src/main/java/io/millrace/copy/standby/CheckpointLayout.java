package io.millrace.copy.standby;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.MessageLite;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.ShareGroupBackup;
import io.millrace.protocol.v1.StateEntry;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;

/**
 * The encoding of a checkpoint in the {@link CheckpointStore}. Pure.
 *
 * <p>The store writes only the bytes that differ from the previous checkpoint, so a small change of the state must
 * change few bytes. Protobuf's own encoding does not ensure that. A share group is split into pages, and when its first
 * message is finished, one message moves from each page to the page before it. The encoding would then change at every
 * page boundary. This layout stores the messages of all pages in one sequence instead:
 *
 * <pre>
 * the checkpoint with empty pages | the numbers of lane chunks and messages of each page | all chunks and messages
 * </pre>
 */
final class CheckpointLayout {
    private CheckpointLayout() {}

    static byte[] encode(Checkpoint checkpoint) {
        Checkpoint.Builder outline = checkpoint.toBuilder();
        List<Integer> counts = new ArrayList<>();
        List<MessageLite> elements = new ArrayList<>();
        for (ShareGroupBackup.Builder page : pagesOf(outline)) {
            counts.add(page.getLanesCount());
            counts.add(page.getMessagesCount());
            elements.addAll(page.getLanesList());
            elements.addAll(page.getMessagesList());
            page.clearLanes().clearMessages();
        }
        var bytes = new ByteArrayOutputStream();
        CodedOutputStream out = CodedOutputStream.newInstance(bytes);
        out.useDeterministicSerialization();
        try {
            out.writeMessageNoTag(outline.build());
            for (int count : counts) {
                out.writeUInt32NoTag(count);
            }
            for (MessageLite element : elements) {
                out.writeMessageNoTag(element);
            }
            out.flush();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return bytes.toByteArray();
    }

    static Checkpoint decode(byte[] bytes) {
        CodedInputStream in = CodedInputStream.newInstance(bytes);
        try {
            Checkpoint.Builder checkpoint = Checkpoint.parseFrom(in.readBytes()).toBuilder();
            List<ShareGroupBackup.Builder> pages = pagesOf(checkpoint);
            int[] counts = new int[2 * pages.size()];
            for (int i = 0; i < counts.length; i++) {
                counts[i] = in.readUInt32();
            }
            for (int page = 0; page < pages.size(); page++) {
                for (int i = 0; i < counts[2 * page]; i++) {
                    pages.get(page).addLanes(ShareGroupBackup.LaneChunk.parseFrom(in.readBytes()));
                }
                for (int i = 0; i < counts[2 * page + 1]; i++) {
                    pages.get(page).addMessages(ShareGroupBackup.Unfinished.parseFrom(in.readBytes()));
                }
            }
            return checkpoint.build();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static List<ShareGroupBackup.Builder> pagesOf(Checkpoint.Builder checkpoint) {
        return checkpoint.getItemsBuilderList().stream()
                .flatMap(item -> item.getEntriesBuilderList().stream())
                .filter(StateEntry.Builder::hasShareGroup)
                .map(StateEntry.Builder::getShareGroupBuilder)
                .toList();
    }
}
