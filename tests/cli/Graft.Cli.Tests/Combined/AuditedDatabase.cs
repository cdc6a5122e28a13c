using Graft.Consensus;
using Graft.Data;
using Graft.Sqlite;
using Graft.Sqlite.Tests;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>What one database of a <see cref="CombinedRun"/> has contained, according to its clients.</summary>
/// <remarks>Each operation inserts unique numbers into the table <c>ledger</c>.</remarks>
internal sealed class AuditedDatabase(CombinedRun run, CombinedCluster cluster, string name)
{
    private readonly Dictionary<int, bool?> _outcomes = [];
    private readonly List<RowChange> _changes = [];
    private readonly List<(string First, string Last)> _atomic = [];
    private List<string> _ledger = [];

    internal string Name => name;

    internal Feature Kind => name == DatabaseNames.Default ? Feature.DefaultDatabase : Feature.NamedDatabase;

    internal string[] Flags => ["--database", name];

    /// <summary>The token of the application's account, or null without authentication.</summary>
    internal string? Token { get; set; }

    /// <summary>The features of each operation that has taken effect.</summary>
    internal List<Feature[]> Succeeded { get; } = [];

    /// <summary>The database that was created as a copy of this one, if any.</summary>
    internal (string Name, DatabaseContents Contents)? Copy { get; set; }

    internal List<Checkpoint> Checkpoints { get; } = [];

    /// <summary>The accidental writes that haven't been undone yet.</summary>
    internal List<Mistake> Mistakes { get; } = [];

    /// <summary>Records whether an operation was acknowledged, rolled back, or (null) has an unknown outcome.</summary>
    internal void Expect(int operation, bool? isCommitted) => _outcomes[operation] = isCommitted;

    /// <summary>Records a transaction whose commit has an unknown outcome.</summary>
    internal void ExpectBothOrNeither(int first, int last)
    {
        Expect(first, isCommitted: null);
        Expect(last, isCommitted: null);
        _atomic.Add(($"{first}", $"{last}"));
    }

    /// <summary>Records that a restore has replaced the data, and checks the data.</summary>
    /// <param name="source">The state that was restored.</param>
    /// <param name="isNewLog">Whether the database was dropped and created again.</param>
    /// <param name="ignores">The parts of the contents that the source lacks.</param>
    internal async Task RecordRestoreAsync(Checkpoint source, bool isNewLog, Func<string, bool>? ignores = null)
    {
        _ledger = [.. source.Contents["ledger"]];
        Mistakes.RemoveAll(mistake => isNewLog || mistake.Number > source.Number);
        Mistakes.ForEach(static mistake => mistake.Refusal ??= DocumentedRefusal.UndoAcrossRestore);
        source.Contents.AssertEqual(await DatabaseContents.ReadAsync(cluster, name), "The restored database", ignores);
        if (isNewLog)
        {
            Checkpoints.Clear();
            _changes.Clear();
        }
    }

    /// <summary>Records the current state, and checks it against the clients' outcomes and the row changes.</summary>
    internal async Task<Checkpoint> CheckAsync()
    {
        int number = run.NextNumber();
        await cluster.RunAsync([
            "command",
            $"INSERT INTO ledger VALUES ({number}) -- {Checkpoint.TextOf(number)}",
            .. Flags,
        ]);
        Expect(number, isCommitted: true);

        // Background entries, such as an update of the statistics, can arrive during the read.
        GraftGroup group = (await cluster.FindAsync(name)).Group;
        Checkpoint checkpoint;
        do
        {
            LogIndex index = (await group.StatusAsync()).Applied;
            checkpoint = new(number, index, await DatabaseContents.ReadAsync(cluster, name));
        } while ((await group.StatusAsync()).Applied != checkpoint.Index);

        List<string> ledger = checkpoint.Contents["ledger"];
        _ledger.AddRange(
            _outcomes.Where(each => each.Value ?? ledger.Contains($"{each.Key}")).Select(static each => $"{each.Key}")
        );
        Assert.Equal(_ledger.Order(StringComparer.Ordinal), ledger);
        _ledger = [.. ledger];
        Assert.All(_atomic, each => Assert.Equal(ledger.Contains(each.First), ledger.Contains(each.Last)));
        _outcomes.Clear();
        if (run.Has(Feature.RowChanges))
        {
            await CheckRowChangesAsync(number);
        }

        run.Log($"{name}: checkpoint {number} at index {checkpoint.Index.Value}");
        Checkpoints.Add(checkpoint);
        return checkpoint;
    }

    private async Task CheckRowChangesAsync(int last)
    {
        var settings = new GraftConnectionStringBuilder
        {
            Host = cluster.Addresses,
            Database = name,
            Token = Token ?? "",
        };
        await using var source = new GraftDataSource(settings.ConnectionString);
        using CancellationTokenSource limit = HangLimit.Start();
        var options = new ChangeStreamOptions { IncludeRows = true, From = _changes.LastOrDefault()?.Position };
        bool hasLast = false;
        await foreach (RowChange change in source.ReadChangesAsync(options, limit.Token))
        {
            // Plain SQLite can't create the objects that need vector functions. They contain no rows of the stream.
            bool needsVectors = change.Sql?.Contains(" vec_", StringComparison.Ordinal) == true;
            _changes.Add(
                needsVectors
                    ? new RowChange
                    {
                        Kind = change.Kind,
                        Position = change.Position,
                        Sql = "SELECT 1",
                    }
                    : change
            );
            hasLast |= change is { Table: "ledger", After: [var id] } && id.Integer == last;
            if (hasLast && change.Kind == RowChangeKind.Commit)
            {
                break;
            }
        }

        using var mirror = new Mirror();
        _changes.ForEach(mirror.Apply);
        await mirror.AssertEqualAsync(sql => cluster.QueryAsync(name, sql), ignoredPrefix: "vec_");
        Succeeded.Add([Feature.RowChanges]);
    }

    /// <summary>The contents at a log index. The last write before it was the operation with this number.</summary>
    internal sealed record Checkpoint(int Number, LogIndex Index, DatabaseContents Contents)
    {
        internal static string TextOf(int number) => $"checkpoint {number}.";
    }

    /// <summary>A write to tables that have <paramref name="Number"/> in their names, and no other writers.</summary>
    internal sealed record Mistake(int Number, string Sql, DatabaseContents Before)
    {
        internal DocumentedRefusal? Refusal { get; set; }
    }
}
