package io.millrace.node.capacity;

/**
 * A service that cannot be used without naming the owner whose fair share is charged
 * (docs/dev/requests.md#fair-scheduling).
 */
@FunctionalInterface
public interface PerOwner<T> {
    T as(Owner owner);
}
