namespace Graft.Chaos;

/// <summary>
/// A subscriber's copy of the workload's tables. A change that is missing, repeated or out of order doesn't fit the
/// copy's row, the commit's count or the previous position. Thread-safe.
/// </summary>
/// <param name="name">The subscriber's name.</param>
/// <param name="report">Receives the first violation.</param>
internal sealed class ChangeCopy(string name, Action<string> report)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<(string Table, long RowId), string> _rows = [];
    private long _position;
    private long _uncommitted;
    private bool _hasFailed;

    /// <summary>The workload's tables, with their columns.</summary>
    internal static IReadOnlyList<(string Table, string Columns)> Tables { get; } =
    [
        ("registers", "key, value"),
        ("lists", "key, items"),
        ("accounts", "id, balance"),
        ("transfers", "id, source, target, amount"),
        ("claims", "place, id"),
        ("locks", "name, holder, number"),
    ];

    internal string Name => name;

    internal long Commits { get; private set; }

    /// <summary>Returns the query whose result must equal <see cref="RowsOf"/>.</summary>
    internal static string Query(string table, string columns) =>
        $"SELECT concat_ws('|', {columns}) FROM {table} ORDER BY rowid";

    internal string[] RowsOf(string table)
    {
        lock (_gate)
        {
            return
            [
                .. _rows
                    .Where(row => row.Key.Table == table)
                    .OrderBy(static row => row.Key.RowId)
                    .Select(static row => row.Value),
            ];
        }
    }

    /// <summary>
    /// Applies a change. The values are joined with <c>|</c>, and null if the change has no such row.
    /// </summary>
    internal void Apply(long position, string? table, long? rowId, string? before, string? after)
    {
        lock (_gate)
        {
            _uncommitted++;
            Check(position > _position, $"a change at position {position} after the commit at {_position}");
            if (table is null || rowId is not { } id)
            {
                return;
            }

            _rows.Remove((table, id), out string? copied);
            Check(copied == before, $"row {id} of {table} as '{before}' at position {position}, but had '{copied}'");
            if (after is not null)
            {
                _rows[(table, id)] = after;
            }
        }
    }

    internal void Commit(long position, long count)
    {
        lock (_gate)
        {
            Check(position > _position, $"a commit at position {position} after the commit at {_position}");
            Check(count == _uncommitted, $"{_uncommitted} of the {count} changes at position {position}");
            (_position, _uncommitted) = (position, 0);
            Commits++;
        }
    }

    internal void Fail(string received)
    {
        lock (_gate)
        {
            Check(holds: false, received);
        }
    }

    private void Check(bool holds, string received)
    {
        if (!holds && !_hasFailed)
        {
            _hasFailed = true;
            report($"the {name} subscriber received {received}");
        }
    }
}
