package io.millrace.requests.share;

import io.millrace.errors.ApiError;
import java.util.List;

/**
 * The offsets for which a settlement failed.
 *
 * @param index the position of the settlement in the request
 */
public record SettlementError(int index, List<Long> offsets, ApiError error) {}
