using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>
/// The graph of which triggers and foreign key actions in a schema can fire each other. Not thread-safe.
/// </summary>
/// <remarks>
/// SQLite runs each trigger or action as a subprogram with a frame of registers. Every call site allocates a separate
/// frame, which keeps its last values until the statement ends (OP_Program in SQLite's vdbe.c). So a statement holds
/// one frame for each path through this graph, and not only for the path that is running.
/// </remarks>
internal sealed class TriggerGraph
{
    private readonly Dictionary<(string Table, RowOperation Operation), List<Subprogram>> _fired = [];
    private readonly Dictionary<string, Subprogram> _triggers = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> _uniqueKeys = new(StringComparer.Ordinal);
    private readonly HashSet<string> _replacingTables = new(StringComparer.Ordinal);
    private readonly SqlTokens _tokens = new(isExact: true);
    private readonly SqlMeasure _measure = new(isExact: true);
    private readonly SchemaCosts _costs;

    /// <summary>Builds the graph for a schema.</summary>
    internal TriggerGraph(IReadOnlyList<SchemaObject> objects, SchemaCosts costs)
    {
        _costs = costs;
        foreach (SchemaObject schemaObject in objects)
        {
            string table = NameText.Fold(NameText.Of(schemaObject.Table));
            if (schemaObject.Type.AsSpan().SequenceEqual("trigger"u8))
            {
                AddTrigger(NameText.Fold(NameText.Of(schemaObject.Name)), table, schemaObject.Sql);
            }
            else if (schemaObject.Type.AsSpan().SequenceEqual("table"u8))
            {
                AddTable(table, schemaObject.Sql);
            }
            else if (
                schemaObject.Type.AsSpan().SequenceEqual("index"u8)
                && (schemaObject.Sql.Length == 0 || OwnNames.BeginsWith(schemaObject.Sql, "CREATE UNIQUE"u8))
            )
            {
                _uniqueKeys[table] = _uniqueKeys.GetValueOrDefault(table) + 1;
            }
        }
    }

    /// <summary>Counts the frames of a statement at each nesting depth.</summary>
    /// <param name="sql">The statement.</param>
    /// <param name="ownWords">The size of the statement (<see cref="SqlCost.Words"/>), excluding triggers.</param>
    /// <param name="compiled">
    /// The writes that SQLite compiled for the statement. Foreign key actions for other writes are ignored.
    /// </param>
    /// <param name="isRecursive">Whether <c>PRAGMA recursive_triggers</c> is on.</param>
    /// <returns>Null if the statement fires no trigger or foreign key action.</returns>
    internal TriggerFrames? FramesOf(
        ReadOnlySpan<byte> sql,
        long ownWords,
        IReadOnlySet<TableWrite> compiled,
        bool isRecursive
    )
    {
        Dictionary<TableWrite, long> writes = [];
        foreach (TableWrite write in TableWrite.FindAll(sql))
        {
            Add(writes, write, 1);
        }

        var wordsByDepth = new List<long>();
        var seen = new HashSet<Subprogram>();
        Dictionary<(Subprogram Program, bool Replaces), long> frames = [];
        Dictionary<(Subprogram Program, bool Replaces), long> selfCalls = [];
        (long words, long distinctWords, bool canRepeat) = (0, 0, isRecursive);
        while (true)
        {
            Fire(writes, frames, isRecursive);
            writes.Clear();
            foreach ((var frame, long calls) in selfCalls)
            {
                frames[frame] = frames.GetValueOrDefault(frame) - calls;
            }

            selfCalls.Clear();
            long wordsBefore = words;
            foreach (((Subprogram program, bool replaces), long count) in frames)
            {
                if (count <= 0 || (program.Sql is null && !compiled.Contains(program.Writes[0])))
                {
                    continue;
                }

                program.Words ??= WordsOf(program);
                distinctWords += seen.Add(program) ? program.Words.Value : 0;
                canRepeat |= program.Sql is null;
                words = (long)Int128.Min(SqlCost.Max, words + ((Int128)count * program.Words.Value));
                foreach (TableWrite write in program.Writes)
                {
                    // The conflict clause of a statement overrides those in the triggers that it fires.
                    TableWrite inherited = write with { Replaces = write.Replaces || replaces };
                    Add(writes, inherited, count);
                    if (!isRecursive && program.Sql is not null && (write.Table, write.Operation) == program.Event)
                    {
                        Add(selfCalls, (program, inherited.Replaces), count);
                    }
                }
            }

            // Without recursion, no trigger appears twice on a path. Foreign key actions are always recursive.
            if (words == wordsBefore || (!canRepeat && wordsByDepth.Count == seen.Count))
            {
                return wordsByDepth.Count == 0 ? null : new(wordsByDepth, isComplete: true, distinctWords);
            }

            wordsByDepth.Add(ownWords + words);
            long useful = Math.Max(
                EntryMeter.MemoryBytes / EntryMeter.BytesAt(0),
                TriggerFrames.ReservedFrames * distinctWords
            );
            if (words > useful || words == SqlCost.Max || wordsByDepth.Count == TriggerFrames.DepthMax)
            {
                return new(wordsByDepth, isComplete: false, distinctWords);
            }
        }
    }

    /// <summary>
    /// Returns the size (<see cref="SqlCost.Words"/>) of the trigger that SQLite reports to a trace callback. A
    /// trigger step or foreign key action counts as 1.
    /// </summary>
    /// <param name="traced">For a trigger, a comment with its name (codeRowTrigger in SQLite's trigger.c).</param>
    internal long WordsOfTraced(ReadOnlySpan<byte> traced)
    {
        ReadOnlySpan<byte> prefix = "-- TRIGGER "u8;
        return
            traced.StartsWith(prefix)
            && _triggers.TryGetValue(NameText.Fold(NameText.Of(traced[prefix.Length..])), out Subprogram? trigger)
            ? trigger.Words ??= WordsOf(trigger)
            : 1;
    }

    private static void Add<T>(Dictionary<T, long> counts, T key, long count)
        where T : notnull => counts[key] = Math.Min(SqlCost.Max, counts.GetValueOrDefault(key) + count);

    // Replaces the contents of frames with the subprograms that the writes fire.
    private void Fire(
        Dictionary<TableWrite, long> writes,
        Dictionary<(Subprogram, bool), long> frames,
        bool isRecursive
    )
    {
        frames.Clear();
        foreach ((TableWrite write, long count) in writes)
        {
            foreach (Subprogram program in FiredBy(write.Table, write.Operation))
            {
                Add(frames, (program, write.Replaces), count);
            }

            if (write.Operation == RowOperation.Delete || !(write.Replaces || _replacingTables.Contains(write.Table)))
            {
                continue;
            }

            // REPLACE has a call site for the rowid and for each unique index, and fires delete triggers only if
            // triggers are recursive (https://sqlite.org/lang_conflict.html).
            foreach (Subprogram program in FiredBy(write.Table, RowOperation.Delete))
            {
                if (isRecursive || program.Sql is null)
                {
                    Add(frames, (program, true), count * (1 + _uniqueKeys.GetValueOrDefault(write.Table)));
                }
            }
        }
    }

    private ReadOnlySpan<Subprogram> FiredBy(string table, RowOperation operation) =>
        CollectionsMarshal.AsSpan(_fired.GetValueOrDefault((table, operation)));

    // A foreign key action computes no values, and only holds parts of stored rows.
    private long WordsOf(Subprogram program) => program.Sql is null ? 1 : _measure.All(program.Sql, _costs).Words;

    private void AddTrigger(string name, string table, byte[] sql)
    {
        // The first INSERT, UPDATE or DELETE is the trigger's event. Search for writes only after that keyword, so that
        // the event isn't mistaken for a write.
        _tokens.Read(sql);
        for (int at = 0; at < _tokens.Count; at++)
        {
            if (TableWrite.OperationAt(sql, _tokens, at) is { } operation)
            {
                int rest = _tokens[at].Start + _tokens[at].Length;
                _triggers[name] = new Subprogram((table, operation), sql, TableWrite.FindAll(sql.AsSpan(rest)));
                Register(_triggers[name]);
                return;
            }
        }
    }

    private void AddTable(string table, byte[] sql)
    {
        _tokens.Read(sql);
        string parent = "";
        for (int at = 0; at < _tokens.Count; at++)
        {
            bool cascades = _tokens.Is(sql, at + 1, "CASCADE"u8);
            if (_tokens.Is(sql, at, "REFERENCES"u8))
            {
                parent = TableWrite.NameAt(sql, _tokens, at + 1);
            }
            else if (_tokens.Is(sql, at, "CONFLICT"u8) && _tokens.Is(sql, at + 1, "REPLACE"u8))
            {
                _replacingTables.Add(table);
            }
            else if (
                TableWrite.OperationAt(sql, _tokens, at) is { } operation
                && (cascades || _tokens.Is(sql, at + 1, "SET"u8))
            )
            {
                var action = new TableWrite(table, cascades ? operation : RowOperation.Update);
                Register(new Subprogram((parent, operation), sql: null, [action]));
            }
        }
    }

    private void Register(Subprogram program)
    {
        if (!_fired.TryGetValue(program.Event, out List<Subprogram>? programs))
        {
            _fired.Add(program.Event, programs = []);
        }

        programs.Add(program);
    }

    // A trigger, or a foreign key action if it has no SQL.
    private sealed class Subprogram((string, RowOperation) firedBy, byte[]? sql, List<TableWrite> writes)
    {
        internal (string Table, RowOperation Operation) Event { get; } = firedBy;

        internal byte[]? Sql { get; } = sql;

        internal List<TableWrite> Writes { get; } = writes;

        internal long? Words { get; set; }
    }
}
