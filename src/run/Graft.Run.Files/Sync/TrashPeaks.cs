using System.Globalization;

namespace Graft.Run.Files;

/// <summary>Records the largest size of the roots during the retention period, which bounds the trash.</summary>
/// <remarks>
/// The size is in the tree, because the next leader would otherwise expire a large deletion at once. Each 24th of the
/// period has an empty directory, whose name is the end of that interval in Unix time. Its owner is the number of
/// entries, and its modification time is the number of stored bytes.
/// </remarks>
internal sealed class TrashPeaks(ITreeReader tree, TimeProvider time, TimeSpan retention)
{
    internal static readonly TreePath Directory = TrashFolder.Parent.Child("peaks"u8);

    private const int Intervals = 24;

    private long Now => time.GetUtcNow().ToUnixTimeSeconds();

    /// <summary>Returns the largest number of entries and of bytes, including the present ones.</summary>
    internal (long Entries, long Bytes) Read() =>
        tree.List(Directory)
            .Where(each => !HasExpired(each.Name))
            .Aggregate(MeasureRoots(), static (largest, each) => Max(largest, each.Entry.Attributes));

    /// <summary>Returns the directory that records the present size, and its attributes.</summary>
    internal (TreePath Path, EntryAttributes Attributes) Record()
    {
        long interval = Math.Max(1, (long)retention.TotalSeconds / Intervals);
        TreePath name = TreePath.Of((((Now / interval) + 1) * interval).ToString(CultureInfo.InvariantCulture));
        TreePath path = Directory.Child(name.Bytes.Span);
        tree.TryFind(path, out TreeEntry recorded);
        (long entries, long bytes) = Max(MeasureRoots(), recorded.Attributes);
        return (path, new EntryAttributes(0, (uint)entries, 0, bytes));
    }

    internal IEnumerable<TreePath> ListExpired() =>
        tree.List(Directory).Where(each => HasExpired(each.Name)).Select(static each => Directory.Child(each.Name));

    private static (long Entries, long Bytes) Max((long Entries, long Bytes) size, EntryAttributes recorded) =>
        (Math.Max(size.Entries, recorded.User), Math.Max(size.Bytes, recorded.ModifiedNs));

    private (long Entries, long Bytes) MeasureRoots() =>
        (tree.EntryCount - tree.TrashSize.Entries, tree.StoredBytes - tree.TrashSize.StoredBytes);

    private bool HasExpired(byte[] name) =>
        !long.TryParse(name, CultureInfo.InvariantCulture, out long end) || Now - end >= retention.TotalSeconds;
}
