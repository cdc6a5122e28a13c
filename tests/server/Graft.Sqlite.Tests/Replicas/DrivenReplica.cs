using Graft.Consensus;
using Graft.Simulation.Disks;

namespace Graft.Sqlite.Tests;

/// <summary>A state machine on a simulated disk, driven as a node drives it in either replication mode.</summary>
internal sealed class DrivenReplica(SqliteOptions options) : IAsyncDisposable
{
    // Not a multiple of the page size, and small enough that most replacements have parts.
    private const int PartBytesMax = 3000;

    internal SqliteStateMachine Machine { get; } = new(options);

    internal IExecutingStateMachine Node => Machine;

    internal SimulatedDisk Disk => (SimulatedDisk)options.Disk!;

    internal IReadOnlyList<StateRow> OpenedWith { get; private set; } = [];

    internal List<string> Alarms { get; } = [];

    internal ulong Index { get; private set; }

    internal static async Task<DrivenReplica> OpenAsync(
        SimulatedDisk? disk = null,
        Func<SqliteOptions, SqliteOptions>? change = null
    )
    {
        var options = new SqliteOptions
        {
            Directory = "/",
            Disk = disk ?? new SimulatedDisk(new SeededRandom(1)),
            Inline = true,
            Time = new Graft.Tests.Support.VirtualTime(),
            DigestBytesPerSecond = long.MaxValue,
        };
        var replica = new DrivenReplica(change?.Invoke(options) ?? options);
        replica.Node.Attach(replica.Alarms.Add, static _ => { });
        replica.OpenedWith = await replica.Machine.OpenAsync(
            new MachineContext(new ClusterId(7), new NodeId(1), new GroupId(1))
        );
        replica.Index = replica.Machine.Durable.Value;
        return replica;
    }

    /// <summary>Creates a database with a table <c>t</c> of three rows, in either mode.</summary>
    internal static async Task<DrivenReplica> CreateAsync(
        ReplicationMode mode,
        Func<SqliteOptions, SqliteOptions>? change = null
    )
    {
        DrivenReplica replica = await OpenAsync(change: change);
        await (mode == ReplicationMode.Effects ? replica.SwitchAsync() : replica.WriteAsync(replica.Machine.Proposal));
        await replica.WriteAsync("CREATE TABLE t(id INTEGER PRIMARY KEY, a); INSERT INTO t(a) VALUES (1), (2), (3)");
        return replica;
    }

    internal static StateRow Row(byte key, byte? value) =>
        new(new[] { key }, value is { } set ? new[] { set } : default(ReadOnlyMemory<byte>?));

    public ValueTask DisposeAsync() => Machine.DisposeAsync();

    /// <summary>Opens another state machine on what a power loss would leave of the disk.</summary>
    internal Task<DrivenReplica> AfterPowerLossAsync(Func<SqliteOptions, SqliteOptions>? change = null)
    {
        SimulatedDisk left = Disk.Fork();
        left.Crash(CrashMode.LoseAll);
        return OpenAsync(left, change);
    }

    internal async Task SwitchAsync(params StateRow[] rows)
    {
        await ApplyAsync(await ExecuteAsync(Machine.SwitchCommand(onlyIfNew: false)));
        await CommitAsync(rows);
    }

    internal Task WriteAsync(string sql) => WriteAsync(SqlWire.Encode(TestDatabase.Request(sql)));

    /// <summary>Applies and commits a command that must succeed.</summary>
    internal async Task WriteAsync(ReadOnlyMemory<byte> command)
    {
        ReadOnlyMemory<byte> result;
        if (Machine.Replication == ReplicationMode.Effects)
        {
            Logged logged = await ExecuteAsync(command);
            await ApplyAsync(logged);
            result = logged.Final.Result;
        }
        else
        {
            var batch = new CommandBatch();
            batch.Add(command, At(++Index));
            await Machine.ApplyAsync(batch);
            result = batch.AnswerAt(0);
        }

        Assert.Null(SqlWire.DecodeAnswer(result).FirstFailure);
        await CommitAsync();
    }

    internal Task<Logged> ExecuteAsync(string sql) => ExecuteAsync(SqlWire.Encode(TestDatabase.Request(sql)));

    /// <summary>Executes a command on the committed state, without applying the effects.</summary>
    internal async Task<Logged> ExecuteAsync(ReadOnlyMemory<byte> command)
    {
        await using ICommandExecutor executor = await Node.OpenExecutorAsync(Machine.LastExecution, PartBytesMax);
        var id = new ExecutionId(1, Index + 1);
        AppliedAt at = At(Index + 1);
        List<byte[]> parts = [];
        Execution execution = default;
        await executor.RunAsync(() =>
        {
            execution = executor.Execute(id, command, at);
            byte[] part = new byte[PartBytesMax];
            while (execution.Parts?.Read(part) is > 0 and var length)
            {
                parts.Add(part[..length]);
            }
        });
        return new Logged(parts, new AppliedEffects(id, at, execution.Effects, execution.Result, command));
    }

    internal async Task StageAsync(Logged logged)
    {
        for (int number = 0; number < logged.Parts.Count; number++)
        {
            await Node.StagePartAsync(number, logged.Parts[number]);
        }
    }

    internal async Task<bool> ApplyAsync(Logged logged)
    {
        await StageAsync(logged);
        Index = logged.Final.At.Index.Value;
        return await Node.ApplyEffectsAsync(logged.Final);
    }

    internal ValueTask CommitAsync(params StateRow[] rows) =>
        Machine.CommitAsync(new StateCommit(new EntryId(new Term(1), new LogIndex(Index)), rows, ReplacesRows: false));

    internal async Task<string> RowsAsync(string sql) =>
        TestDatabase.Text(
            SqlWire.DecodeAnswer(
                await Machine.QueryAsync(SqlWire.Encode(new SqlQuery([new SqlStatement(sql)])), CancellationToken.None)
            )
        );

    internal async Task<UInt128> DigestAsync()
    {
        using IStateDigest? digest = await Machine.BeginDigestAsync();
        return await digest!.ComputeAsync(CancellationToken.None);
    }

    internal async Task<byte[]> ImageAsync()
    {
        using IStateImage image = await Machine.CaptureAsync();
        using var bytes = new MemoryStream();
        await image.WriteAsync(bytes, CancellationToken.None);
        return bytes.ToArray();
    }

    internal async Task RestoreAsync(byte[] image, ulong index, params StateRow[] rows)
    {
        await Machine.RestoreAsync(new MemoryStream(image));
        Index = index;
        await Machine.CommitAsync(
            new StateCommit(new EntryId(new Term(1), new LogIndex(index)), rows, ReplacesRows: true)
        );
    }

    private static AppliedAt At(ulong index) =>
        new(new LogIndex(index), TestDatabase.TimeOf(index), TestDatabase.SeedOf(index));

    /// <summary>What the log carries for one execution.</summary>
    internal sealed record Logged(List<byte[]> Parts, AppliedEffects Final);
}
