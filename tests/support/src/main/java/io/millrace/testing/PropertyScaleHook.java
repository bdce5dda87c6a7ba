package io.millrace.testing;

import net.jqwik.api.lifecycle.AroundPropertyHook;
import net.jqwik.api.lifecycle.PropagationMode;
import net.jqwik.api.lifecycle.PropertyAttributes;
import net.jqwik.api.lifecycle.PropertyExecutionResult;
import net.jqwik.api.lifecycle.PropertyExecutor;
import net.jqwik.api.lifecycle.PropertyLifecycleContext;

/**
 * A jqwik hook that takes the seed and the number of tries of every property test from {@link Scale}. jqwik would
 * choose a random seed, so that one commit could both pass and fail. The hook does nothing without {@code -Dsim.from},
 * which our POM sets, because applications get this module through the testkit.
 */
public final class PropertyScaleHook implements AroundPropertyHook {
    private static final int DEFAULT_TRIES = 1_000;

    @Override
    public PropagationMode propagateTo() {
        return PropagationMode.ALL_DESCENDANTS;
    }

    @Override
    public PropertyExecutionResult aroundProperty(PropertyLifecycleContext context, PropertyExecutor property)
            throws Throwable {
        String seed = System.getProperty("sim.from");
        PropertyAttributes attributes = context.attributes();
        if (seed != null && attributes.seed().isEmpty()) {
            attributes.setSeed(seed);
            attributes.setTries(Scale.CURRENT.tries(attributes.tries().orElse(DEFAULT_TRIES)));
        }
        return property.execute();
    }
}
