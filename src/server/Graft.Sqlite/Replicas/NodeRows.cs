namespace Graft.Sqlite;

/// <summary>Passes the node's rows on to a replica that has none of them.</summary>
internal static class NodeRows
{
    /// <summary>Returns a commit that replaces all rows: the stored rows with the given commit's changes.</summary>
    internal static StateCommit Merge(IEnumerable<StateRow> stored, StateCommit commit)
    {
        var rows = new SortedDictionary<string, StateRow>(StringComparer.Ordinal);
        foreach (StateRow row in stored.Concat(commit.Rows))
        {
            rows[Convert.ToHexString(row.Key.Span)] = row;
        }

        return commit with
        {
            Rows = [.. rows.Values.Where(static row => row.Value is not null)],
            ReplacesRows = true,
        };
    }
}
