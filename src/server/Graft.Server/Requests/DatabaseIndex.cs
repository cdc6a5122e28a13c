using System.Globalization;
using Graft.Consensus;

namespace Graft.Server;

/// <summary>The value of <c>X-Graft-Index</c> and <c>min_index</c>: <c>INDEX</c> or <c>GROUP.INDEX</c>.</summary>
/// <remarks>
/// A named database adds its group. Otherwise a lagging node could satisfy the index with a dropped database of the
/// same name.
/// </remarks>
internal readonly record struct DatabaseIndex(GroupId? Group, LogIndex Index)
{
    internal const string Header = "X-Graft-Index";

    /// <summary>Returns null for a malformed value.</summary>
    internal static DatabaseIndex? Parse(string text) =>
        Array.ConvertAll(text.Split('.', 2), ParseNumber) switch
        {
            [{ } index] => new DatabaseIndex(null, new LogIndex(index)),
            [{ } group and > 1, { } index] => new DatabaseIndex(new GroupId(group), new LogIndex(index)),
            _ => null,
        };

    public override string ToString() =>
        Group is { } group
            ? string.Create(CultureInfo.InvariantCulture, $"{group.Value}.{Index.Value}")
            : Index.Value.ToString(CultureInfo.InvariantCulture);

    private static ulong? ParseNumber(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long value) ? (ulong)value : null;
}
