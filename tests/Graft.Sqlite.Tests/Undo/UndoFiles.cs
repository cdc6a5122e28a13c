namespace Graft.Sqlite.Tests;

/// <summary>A live database, and the copies of it that an undo needs.</summary>
internal sealed class UndoFiles : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("graft-undo-").FullName;
    private readonly bool _enforcesKeys;

    internal UndoFiles(bool enforcesKeys = true)
    {
        _enforcesKeys = enforcesKeys;
        const OpenFlags Flags = OpenFlags.ReadWrite | OpenFlags.Create | OpenFlags.NoMutex;
        Live = SqliteConnection.Open(SqliteLibrary.Load(null), PathOf("live"), Flags, vfs: null);
        Live.Execute("PRAGMA page_size=1024; PRAGMA synchronous=OFF; PRAGMA journal_mode=MEMORY");
        Live.Execute(enforcesKeys ? "PRAGMA foreign_keys=ON" : "PRAGMA foreign_keys=OFF");
    }

    internal SqliteConnection Live { get; }

    /// <summary>The script of the latest plan.</summary>
    internal byte[] Script { get; private set; } = [];

    public void Dispose()
    {
        Live.Dispose();
        Directory.Delete(_root, recursive: true);
    }

    /// <summary>Runs the write that is to be undone.</summary>
    internal void Mistake(Action write, ulong entry = 7)
    {
        Copy($"before{entry}");
        write();
        Copy($"after{entry}");
    }

    internal UndoPlan Plan(ulong entry = 7, long bytesMax = long.MaxValue)
    {
        using var script = new MemoryStream();
        UndoPlan plan = UndoPlanner.Plan(
            new UndoRequest(
                entry,
                TestDatabase.Start,
                PathOf($"before{entry}"),
                PathOf($"after{entry}"),
                Copy("now"),
                _enforcesKeys
            )
            {
                BytesMax = bytesMax,
            },
            script,
            TestContext.Current.CancellationToken
        );
        Script = script.ToArray();
        return plan;
    }

    /// <summary>Runs SQL in one transaction, as a node does. Returns the error, or null.</summary>
    internal string? TryWrite(ReadOnlySpan<byte> sql)
    {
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
