namespace Graft.Coordination;

/// <summary>Identifies a lock or semaphore. The two have separate namespaces.</summary>
internal readonly record struct LockKey(bool IsSemaphore, string Name)
{
    /// <summary>Sorts locks before semaphores, then by name.</summary>
    internal static readonly Comparer<LockKey> Order = Comparer<LockKey>.Create(
        static (left, right) =>
            left.IsSemaphore == right.IsSemaphore
                ? string.CompareOrdinal(left.Name, right.Name)
                : left.IsSemaphore.CompareTo(right.IsSemaphore)
    );

    public override string ToString() => IsSemaphore ? $"the semaphore '{Name}'" : $"the lock '{Name}'";
}
