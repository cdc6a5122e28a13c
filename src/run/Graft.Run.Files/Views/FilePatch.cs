namespace Graft.Run.Files;

/// <summary>Records which blocks of a file a publication has changed. Kept only in memory. Thread-safe.</summary>
/// <param name="old">The file before the publication.</param>
/// <param name="size">The new size.</param>
/// <param name="written">The new blocks.</param>
internal sealed class FilePatch(TreeNode old, long size, Extent[] written)
{
    private volatile Change? _change = new(old.Version, Math.Min(old.Size, size), written, old.Patch);

    /// <summary>The approximate memory use until <see cref="Forget"/>.</summary>
    internal int Bytes { get; } = 128 + (12 * written.Length);

    /// <summary>Frees this record, and makes the earlier ones unreachable.</summary>
    internal void Forget() => _change = null;

    /// <inheritdoc cref="ITreeContent.ListChangesSince"/>
    internal List<(long From, long To)>? ListChangesSince(ulong version)
    {
        const long BlockBytes = TreeBatch.BlockBytes;
        List<(long From, long To)> ranges = [];
        long keptBytes = long.MaxValue;
        for (Change? change = _change; change is not null; change = change.Earlier?._change)
        {
            keptBytes = Math.Min(keptBytes, change.KeptBytes);
            ranges.AddRange(change.Written.Select(static each => (each.Block * BlockBytes, each.End * BlockBytes)));
            if (change.BaseVersion == version)
            {
                // A file that shrinks and grows again gets zeros without a write.
                ranges.Add((keptBytes / BlockBytes * BlockBytes, long.MaxValue));
                ranges.Sort();
                return ranges;
            }
        }

        return null;
    }

    private sealed record Change(ulong BaseVersion, long KeptBytes, Extent[] Written, FilePatch? Earlier);
}
