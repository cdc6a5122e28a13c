using System.Globalization;

namespace Graft.Run.Files;

/// <summary>
/// A directory of the trash, <c>.graft-trash/=/TIME-INDEX</c>, which has deleted entries at their former paths.
/// </summary>
/// <param name="Path">The directory.</param>
/// <param name="Time">The start of the second in which the deletions were published, on the leader's clock.</param>
internal readonly record struct TrashFolder(TreePath Path, DateTimeOffset Time)
{
    /// <summary>The parent of all folders. No root has = in its name, so release 0.6.0 restores none of them.</summary>
    internal static readonly TreePath Parent = TreePath.Trash.Child("="u8);

    /// <summary>A time that all of the folder's deletions precede.</summary>
    internal DateTimeOffset End => Time.AddSeconds(1);

    /// <summary>Names a folder. The names sort by their time.</summary>
    internal static TrashFolder Create(DateTimeOffset time, ulong index)
    {
        long seconds = time.ToUnixTimeSeconds();
        TreePath name = TreePath.Of(string.Create(CultureInfo.InvariantCulture, $"{seconds:D10}-{index}"));
        return new TrashFolder(Parent.Child(name.Bytes.Span), DateTimeOffset.FromUnixTimeSeconds(seconds));
    }

    /// <summary>Returns the folder with a name, or null for any other entry of <see cref="Parent"/>.</summary>
    internal static TrashFolder? Parse(ReadOnlySpan<byte> name) =>
        name.IndexOf((byte)'-') is 10
        && long.TryParse(name[..10], NumberStyles.None, CultureInfo.InvariantCulture, out long seconds)
            ? new TrashFolder(Parent.Child(name), DateTimeOffset.FromUnixTimeSeconds(seconds))
            : null;

    /// <summary>Lists the folders in the order of their creation, which doesn't depend on any clock.</summary>
    internal static TrashFolder[] List(ITreeReader tree) =>
        [
            .. tree.List(Parent)
                .OrderBy(static each => each.Entry.Version)
                .Select(static each => Parse(each.Name))
                .OfType<TrashFolder>(),
        ];
}
