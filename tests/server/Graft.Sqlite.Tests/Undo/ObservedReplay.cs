using System.Security.Cryptography;
using System.Text;
using Graft.Consensus;
using Graft.Storage;

namespace Graft.Sqlite.Tests;

/// <summary>A node that executes writes, and a replay of its log that reports to the evidence of undos.</summary>
internal sealed class ObservedReplay : IWriterObserver, IAsyncDisposable
{
    private readonly IEnumerable<WriteHistory> _histories;

    private ObservedReplay(IEnumerable<WriteHistory> histories) => _histories = histories;

    internal TestDatabase Node { get; private set; } = null!;

    internal TestDatabase Replay { get; private set; } = null!;

    /// <summary>Opens both without a database. The switch or <see cref="AgreeAsync"/> creates it.</summary>
    /// <param name="histories">The evidence, to which the caller may add later.</param>
    /// <param name="enforcesKeys">Whether foreign keys are enforced.</param>
    /// <param name="nodeFreeBytes">Measures the node's disk; null if it is not monitored.</param>
    /// <param name="replayFreeBytes">Measures the replay's disk; null if it is not monitored.</param>
    internal static async Task<ObservedReplay> OpenAsync(
        IEnumerable<WriteHistory> histories,
        bool enforcesKeys = true,
        Func<long>? nodeFreeBytes = null,
        Func<long>? replayFreeBytes = null
    )
    {
        var opened = new ObservedReplay(histories);
        (opened.Node, opened.Replay) = (await OpenAsync(null, nodeFreeBytes), await OpenAsync(opened, replayFreeBytes));
        return opened;

        Task<TestDatabase> OpenAsync(IWriterObserver? observer, Func<long>? freeBytes) =>
            TestDatabase.OpenAsync(
                options =>
                    options with
                    {
                        Disk = new MemoryDisk(),
                        ForeignKeys = enforcesKeys,
                        Observer = observer,
                        FreeBytes = freeBytes,
                    },
                agrees: false
            );
    }

    /// <summary>Starts both under statement replication.</summary>
    internal async Task<ObservedReplay> AgreeAsync()
    {
        await Node.AgreeAsync(Node.Machine.Proposal);
        await Replay.AgreeAsync(Replay.Machine.Proposal);
        return this;
    }

    public async ValueTask DisposeAsync()
    {
        await Node.DisposeAsync();
        await Replay.DisposeAsync();
    }

    public bool Observes(LogIndex index) => _histories.Any(each => each.Observes(index));

    public void Missed(LogIndex index, string reason) => ForEach(each => each.Missed(index, reason));

    public bool BeginEntry(LogIndex index, IReadOnlyList<SchemaObject> schema) =>
        _histories.Aggregate(false, (clears, each) => clears | each.BeginEntry(index, schema));

    public void Compiled(AuthorizerAction action, ReadOnlySpan<byte> table, ReadOnlySpan<byte> column)
    {
        foreach (WriteHistory each in _histories)
        {
            each.Compiled(action, table, column);
        }
    }

    public void RowChanged(AuthorizerAction action, ReadOnlySpan<byte> table, long rowId)
    {
        foreach (WriteHistory each in _histories)
        {
            each.RowChanged(action, table, rowId);
        }
    }

    public void SchemaChanged(IReadOnlyList<SchemaObject> schema) => ForEach(each => each.SchemaChanged(schema));

    public void Loaded() => ForEach(static each => each.Loaded());

    public void Vacuumed() => ForEach(static each => each.Vacuumed());

    internal Task SwitchAsync(ulong index) => ExecuteAsync(Node.Machine.SwitchCommand(onlyIfNew: false), index);

    /// <summary>Runs SQL in one transaction. The script of an undo is uploaded, as the command does.</summary>
    /// <returns>The error, or null.</returns>
    internal async Task<string?> WriteAsync(byte[] sql, ulong index)
    {
        byte[] command = SqlWire.Encode(new SqlRequest([new(Encoding.UTF8.GetString(sql))]) { AllOrNothing = true });
        if (sql.AsSpan().StartsWith("PRAGMA defer_foreign_keys"u8))
        {
            byte[] hash = SHA256.HashData(sql);
            await ExecuteAsync(Upload.EncodeBegin(new(hash, sql.Length, 3600)), index);
            await ExecuteAsync(Upload.EncodePiece(hash, 0, sql), index);
            command = Upload.EncodeRun(hash, SqlRequest.StepBudgetMax);
        }

        return SqlAnswerCodec.FindFailure(await ExecuteAsync(command, index))?.Message;
    }

    /// <summary>Executes a command on the node, and applies its entry to both databases.</summary>
    /// <param name="command">The command.</param>
    /// <param name="index">The entry's index.</param>
    /// <param name="logged">The command that the replay finds in the entry, if it is to differ.</param>
    internal async Task<ReadOnlyMemory<byte>> ExecuteAsync(byte[] command, ulong index, byte[]? logged = null)
    {
        Node.RewindTo(index - 1);
        Replay.RewindTo(index - 1);
        ReadOnlyMemory<byte> result;
        if (Node.ReplicatesEffects || SqlExecutors.IsSwitch(command))
        {
            TestLeader.Executed executed = await Node.Leader.ExecuteAsync(command, Node.NextEntry());
            Replay.NextEntry();
            await Node.Leader.ApplyAsync(executed);
            await Replay.Leader.ApplyAsync(logged is null ? executed : executed with { Command = logged });
            result = executed.Execution.Result;
        }
        else
        {
            result = (await Node.ApplyCommandsAsync(command))[0];
            await Replay.ApplyCommandsAsync(command);
        }

        await Node.CommitAsync();
        await Replay.CommitAsync();
        return result;
    }

    private void ForEach(Action<WriteHistory> report) => _histories.ToList().ForEach(report);
}
