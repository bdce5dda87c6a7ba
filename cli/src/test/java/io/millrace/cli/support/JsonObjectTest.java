package io.millrace.cli.support;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.v1.CheckBrokerStopRequest;
import java.util.List;
import org.junit.jupiter.api.Test;

class JsonObjectTest {
    @Test
    void fieldsKeepTheirOrderAndMessagesHaveTheFormOfHttp() {
        JsonObject json = JsonObject.of("requests", List.of(CheckBrokerStopRequest.getDefaultInstance()))
                .with("lag", null)
                .with("sizes", List.of(1L << 40), size -> JsonObject.of("bytes", size));

        assertThat(json.line().replace('"', '\''))
                .isEqualTo("{'requests':[{'brokerId':0}],'lag':null,'sizes':[{'bytes':1099511627776}]}\n");
    }
}
