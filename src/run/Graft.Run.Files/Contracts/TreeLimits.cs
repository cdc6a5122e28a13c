using System.Globalization;

namespace Graft.Run.Files;

/// <summary>
/// The limits of the tree. They decide which commands are refused, so all nodes need the same values, and only tests
/// use others than the defaults.
/// </summary>
internal sealed record TreeLimits
{
    /// <summary>
    /// The number of directories, files, links and databases. Also the number of unpublished uploads.
    /// </summary>
    internal int EntriesMax { get; init; } = 1_000_000;

    internal int DatabasesMax { get; init; } = 256;

    /// <summary>The size of one file or database, and the total size of all stored blocks.</summary>
    internal long BytesMax { get; init; } = 1L << 40;

    internal string DescribeTooMany(TreePath path) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"'{path}' can't be stored, because the limit of {EntriesMax:N0} replicated files and "
                + $"directories is reached. Delete files, or skip some with --exclude."
        );

    internal string DescribeTooLarge() =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"The replicated files would exceed the limit of {BytesMax:N0} bytes. Delete files, or skip some "
                + $"with --exclude."
        );
}
