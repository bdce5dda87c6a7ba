package io.millrace.coordinator.share.lease;

import io.millrace.coordinator.format.ShareCommand.Settle;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.format.StoredReceipt;
import io.millrace.coordinator.share.state.ShareGroupState;
import java.util.function.Supplier;

/**
 * The detection of settlements that a broker repeats because their reply was lost. The id of a successful settlement is
 * stored as a receipt, in the same write as its effects. If the receipt has been dropped, the repetition is applied
 * like a new settlement, and reports that its leases have ended.
 */
final class SettlementIds {
    private SettlementIds() {}

    /** @param apply applies the actions; it is not called if they have succeeded before */
    static ShareReply.Settled.Builder applyOnce(
            ShareGroupState state, String memberId, Settle settle, Supplier<ShareReply.Settled.Builder> apply) {
        if (settle.getId() == 0) {
            return apply.get();
        }
        StoredReceipt receipt = StoredReceipt.newBuilder()
                .setMemberId(memberId)
                .setSettlementId(settle.getId())
                .build();
        if (settle.getIsRepeated() && state.receipts.contains(receipt)) {
            var settled = ShareReply.Settled.newBuilder();
            settle.getActionsList().forEach(_ -> settled.addNotLeased(ShareReply.NotLeased.getDefaultInstance()));
            return settled;
        }
        ShareReply.Settled.Builder settled = apply.get();
        if (settled.getNotLeasedList().stream().allMatch(failed -> failed.getOffsetsCount() == 0)) {
            state.write(ShareGroupState.newRecord().setReceipt(receipt));
        }
        return settled;
    }
}
