namespace Graft.Run.Files;

/// <summary>How long the trash keeps deleted entries, and how large it may become.</summary>
internal sealed record TrashPolicy
{
    /// <summary>The value of <c>--keep-deleted</c>. Zero turns the trash off.</summary>
    internal TimeSpan Retention { get; init; } = TimeSpan.FromDays(1);

    /// <summary>The number of entries by which the trash may exceed the largest recent size of the roots.</summary>
    internal int ExtraEntries { get; init; } = 10_000;

    /// <summary>The number of bytes by which the trash may exceed the largest recent size of the roots.</summary>
    internal long ExtraBytes { get; init; } = 1L << 30;

    /// <summary>
    /// The tree's stored size, which includes uploads but not holes, and the size to which this node's disk and
    /// <see cref="TreeLimits.BytesMax"/> let it grow, or 0 if that is unknown.
    /// </summary>
    internal Func<(long Stored, long Capacity)> FindUsage { get; init; } = static () => default;

    /// <summary>Logs that deleted entries weren't kept for the whole retention period, or were restored.</summary>
    internal Action<string> Warn { get; init; } = static _ => { };
}
