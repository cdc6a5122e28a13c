namespace Graft.Sqlite;

/// <summary>
/// Follows transaction statements, to determine whether a transaction is open. A <c>SAVEPOINT</c> outside a transaction
/// begins one, which the <c>RELEASE</c> of that savepoint commits (https://sqlite.org/lang_savepoint.html).
/// </summary>
internal sealed class TransactionTracker
{
    private readonly List<string> _savepoints = [];

    // The number of open savepoints with each name, so that an unknown name needs no search.
    private readonly Dictionary<string, int> _counts = new(StringComparer.Ordinal);
    private bool _hasBegin;

    /// <summary>Whether a transaction is open.</summary>
    internal bool IsOpen => _hasBegin || Depth > 0;

    /// <summary>The number of open savepoints.</summary>
    internal int Depth => _savepoints.Count;

    /// <summary>Whether a text would leave a transaction open, if it began outside one and didn't fail.</summary>
    internal static bool LeavesOpen(ReadOnlySpan<byte> sql)
    {
        if (!MayBegin(sql))
        {
            return false;
        }

        var tracker = new TransactionTracker();
        for (int length; !sql.IsEmpty; sql = sql[length..])
        {
            length = StatementEnd.Find(sql, out _);
            StatementInfo info = StatementInfo.Of(sql[..length]);
            tracker.Apply(IsBegin(info) ? StatementKind.Begin : info.Kind, info.Name);
        }

        return tracker.IsOpen;
    }

    /// <summary>False if no statement of a text is meant to begin a transaction. Doesn't parse the text.</summary>
    internal static bool MayBegin(ReadOnlySpan<byte> sql) =>
        SqlText.Contains(sql, "BEGIN"u8) || SqlText.Contains(sql, "SAVEPOINT"u8) || SqlText.Contains(sql, "START"u8);

    /// <summary>
    /// Whether a statement is <c>BEGIN</c>, or an invalid attempt to begin a transaction, such as standard SQL's
    /// <c>START TRANSACTION</c>.
    /// </summary>
    internal static bool IsBegin(StatementInfo info) =>
        info is { Keyword: "BEGIN" or "START" } or { Keyword: "SAVEPOINT", Kind: StatementKind.Malformed };

    /// <summary>Whether a savepoint of this name is open.</summary>
    internal bool HasSavepoint(string name) => _counts.GetValueOrDefault(NameText.Fold(name)) > 0;

    /// <summary>Whether the <c>RELEASE</c> of a savepoint commits the transaction.</summary>
    internal bool IsCommittedByRelease(string name) =>
        !_hasBegin && _savepoints is [var first, ..] && first == NameText.Fold(name) && _counts[first] == 1;

    /// <summary>Records a statement. Ignores other kinds of statements, and unknown savepoints.</summary>
    internal void Apply(StatementKind kind, string name = "")
    {
        switch (kind)
        {
            case StatementKind.Begin:
                _hasBegin = true;
                break;
            case StatementKind.Commit or StatementKind.Rollback:
                Clear();
                break;
            case StatementKind.Savepoint:
                _savepoints.Add(name = NameText.Fold(name));
                _counts[name] = _counts.GetValueOrDefault(name) + 1;
                break;
            case StatementKind.Release or StatementKind.RollbackTo when HasSavepoint(name):
                Truncate(_savepoints.LastIndexOf(NameText.Fold(name)) + (kind == StatementKind.RollbackTo ? 1 : 0));
                break;
        }
    }

    internal void Clear()
    {
        _hasBegin = false;
        _savepoints.Clear();
        _counts.Clear();
    }

    private void Truncate(int depth)
    {
        while (Depth > depth)
        {
            _counts[_savepoints[^1]]--;
            _savepoints.RemoveAt(Depth - 1);
        }
    }
}
