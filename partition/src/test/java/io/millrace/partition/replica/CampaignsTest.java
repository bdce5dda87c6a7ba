package io.millrace.partition.replica;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class CampaignsTest {
    private final List<String> granted = new ArrayList<>();

    private Campaigns.Turn turn(Campaigns campaigns, String name) {
        return campaigns.newTurn(() -> granted.add(name));
    }

    @Test
    void permitsAreGrantedInFifoOrderUpToTheLimit() {
        Campaigns campaigns = new Campaigns(2);
        Campaigns.Turn first = turn(campaigns, "first");
        Campaigns.Turn second = turn(campaigns, "second");
        Campaigns.Turn third = turn(campaigns, "third");
        Campaigns.Turn fourth = turn(campaigns, "fourth");
        assertThat(first.ask(false)).isTrue();
        assertThat(second.ask(false)).isTrue();
        assertThat(third.ask(false)).isFalse();
        assertThat(fourth.ask(false)).isFalse();

        second.end();
        assertThat(granted).containsExactly("third");
        second.end();
        assertThat(granted).as("a second release has no effect").hasSize(1);
        first.end();
        assertThat(granted).endsWith("fourth");
    }

    @Test
    void cancelledRequestIsSkipped() {
        Campaigns campaigns = new Campaigns(1);
        Campaigns.Turn first = turn(campaigns, "first");
        Campaigns.Turn second = turn(campaigns, "second");
        first.ask(false);
        second.ask(false);
        turn(campaigns, "third").ask(false);
        second.end();
        first.end();
        assertThat(granted).containsExactly("third");
    }

    @Test
    void acquiringAgainReleasesThePermitAndQueuesLast() {
        Campaigns campaigns = new Campaigns(1);
        Campaigns.Turn first = turn(campaigns, "first");
        first.ask(false);
        turn(campaigns, "second").ask(false);
        assertThat(first.ask(false)).isFalse();
        assertThat(granted).containsExactly("second");
    }
}
