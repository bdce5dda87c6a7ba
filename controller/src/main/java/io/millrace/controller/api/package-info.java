/**
 * The controller's requests and replies. Start with {@code ControllerCommand}. The type of each {@code ControllerReply}
 * says whether the request was applied, was not applied, may have been applied, or can never succeed.
 *
 * <p>{@code ControllerResult} is what the decision logic returns for a request. {@code DecisionLog} keeps the recent
 * decisions that the controller reports to operators.
 */
@NullMarked
package io.millrace.controller.api;

import org.jspecify.annotations.NullMarked;
