namespace Graft.Sqlite;

/// <summary>The rowids assigned during one call of an interactive transaction, in order of assignment.</summary>
internal sealed class IdList
{
    private readonly List<IdRun> _runs = [];
    private int _next;
    private long _taken;

    internal IdList() { }

    internal IdList(IEnumerable<IdRun> runs) => _runs.AddRange(runs);

    internal IReadOnlyList<IdRun> Runs => _runs;

    internal void Add(string table, long id)
    {
        if (
            _runs is [.., var last]
            && last.Table == table
            && (last.First == IdRun.ChosenBySqlite ? id == IdRun.ChosenBySqlite : id == last.First + last.Count)
        )
        {
            _runs[^1] = last with { Count = last.Count + 1 };
        }
        else
        {
            _runs.Add(new IdRun(table, id, 1));
        }
    }

    internal void Clear()
    {
        _runs.Clear();
        Rewind();
    }

    /// <summary>Restarts reading at the first rowid.</summary>
    internal void Rewind() => (_next, _taken) = (0, 0);

    /// <summary>Returns the next rowid.</summary>
    /// <returns>Null if no rowids are left, or the next one belongs to another table.</returns>
    internal long? Take(string table)
    {
        if (_next == _runs.Count || _runs[_next].Table != table)
        {
            return null;
        }

        IdRun run = _runs[_next];
        long id = run.First == IdRun.ChosenBySqlite ? run.First : run.First + _taken;
        _taken++;
        if (_taken == run.Count)
        {
            (_next, _taken) = (_next + 1, 0);
        }

        return id;
    }
}
