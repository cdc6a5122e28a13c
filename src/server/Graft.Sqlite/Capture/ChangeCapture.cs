namespace Graft.Sqlite;

/// <summary>
/// Captures the row and schema changes of the executor's transactions (docs/internals/row-changes.md). Exists only
/// while row changes are on.
/// </summary>
internal sealed unsafe partial class ChangeCapture : IDisposable
{
    private const int KeptRecordBytesMax = 1 << 20;

    private readonly SqliteConnection _connection;
    private readonly SqlRules _rules;
    private readonly PreUpdateApi _api;
    private readonly ChangeBuffer _buffer;
    private readonly SqliteStatement _enlist;

    // The state at the start of the transaction, and of each open savepoint or statement.
    private readonly List<(long Length, bool HasOverflowed, CapturedSchema Schema)> _marks = [];
    private SqlByteWriter _record = new();
    private Dictionary<byte[], CapturedTable> _tables = new(NameComparer.Folding);

    // The schema that results from the buffered records.
    private CapturedSchema _schema;

    /// <summary>Installs the hooks. The connection must not have prepared any client's statement yet.</summary>
    internal ChangeCapture(
        SqliteConnection connection,
        SqlRules rules,
        ChangeRetention retention,
        PageScratch scratch,
        IReadOnlyList<SchemaObject> objects
    )
    {
        (_connection, _api, _schema) = (connection, new PreUpdateApi(connection.Library), new CapturedSchema(objects));
        _rules = rules;
        _buffer = new ChangeBuffer(scratch, retention.Bytes / 2);
        Table = new ChangeTable(connection, retention);
        LoadTables();
        _enlist = InstallHooks();
    }

    internal ChangeTable Table { get; }

    /// <summary>The size of the open transaction's records.</summary>
    internal long PendingBytes => _buffer.HasOverflowed ? 0 : _buffer.Length;

    // Whether a transaction is being captured.
    private bool IsOpen => _marks.Count > 0;

    public void Dispose()
    {
        _marks.Clear();
        _enlist.Dispose();
        Table.Dispose();
        _buffer.Dispose();
        _record.Dispose();
    }

    /// <summary>Starts capturing. Call directly after <c>BEGIN</c>.</summary>
    internal void Begin()
    {
        _buffer.Clear();
        _marks.Clear();
        _marks.Add((0, false, _schema));
        _enlist.Run();
    }

    /// <inheritdoc cref="ChangeBuffer.AbandonIfLarge"/>
    internal void AbandonIfLarge() => _buffer.AbandonIfLarge();

    /// <summary>Stops capturing, and stores the transaction's changes. Call directly before <c>COMMIT</c>.</summary>
    /// <param name="id">The execution.</param>
    /// <param name="at">The entry.</param>
    /// <param name="effects">Receives the position and the changed tables.</param>
    /// <param name="space">The disk's free space; null if it is not monitored.</param>
    internal void End(ExecutionId id, in AppliedAt at, InsertedIds effects, DiskSpace? space)
    {
        _marks.Clear();
        _buffer.AbandonUnlessItFits(space);
        if (_buffer.Length > 0 || _buffer.HasOverflowed)
        {
            effects.RecordChanges(Table.Append(_buffer, id, at), _buffer.HasOverflowed ? null : _buffer.Tables);
            _buffer.Clear();
        }
    }

    /// <summary>Returns the rowid range of each table, to detect a <c>VACUUM</c> that renumbers rows.</summary>
    internal List<(byte[] Table, string? Range)> ReadRowIdRanges() =>
        [.. _tables.Values.Select(table => (table.Name, table.ReadRowIdRange(_connection)))];

    /// <summary>Resets the tables whose rowid range has changed. Renumbered rows have rowids from 1 on.</summary>
    internal void ResetRenumbered(List<(byte[] Table, string? Range)> before)
    {
        foreach ((byte[] name, string? range) in before)
        {
            if (_tables[name].ReadRowIdRange(_connection) != range)
            {
                Add(name, ChangeRecordKind.Reset, []);
            }
        }
    }

    /// <summary>
    /// Ignores the rows of a table that is being rebuilt. The next <see cref="FollowSchema"/> resets the table if its
    /// definition has changed.
    /// </summary>
    internal void SuspendUntilReload(byte[] table) => _tables.Remove(table);

    /// <summary>Follows a reloaded schema. Tables that changed without a client's statement are reset.</summary>
    internal void FollowSchema(IReadOnlyList<SchemaObject> objects)
    {
        CapturedSchema before = _schema;
        _schema = new CapturedSchema(objects);
        LoadTables();
        if (IsOpen)
        {
            IEnumerable<SchemaObject> changed = _schema.DifferentFrom(before).Concat(before.Without(_schema));
            foreach (byte[] table in changed.Select(static each => each.Table).Distinct(NameComparer.Folding))
            {
                Add(table, ChangeRecordKind.Reset, []);
            }
        }
    }

    /// <summary>Captures a client's schema statement that has just succeeded.</summary>
    /// <param name="sql">The statement.</param>
    internal void RecordSchemaStatement(ReadOnlySpan<byte> sql)
    {
        CapturedSchema before = _schema;
        _schema = new CapturedSchema(SchemaObject.ReadAll(_connection));
        LoadTables();
        (List<SchemaObject> added, List<SchemaObject> removed) = (_schema.Without(before), before.Without(_schema));
        var tokens = new SqlTokens(isExact: true);
        tokens.Read(sql);
        if (tokens.Is(sql, 0, "ALTER"u8))
        {
            if (_schema.DifferentFrom(before).Any() || removed.Count > 0)
            {
                RecordAlter(sql, tokens, before, added.FindAll(CapturedSchema.IsTable));
            }

            return;
        }

        // A table or view takes its indexes and triggers with it. FTS3 also drops ordinary tables that are named like
        // its shadow tables (fts3DestroyMethod), so those come first.
        foreach (SchemaObject dropped in removed.OrderBy(static each => each.IsVirtual))
        {
            bool isOwner = CapturedSchema.IsTable(dropped) || dropped.Type.AsSpan().SequenceEqual("view"u8);
            if (isOwner || _schema.Find(dropped.Table) is not null)
            {
                string type = NameText.Of(dropped.Type).ToUpperInvariant();
                string name = TableShape.Quoted(NameText.Of(dropped.Name));
                AddSchema(dropped.Table, dropped.Type, NameText.Bytes($"DROP {type} {name}"));
            }
        }

        foreach (SchemaObject created in added)
        {
            AddSchema(created.Table, created.Type, created.Sql);
            if (CapturedSchema.HasRows(created))
            {
                AddExistingRows(_tables[created.Name]);
            }
        }
    }

    private void RecordAlter(ReadOnlySpan<byte> sql, SqlTokens tokens, CapturedSchema before, List<SchemaObject> added)
    {
        SqlToken token = tokens[sql[tokens[3].Start] == (byte)'.' ? 4 : 2];
        SchemaObject? altered = before.Find(SqlTokenReader.NameOf(sql.Slice(token.Start, token.Length)).ToArray());
        if (altered is { } table)
        {
            SqlToken last = tokens[tokens.Count - 1];
            AlterMode mode = ReadAlterMode(before, isRename: added.Count > 0);
            AddSchema(table.Name, table.Type, sql[tokens[0].Start..(last.Start + last.Length)], mode, table.IsVirtual);
        }

        // A subscriber that didn't follow the table under its old name gets a reset.
        foreach (SchemaObject renamed in added)
        {
            Add(renamed.Name, altered is null ? ChangeRecordKind.Reset : ChangeRecordKind.Renamed, altered?.Name);

            // So does one that doesn't follow the new name, whose copy would keep the table and its indexes forever.
            if (_rules.ExtendsRowChanges && altered is { } former)
            {
                Add(former.Name, ChangeRecordKind.Renamed, renamed.Name);
            }
        }
    }

    private AlterMode ReadAlterMode(CapturedSchema before, bool isRename)
    {
        if (!_rules.ExtendsRowChanges || _connection.Scalar("PRAGMA legacy_alter_table") is not "1")
        {
            return AlterMode.Default;
        }

        bool changesKeys =
            isRename
            && _connection.Scalar("PRAGMA foreign_keys") is "1"
            && _schema.DifferentFrom(before).Any(static each => SqlText.Contains(each.Sql, "references"u8));
        return changesKeys ? AlterMode.LegacyWithForeignKeys : AlterMode.Legacy;
    }

    // The rows of CREATE TABLE AS SELECT don't reach the hook (sqlite3EndTable in build.c).
    private void AddExistingRows(CapturedTable table)
    {
        using SqliteStatement scan = table.PrepareScan(_connection);
        while (!_buffer.HasOverflowed && scan.StepOrThrow())
        {
            table.WriteRow(_record, ChangeRecordKind.Insert, scan);
            AddRecord(table.Name, table.Record);
        }
    }

    private void AddSchema(
        byte[] table,
        ReadOnlySpan<byte> type,
        ReadOnlySpan<byte> sql,
        AlterMode mode = default,
        bool altersVirtual = false
    )
    {
        CapturedSchema.WriteRecord(_record, type, sql, mode, altersVirtual);
        AddRecord(table, CapturedTable.Describe(table, hasRowId: false, []));
    }

    private void Add(byte[] table, ChangeRecordKind kind, ReadOnlySpan<byte> body)
    {
        ChangeRecord.Write(_record, kind, body);
        AddRecord(table, CapturedTable.Describe(table, hasRowId: false, []));
    }

    private void AddRecord(byte[] name, byte[] table)
    {
        _buffer.Add(name, table, _record.Written);
        _record.Length = 0;
        if (_record.Capacity > KeptRecordBytesMax)
        {
            _record.Dispose();
            _record = new SqlByteWriter();
        }
    }

    private void LoadTables()
    {
        var tables = new Dictionary<byte[], CapturedTable>(NameComparer.Folding);
        foreach (SchemaObject table in _schema.Objects.Where(CapturedSchema.HasRows))
        {
            tables[table.Name] =
                _tables.TryGetValue(table.Name, out CapturedTable? known) && known.Sql.AsSpan().SequenceEqual(table.Sql)
                    ? known
                    : new CapturedTable(_connection, table);
        }

        _tables = tables;
    }

    private void RecordRow(AuthorizerAction action, ReadOnlySpan<byte> name, long oldRowId, long newRowId)
    {
        if (!_tables.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(name, out CapturedTable? table))
        {
            return;
        }

        if (
            (action == AuthorizerAction.Insert || TryWriteRow(table, oldRowId, isNew: false))
            && (action == AuthorizerAction.Delete || TryWriteRow(table, newRowId, isNew: true))
        )
        {
            ChangeRecordKind kind = action switch
            {
                AuthorizerAction.Insert => ChangeRecordKind.Insert,
                AuthorizerAction.Delete => ChangeRecordKind.Delete,
                _ => ChangeRecordKind.Update,
            };
            ChangeRecord.Frame(_record, 0, kind);
            AddRecord(table.Name, table.Record);
        }
        else
        {
            _record.Length = 0;
            Add(table.Name, ChangeRecordKind.Reset, []);
        }
    }

    // Returns false if SQLite doesn't provide a value.
    private bool TryWriteRow(CapturedTable table, long rowId, bool isNew)
    {
        if (table.RowId is not null)
        {
            _record.WriteInt64(rowId);
        }

        nint database = _connection.Handle;
        foreach (CapturedTable.Column column in table.Columns)
        {
            nint value;
            int code = (isNew ? _api.New : _api.Old)(database, column.Index, &value);
            if (ResultCode.Primary(code) is ResultCode.NoMemory or ResultCode.InputOutput)
            {
                throw new SqliteException(code, $"The values of a changed row can't be read (code {code}).");
            }

            // INSERT INTO … SELECT * copies records unchanged (xferOptimization in insert.c). One that was written
            // before ADD COLUMN lacks the column, and the hook reports NULL in place of the default.
            if (code != ResultCode.Ok || (value == _api.MissingValue && column.HasDefault))
            {
                return false;
            }

            WriteValue(value, column.IsReal);
        }

        return true;
    }

    private void WriteValue(nint value, bool isReal)
    {
        const int Integer = 1;
        const int Float = 2;
        const int Text = 3;
        const int Blob = 4;
        SqliteLibrary library = _connection.Library;
        int type = library.ValueType(value);
        if (type is Text or Blob)
        {
            // Reading text as a blob avoids the copy that adds a terminator.
            byte* bytes = library.ValueBlob(value);
            int length = library.ValueBytes(value);
            if (bytes == null && length > 0)
            {
                throw new SqliteException(ResultCode.NoMemory, "Out of memory for the value of a changed row.");
            }

            _record.Write((byte)(type == Text ? SqlValueKind.Text : SqlValueKind.Blob));
            _record.WriteBlob(new ReadOnlySpan<byte>(bytes, length));
        }
        else
        {
            _record.WriteValue(
                type == Float || (type == Integer && isReal) ? SqlValue.FromReal(library.ValueDouble(value))
                : type == Integer ? SqlValue.FromInteger(library.ValueInt64(value))
                : SqlValue.Null
            );
        }
    }

    // SQLite numbers the open savepoints and statement transactions from 0.
    private void Mark(int savepoint)
    {
        if (IsOpen)
        {
            int kept = Math.Min(_marks.Count, savepoint + 1);
            _marks.RemoveRange(kept, _marks.Count - kept);
            while (_marks.Count <= savepoint + 1)
            {
                _marks.Add((_buffer.Length, _buffer.HasOverflowed, _schema));
            }
        }
    }

    // Savepoint -1 is the transaction.
    private void RollBack(int savepoint)
    {
        if (IsOpen && !(Planted.ChangesOutliveRollback && savepoint >= 0))
        {
            (long length, bool hasOverflowed, _schema) = _marks[savepoint + 1];
            _buffer.RollBack(length, hasOverflowed);
        }
    }
}
