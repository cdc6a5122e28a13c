using System.Text;
using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>Collects evidence about the identity of rows, tables and columns while a replay applies the log.</summary>
/// <remarks>
/// The update hook reports every row that is inserted into a rowid table, but not every deleted row, and only the new
/// rowid of an updated row (https://sqlite.org/c3ref/update_hook.html). So a row counts as replaced if its rowid was
/// inserted, and the authorizer shows whether a statement can have deleted rows or changed their keys.
/// </remarks>
/// <param name="write">The write to undo. It must be the only entry in its batch.</param>
internal sealed class WriteHistory(LogIndex write) : IWriterObserver
{
    private readonly Dictionary<byte[], TableHistory> _ofWrite = new(NameComparer.Folding);
    private readonly Dictionary<byte[], TableHistory> _later = new(NameComparer.Folding);
    private readonly HashSet<ulong> _undos = [];
    private Dictionary<byte[], TableHistory>? _current;
    private LogIndex _entry;
    private int _rowIds;
    private bool _hasGap;

    /// <summary>The most rowids to keep in memory.</summary>
    internal int RowIdsMax { get; init; } = 2 * UndoRequest.ScriptRowsMax;

    /// <summary>Whether the replay has reached the state of the current database. Set by the replay's owner.</summary>
    internal bool IsCurrent { get; set; }

    /// <summary>Whether every entry from the write up to the current database was observed.</summary>
    internal bool IsComplete => IsCurrent && !_hasGap && Unobserved is null;

    /// <summary>
    /// Why the first entry that was applied without evidence has none; null if there is no such entry. That entry may
    /// have written any row.
    /// </summary>
    internal string? Unobserved { get; private set; }

    /// <summary>The enabled extensions that the replay lacked at that entry.</summary>
    internal IReadOnlyList<string> MissingExtensions { get; private set; } = [];

    /// <summary>Whether the write or a later entry replaced the whole database.</summary>
    internal bool IsLoaded => LastLoad > 0;

    /// <summary>The last such entry, or zero if there is none.</summary>
    internal ulong LastLoad { get; private set; }

    /// <summary>Whether <c>VACUUM</c> has run, which may change rowids that aren't an INTEGER PRIMARY KEY.</summary>
    internal bool IsVacuumed { get; private set; }

    /// <summary>The last entry that was observed.</summary>
    internal ulong LastEntry => _entry.Value;

    /// <summary>The number of later entries that ran the script of an undo, even if it was rolled back.</summary>
    internal int UndoCount => _undos.Count;

    public bool Observes(LogIndex index) => index >= write && Unobserved is null;

    public void Missed(LogIndex index, string reason) =>
        Unobserved ??= $"the log doesn't show which rows entry {index.Value} wrote, because {reason}";

    public void MissedWithout(LogIndex index, string reason, IReadOnlyList<string> extensions)
    {
        MissingExtensions = Unobserved is null ? extensions : MissingExtensions;
        Missed(index, $"{reason}; it ran without {string.Join(", ", extensions)}");
    }

    public bool BeginEntry(LogIndex index, IReadOnlyList<SchemaObject> schema)
    {
        Dictionary<byte[], TableHistory>? previous = _current;
        _entry = index;
        _current =
            index < write ? null
            : index == write ? _ofWrite
            : _later;
        if (index == write && _ofWrite.Count == 0)
        {
            foreach (SchemaObject table in schema.Where(IsTable))
            {
                _ofWrite[table.Name] = new TableHistory(table.Sql);
            }
        }

        return _current != previous;
    }

    public void Compiled(AuthorizerAction action, ReadOnlySpan<byte> table, ReadOnlySpan<byte> column)
    {
        if (action == AuthorizerAction.Insert && _current == _later && Ascii.Equals(table, UndoJournal.Table))
        {
            _undos.Add(_entry.Value);
        }

        // SQLite also authorizes DROP TABLE as a DELETE (sqlite3DropTable in build.c).
        if (
            action is AuthorizerAction.Insert or AuthorizerAction.Update or AuthorizerAction.Delete
            && Find(table) is { } history
        )
        {
            history.IsWritten = true;
            history.HasDeletes |= action == AuthorizerAction.Delete;
            if (action == AuthorizerAction.Update)
            {
                history.RecordAssignment(column);
            }

            if (!IsUndo(_entry.Value))
            {
                history.RecordClientWrite(action, column);
            }
        }
    }

    public void RowChanged(AuthorizerAction action, ReadOnlySpan<byte> table, long rowId)
    {
        if (action == AuthorizerAction.Delete || Find(table) is not { } history || rowId > history.RowIdMax)
        {
            return;
        }

        bool isInsert = action == AuthorizerAction.Insert;
        if (!isInsert && _current == _later)
        {
            CountRewrite(history, rowId);
        }

        // An undo puts back the row that had the rowid. The journal lists the exceptions.
        if (isInsert ? _undos.Contains(_entry.Value) : !history.AssignsRowId)
        {
            return;
        }

        if (_rowIds >= RowIdsMax)
        {
            history.IsTruncated = true;
        }
        else if (isInsert ? history.Inserted.TryAdd(rowId, _entry.Value) : history.Updated.Add(rowId))
        {
            _rowIds++;
        }
    }

    public void SchemaChanged(IReadOnlyList<SchemaObject> schema)
    {
        if (_current is null)
        {
            return;
        }

        var tables = schema.Where(IsTable).ToDictionary(static t => t.Name, static t => t.Sql, NameComparer.Folding);
        foreach ((byte[] name, TableHistory history) in _current)
        {
            history.RecordDefinition(tables.GetValueOrDefault(name), _entry.Value);
        }
    }

    public void Loaded() => LastLoad = _current is null ? LastLoad : Math.Max(LastLoad, _entry.Value);

    public void Vacuumed() => IsVacuumed |= _current is not null;

    /// <summary>Records that the replay starts, or starts over, from a snapshot that ends with this entry.</summary>
    internal void StartAfter(LogIndex snapshot)
    {
        _hasGap |= snapshot >= write && snapshot > _entry;
        _current = null;
    }

    /// <summary>
    /// Chooses what to observe in later entries: the tables of the write and their parents, up to the highest rowid
    /// that each has now. Call this once the write is applied.
    /// </summary>
    /// <param name="before">The path of the database immediately before the write.</param>
    /// <param name="after">The path of the database immediately after the write.</param>
    /// <param name="library">The SQLite library, as in <see cref="SqliteOptions.Library"/>.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="QueryFailedException">A file can't be read.</exception>
    internal void Follow(string before, string after, string? library, CancellationToken cancellationToken)
    {
        try
        {
            using SqliteConnection connection = UndoDatabase.Open(SqliteLibrary.Load(library), after);
            var database = new UndoDatabase(connection, long.MaxValue, cancellationToken);
            var names = new Queue<byte[]>(_ofWrite.Where(static t => t.Value.IsWritten).Select(static t => t.Key));

            // The write may have dropped a table, and its foreign keys with it.
            database.Execute($"ATTACH {UndoDatabase.PathOf(before)} AS {UndoDatabase.Before}");
            foreach (byte[] written in names.ToArray())
            {
                EnqueueParents(UndoDatabase.Before, Encoding.Latin1.GetString(written));
            }

            while (names.TryDequeue(out byte[]? name))
            {
                string raw = Encoding.Latin1.GetString(name);
                if (_later.ContainsKey(name) || TableVersion.Read(database, UndoDatabase.Current, raw) is not { } table)
                {
                    continue;
                }

                _later[name] = new TableHistory(Encoding.Latin1.GetBytes(table.Sql))
                {
                    RowId = table.RowId,
                    RowIdMax = database.Integer($"SELECT max({table.RowId ?? "NULL"}) FROM {table.From}") ?? 0,
                };
                EnqueueParents(UndoDatabase.Current, raw);
            }

            void EnqueueParents(string schema, string child)
            {
                foreach (
                    string[] key in database.Texts($"PRAGMA {schema}.foreign_key_list({TableShape.Quoted(child)})")
                )
                {
                    names.Enqueue(Encoding.Latin1.GetBytes(key[2]));
                }
            }
        }
        catch (SqliteException exception)
        {
            throw new QueryFailedException(exception);
        }
    }

    /// <summary>Returns what the write did to a table; null if that wasn't observed.</summary>
    internal TableHistory? OfWrite(string table) => _ofWrite.GetValueOrDefault(Encoding.Latin1.GetBytes(table));

    /// <summary>Returns what later entries did to a table; null if that wasn't observed.</summary>
    internal TableHistory? Later(string table) => _later.GetValueOrDefault(Encoding.Latin1.GetBytes(table));

    /// <summary>Whether a later entry is the script of an undo.</summary>
    internal bool IsUndo(ulong entry) => _undos.Contains(entry);

    private static bool IsTable(SchemaObject each) => each.RootPage > 0 && each.Type.AsSpan().SequenceEqual("table"u8);

    // An entry counts once, even if it updates the row twice or is applied again. An undo cancels one update.
    private void CountRewrite(TableHistory history, long rowId)
    {
        bool isKnown = history.Rewrites.TryGetValue(rowId, out (int Count, ulong LastEntry, ulong LastOfClient) seen);
        if (!isKnown && _rowIds >= RowIdsMax)
        {
            history.IsTruncated = true;
        }
        else if (_entry.Value > seen.LastEntry)
        {
            _rowIds += isKnown ? 0 : 1;
            history.Rewrites[rowId] = IsUndo(_entry.Value)
                ? (Math.Max(0, seen.Count - 1), _entry.Value, seen.LastOfClient)
                : (seen.Count + 1, _entry.Value, _entry.Value);
        }
    }

    private TableHistory? Find(ReadOnlySpan<byte> table) =>
        _current is not null
        && _current.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(table, out TableHistory? history)
            ? history
            : null;
}
