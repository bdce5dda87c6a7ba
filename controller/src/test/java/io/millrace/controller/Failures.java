package io.millrace.controller;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.metadata.MetadataResult;
import io.millrace.errors.ApiError;
import io.millrace.errors.RequestError;
import java.util.function.Consumer;

/** Assertions on the error in a reply of the controller, or in the result of a metadata command. */
public final class Failures {
    private Failures() {}

    /** Returns the error, which must have this type. */
    public static <T extends ApiError> T errorOf(Object replyOrResult, Class<T> type) {
        assertThat(replyOrResult).isInstanceOfAny(ControllerReply.Failed.class, MetadataResult.Rejected.class);
        ApiError error = replyOrResult instanceof ControllerReply.Failed failed
                ? failed.error()
                : ((MetadataResult.Rejected) replyOrResult).error();
        assertThat(error).isInstanceOf(type);
        return type.cast(error);
    }

    /** Returns the problem of an invalid request, which must concern this field. */
    public static String problemOf(Object replyOrResult, String field) {
        RequestError.InvalidRequest invalid = errorOf(replyOrResult, RequestError.InvalidRequest.class);
        assertThat(invalid.field()).isEqualTo(field);
        return invalid.problem();
    }

    public static Consumer<Object> of(Class<? extends ApiError> type) {
        return replyOrResult -> errorOf(replyOrResult, type);
    }

    public static Consumer<Object> invalid(String field) {
        return replyOrResult -> problemOf(replyOrResult, field);
    }
}
