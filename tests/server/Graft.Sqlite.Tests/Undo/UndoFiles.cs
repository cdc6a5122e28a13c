using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Graft.Consensus;

namespace Graft.Sqlite.Tests;

/// <summary>A live database, and the copies of it that an undo needs.</summary>
internal sealed unsafe class UndoFiles : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("graft-undo-").FullName;
    private readonly bool _enforcesKeys;

    private readonly Dictionary<ulong, WriteHistory> _histories = [];
    private readonly ObservedReplay? _replay;
    private readonly Random? _random;
    private int _writesBeforeSwitch = int.MaxValue;
    private GCHandle _self;
    private ulong _index;

    /// <param name="enforcesKeys">Whether foreign keys are enforced.</param>
    /// <param name="isObserved">
    /// Whether plans get the evidence of a replay. Each call of <see cref="TryWrite"/> is then a log entry.
    /// </param>
    internal UndoFiles(bool enforcesKeys = true, bool isObserved = false)
    {
        _enforcesKeys = enforcesKeys;
        const OpenFlags Flags = OpenFlags.ReadWrite | OpenFlags.Create | OpenFlags.NoMutex;
        Live = SqliteConnection.Open(SqliteLibrary.Load(null), PathOf("live"), Flags, vfs: null);
        Live.Execute("PRAGMA page_size=1024; PRAGMA synchronous=OFF; PRAGMA journal_mode=MEMORY");
        Live.Execute(enforcesKeys ? "PRAGMA foreign_keys=ON" : "PRAGMA foreign_keys=OFF");
        if (isObserved)
        {
            _self = GCHandle.Alloc(this);
            Live.Library.SetAuthorizer(Live.Handle, &Compiled, GCHandle.ToIntPtr(_self));
            Live.Library.UpdateHook(Live.Handle, &RowChanged, GCHandle.ToIntPtr(_self));
        }
    }

    /// <summary>Creates the files of a generated case.</summary>
    internal UndoFiles(UndoEvidence evidence, int seed, bool enforcesKeys = true)
        : this(enforcesKeys, isObserved: evidence == UndoEvidence.Hooks)
    {
        if (evidence == UndoEvidence.Replay)
        {
            _replay = Completed(Completed(ObservedReplay.OpenAsync(_histories.Values, enforcesKeys)).AgreeAsync());
            _random = new Random(~seed);
        }
    }

    internal SqliteConnection Live { get; }

    /// <summary>The index of the next log entry.</summary>
    internal ulong NextEntry => _index + 1;

    /// <summary>The script of the latest plan.</summary>
    internal byte[] Script { get; private set; } = [];

    public void Dispose()
    {
        Live.Dispose();
        Assert.True(_replay?.DisposeAsync().AsTask().IsCompletedSuccessfully ?? true);
        if (_self.IsAllocated)
        {
            _self.Free();
        }

        Directory.Delete(_root, recursive: true);
    }

    /// <summary>Runs the write that is to be undone.</summary>
    internal void Mistake(Action write, ulong entry = 7)
    {
        string before = Copy($"before{entry}");
        var history = new WriteHistory(new LogIndex(entry)) { IsCurrent = true };
        if (_replay is { Node.ReplicatesEffects: false })
        {
            // Half of the cases switch before the mistake.
            _writesBeforeSwitch = Math.Max(0, _random!.Next(-6, 8));
        }

        if (_self.IsAllocated || _replay is not null)
        {
            (_index, _histories[entry]) = (entry - 1, history);
        }

        write();
        history.Follow(before, Copy($"after{entry}"), library: null, TestContext.Current.CancellationToken);
    }

    internal WriteHistory HistoryOf(ulong entry) => _histories[entry];

    internal UndoPlan Plan(ulong entry = 7, long bytesMax = long.MaxValue, SqliteMemory? memory = null)
    {
        using var script = new MemoryStream();
        UndoPlan plan = UndoPlanner.Plan(
            RequestFor(entry) with
            {
                BytesMax = bytesMax,
                Memory = memory,
            },
            script,
            TestContext.Current.CancellationToken
        );
        Script = script.ToArray();
        return plan;
    }

    /// <summary>Runs the correction for the writes between a plan and its script, which has just run.</summary>
    internal void Correct(UndoPlan plan, ulong entry = 7)
    {
        using var script = new MemoryStream();
        List<RevertedRow> rewritten = plan.FindRewritten(_histories[entry]);
        plan.RecordCorrection(
            rewritten,
            UndoCorrection.Plan(RequestFor(entry), rewritten, script, TestContext.Current.CancellationToken)
        );
        Assert.Null(TryWrite(script.ToArray()));
    }

    /// <summary>Runs SQL in one transaction, as a node does. Returns the error, or null.</summary>
    internal string? TryWrite(ReadOnlySpan<byte> sql)
    {
        _index++;

        // A node drops a table without the implicit DELETE, which a RESTRICT action can fail.
        bool suspendsKeys = _replay is not null && _enforcesKeys && sql.StartsWith("DROP TABLE"u8);
        if (suspendsKeys)
        {
            Live.Execute("PRAGMA foreign_keys=OFF");
        }

        string? error = TryWriteLive(sql);
        if (suspendsKeys)
        {
            Live.Execute("PRAGMA foreign_keys=ON");
        }

        if (_replay is { } replay && !sql.IsEmpty)
        {
            if (_writesBeforeSwitch-- == 0)
            {
                Assert.True(replay.SwitchAsync(_index).IsCompletedSuccessfully);
            }

            // The leader sometimes starts with empty caches, as after an election.
            Assert.True(_random!.Next(4) > 0 || replay.Node.Leader.DisposeAsync().AsTask().IsCompletedSuccessfully);
            string? replicated = Completed(replay.WriteAsync(sql.ToArray(), _index));
            Assert.True(error is null == replicated is null, $"SQLite: {error}; the node: {replicated}");
            Assert.All(_histories.Values, static history => Assert.Null(history.Unobserved));
        }

        return error;
    }

    private string? TryWriteLive(ReadOnlySpan<byte> sql)
    {
        Observe(history => history.BeginEntry(new LogIndex(_index), SchemaObject.ReadAll(Live)));
        try
        {
            Live.Execute("BEGIN");
            Live.Execute(sql);
            Live.Execute("COMMIT");
            return null;
        }
        catch (SqliteException exception)
        {
            Live.Execute(Live.IsAutocommit ? "SELECT 1" : "ROLLBACK");
            return exception.Message;
        }
        finally
        {
            Observe(history => history.SchemaChanged(SchemaObject.ReadAll(Live)));
        }
    }

    /// <summary>Updates a plan after its script has run, and returns the number of differences.</summary>
    internal int RecordOutcome(UndoPlan plan)
    {
        var rows = new List<string[]>();
        for (int count = -1; plan.HasChanges && count < rows.Count; )
        {
            count = rows.Count;
            rows.AddRange(Query(plan.OutcomeQuery(rows.LastOrDefault())));
        }

        return plan.HasChanges ? plan.RecordOutcome(rows).Count : 0;
    }

    internal List<string[]> Query(string sql, bool asLiterals = false)
    {
        var rows = new List<string[]>();
        using SqliteStatement read = Live.Prepare(sql);
        while (read.StepOrThrow())
        {
            rows.Add([
                .. Enumerable
                    .Range(0, read.ColumnCount)
                    .Select(column =>
                        RawText.Readable(asLiterals ? SqlLiteral.Of(read, column) : RawText.Of(read, column))
                    ),
            ]);
        }

        return rows;
    }

    private static UndoFiles Of(nint self) => (UndoFiles)GCHandle.FromIntPtr(self).Target!;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Compiled(nint self, int action, byte* table, byte* column, byte* database, byte* within)
    {
        foreach (WriteHistory history in Of(self)._histories.Values)
        {
            history.Compiled((AuthorizerAction)action, SqliteLibrary.Span(table), SqliteLibrary.Span(column));
        }

        return ResultCode.Ok;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void RowChanged(nint self, int action, byte* database, byte* table, long rowId)
    {
        foreach (WriteHistory history in Of(self)._histories.Values)
        {
            history.RowChanged((AuthorizerAction)action, SqliteLibrary.Span(table), rowId);
        }
    }

    private UndoRequest RequestFor(ulong entry) =>
        new(entry, TestDatabase.Start, PathOf($"before{entry}"), PathOf($"after{entry}"), Copy("now"), _enforcesKeys)
        {
            History = _histories.GetValueOrDefault(entry) ?? new(default),
        };

    private void Observe(Action<WriteHistory> report)
    {
        if (_self.IsAllocated)
        {
            _histories.Values.ToList().ForEach(report);
        }
    }

#pragma warning disable VSTHRD002 // The databases run inline, so their tasks have completed.
    private static T Completed<T>(Task<T> task) => task.GetAwaiter().GetResult();
#pragma warning restore VSTHRD002

    private string PathOf(string name) => Path.Combine(_root, $"{name}.db");

    private string Copy(string name)
    {
        using var source = new FileStream(PathOf("live"), FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        File.Delete(PathOf(name));
        using FileStream target = File.Create(PathOf(name));
        source.CopyTo(target);
        return PathOf(name);
    }
}
