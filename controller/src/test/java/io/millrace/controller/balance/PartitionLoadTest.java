package io.millrace.controller.balance;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PartitionLoadTest {
    @ParameterizedTest
    @ValueSource(strings = {"[1,2,3,4,5,6]", "[1,2,3,4,5,6,false]", "[1,2,3,4,5,6,false,8]"})
    void reportsOfOlderAndNewerBrokersAreRead(String json) throws Exception {
        assertThat(new ObjectMapper().readValue(json, PartitionLoad.class))
                .isEqualTo(new PartitionLoad(1, 2, 3, 4, 5, 6));
    }
}
