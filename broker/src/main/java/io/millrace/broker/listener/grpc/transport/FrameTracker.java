package io.millrace.broker.listener.grpc.transport;

import static io.netty.handler.codec.http2.Http2CodecUtil.FRAME_HEADER_LENGTH;

import io.netty.buffer.ByteBuf;
import io.netty.handler.codec.http2.Http2Flags;
import io.netty.handler.codec.http2.Http2FrameTypes;

/**
 * An observer of the frame boundaries in the input of an HTTP/2 connection (RFC 9113, section 4.1). Netty reports only
 * complete frames and header blocks, so it cannot enforce a deadline for an unfinished one. Not thread-safe.
 */
final class FrameTracker {
    private static final int PREFACE_BYTES = 24;
    private static final int TYPE_INDEX = 3;
    private static final int FLAGS_INDEX = 4;

    /** The preface is treated as the payload of a frame. */
    private int headerBytes = FRAME_HEADER_LENGTH;

    private int remainingBytes = PREFACE_BYTES;
    private int type;
    private boolean inHeaderBlock;
    private long unfinishedBytes;

    /**
     * Follows the input without consuming it.
     *
     * @return whether it completes a frame outside a header block, or a whole header block
     */
    boolean observe(ByteBuf input) {
        boolean completed = false;
        int index = input.readerIndex();
        while (index < input.writerIndex()) {
            int count = 1;
            if (headerBytes < FRAME_HEADER_LENGTH) {
                readHeaderByte(input.getUnsignedByte(index));
            } else {
                count = Math.min(remainingBytes, input.writerIndex() - index);
                remainingBytes -= count;
            }
            index += count;
            unfinishedBytes += count;
            if (headerBytes == FRAME_HEADER_LENGTH && remainingBytes == 0) {
                headerBytes = 0;
                if (!inHeaderBlock) {
                    unfinishedBytes = 0;
                    completed = true;
                }
            }
        }
        return completed;
    }

    /** Returns the bytes received of the unfinished frame or header block, or 0 if there is none. */
    long unfinishedBytes() {
        return unfinishedBytes;
    }

    /** Returns the payload bytes that the current frame still lacks, or 0 if its header is incomplete. */
    int missingBytes() {
        return headerBytes == FRAME_HEADER_LENGTH ? remainingBytes : 0;
    }

    private void readHeaderByte(int value) {
        if (headerBytes < TYPE_INDEX) {
            remainingBytes = (remainingBytes << Byte.SIZE) | value;
        } else if (headerBytes == TYPE_INDEX) {
            type = value;
        } else if (headerBytes == FLAGS_INDEX
                && (type == Http2FrameTypes.HEADERS || type == Http2FrameTypes.CONTINUATION)) {
            inHeaderBlock = (value & Http2Flags.END_HEADERS) == 0;
        }
        headerBytes++;
    }
}
