namespace Graft.Run.Files;

/// <summary>
/// The key-value rows that the node stores together with the state machine's data, as of the last commit.
/// </summary>
internal sealed class NodeRows
{
    private readonly SortedDictionary<string, StateRow> _rows = new(StringComparer.Ordinal);

    /// <summary>All rows, ordered by key.</summary>
    internal IReadOnlyList<StateRow> All => [.. _rows.Values];

    internal void Apply(StateCommit commit)
    {
        if (commit.ReplacesRows)
        {
            _rows.Clear();
        }

        foreach (StateRow row in commit.Rows)
        {
            string key = Convert.ToHexString(row.Key.Span);
            if (row.Value is { } value)
            {
                // Copy the bytes, because the node's buffers are valid only during this call.
                _rows[key] = new StateRow(row.Key.ToArray(), value.ToArray());
            }
            else
            {
                _rows.Remove(key);
            }
        }
    }
}
