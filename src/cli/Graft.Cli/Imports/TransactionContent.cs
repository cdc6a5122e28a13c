namespace Graft.Cli;

/// <summary>Decides from the text of a transaction's statements whether an import may split it into batches.</summary>
/// <remarks>
/// Half of a transaction that only adds rows destroys nothing, and resuming the import adds the other half. That holds
/// if the transaction has only plain inserts, or only fills tables that it creates.
/// </remarks>
internal sealed class TransactionContent
{
    // The value is false for IF NOT EXISTS, because that table may already have rows.
    private readonly Dictionary<string, bool> _created = new(StringComparer.Ordinal);
    private bool _createsObjects;
    private bool _fillsOtherTables;
    private bool _isOther;

    // A trigger makes later inserts do more than add rows, and a schema version declares the data complete.
    private bool _isPastRows;

    internal bool MayBeSplit => !_isOther && !(_createsObjects && _fillsOtherTables);

    internal void Add(WriteHead write)
    {
        bool isOwn = _created.TryGetValue(write.Table, out bool isNew);
        switch (write.Kind)
        {
            case WriteHeadKind.CreateTable or WriteHeadKind.CreateTableIfMissing:
                _created.TryAdd(write.Table, write.Kind == WriteHeadKind.CreateTable);
                _createsObjects = true;
                break;
            case WriteHeadKind.CreateIndex or WriteHeadKind.CreateTrigger:
                _isOther |= !isOwn;
                _isPastRows |= write.Kind == WriteHeadKind.CreateTrigger;
                break;
            case WriteHeadKind.SetVersion:
                (_createsObjects, _isPastRows) = (true, true);
                break;

            // A dump stores its counters, statistics and virtual tables in SQLite's own tables.
            case WriteHeadKind.PlainInsert when write.Table.StartsWith("sqlite_", StringComparison.Ordinal):
                break;
            case WriteHeadKind.PlainInsert:
                _fillsOtherTables |= !isOwn;
                _isOther |= _isPastRows;
                break;
            case WriteHeadKind.InsertSelect or WriteHeadKind.Replace:
                _isOther |= !isNew || _isPastRows;
                break;
            case WriteHeadKind.Other:
                _isOther = true;
                break;
        }
    }
}
