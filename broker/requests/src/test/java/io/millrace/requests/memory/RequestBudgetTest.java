package io.millrace.requests.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.node.error.RequestError;
import org.junit.jupiter.api.Test;

class RequestBudgetTest {
    private final RequestBudget budget = new RequestBudget(1_600);

    @Test
    void tenantLeavesAQuarterToTheOthers() {
        RequestBudget.Charge first = budget.acquire("eve", 1_200);

        assertThat(budget.open("eve").tryAdd(1)).isFalse();
        assertThat(budget.open("alice").tryAdd(300)).isTrue();
        first.close();
        first.close();
        assertThat(first.tryAdd(1)).isFalse();
        assertThat(budget.usage().used()).isEqualTo(300);
    }

    @Test
    void unauthenticatedConnectionsShareAnEighth() {
        assertThat(budget.open(RequestBudget.UNAUTHENTICATED).tryAdd(200)).isTrue();
        assertThat(budget.open(RequestBudget.UNAUTHENTICATED).tryAdd(1)).isFalse();
    }

    @Test
    void includedBytesFitAtTheLimitAndTakeNothingFromOthers() {
        budget.acquire("eve", 1_200);
        RequestBudget.Charge small = budget.open("eve", 100);

        assertThat(small.tryAdd(100)).isTrue();
        assertThat(small.tryAdd(1)).isFalse();
        assertThat(budget.usage().used()).isEqualTo(1_200);
    }

    @Test
    void requestThatCanNeverFitIsNotRetriable() {
        assertThat(budget.open("eve").refusal(1_200)).isInstanceOf(RequestError.Overloaded.class);
        assertThat(budget.open("eve").refusal(1_201)).isInstanceOf(RequestError.InvalidRequest.class);
    }
}
