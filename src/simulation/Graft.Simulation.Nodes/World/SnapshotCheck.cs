using System.Text;
using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>
/// Applies one seed's commands to a state machine, and to copies that were restored from its snapshots along the way.
/// </summary>
/// <remarks>
/// A copy receives all later commands, because a difference such as the layout of a hash table can take several
/// commands to affect a result.
/// </remarks>
internal sealed class SnapshotCheck(Func<IStateMachine> create, ulong seed) : IAsyncDisposable
{
    private const int Commands = 200;
    private const int SnapshotsPerMille = 100;
    private const int ShownBytesMax = 200;

    private readonly SeededRandom _random = new(seed);

    // The first has applied every command.
    private readonly List<(IStateMachine Machine, LogIndex RestoredAt)> _replicas = [];

    public async ValueTask DisposeAsync()
    {
        foreach ((IStateMachine machine, LogIndex _) in _replicas)
        {
            await new MachineEnd(machine).DisposeAsync();
        }
    }

    /// <exception cref="CheckFailedException">A copy has returned another result.</exception>
    internal async Task RunAsync(
        Func<SeededRandom, ReadOnlyMemory<byte>> nextCommand,
        Func<SeededRandom, ReadOnlyMemory<byte>> nextQuery
    )
    {
        IStateMachine original = await OpenAsync(LogIndex.Zero);
        var at = new AppliedAt(LogIndex.Zero, new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero), 0)
        {
            Version = MachineVersion.Of(original),
        };
        for (int i = 0; i < Commands; i++)
        {
            TimeSpan pause = _random.Next(TimeSpan.Zero, TimeSpan.FromSeconds(10));
            at = at with { Index = at.Index.Next, Time = at.Time + pause, Seed = _random.NextUInt64() };
            ReadOnlyMemory<byte> command = nextCommand(_random);
            await CompareAsync($"command {at.Index} ({Show(command)})", machine => ApplyAsync(machine, command, at));
            if (i == 0 || _random.Chance(SnapshotsPerMille))
            {
                await CopyAsync(original, at.Index);
            }

            ReadOnlyMemory<byte> query = nextQuery(_random);
            await CompareAsync($"a read after command {at.Index}", machine =>
                machine.QueryAsync(query, CancellationToken.None)
            );
        }
    }

    private static async ValueTask<ReadOnlyMemory<byte>> ApplyAsync(
        IStateMachine machine,
        ReadOnlyMemory<byte> command,
        AppliedAt at
    )
    {
        var batch = new CommandBatch();
        batch.Add(command, at);
        await machine.ApplyAsync(batch);
        await CommitAsync(machine, at.Index, replacesRows: false);
        return batch.AnswerAt(0);
    }

    private static async Task CommitAsync(IStateMachine machine, LogIndex index, bool replacesRows)
    {
        if (machine is IDiskStateMachine disk)
        {
            await disk.CommitAsync(new StateCommit(new EntryId(new Term(1), index), [], replacesRows));
        }
    }

    private static string Show(ReadOnlyMemory<byte> bytes) =>
        Encoding.UTF8.GetString(bytes.Span[..Math.Min(ShownBytesMax, bytes.Length)])
        + (bytes.Length > ShownBytesMax ? "..." : "");

    private async Task<IStateMachine> OpenAsync(LogIndex restoredAt)
    {
        IStateMachine machine = create();
        _replicas.Add((machine, restoredAt));
        if (machine is IDiskStateMachine disk)
        {
            var node = new NodeId((ulong)_replicas.Count);
            await disk.OpenAsync(new MachineContext(new ClusterId(1), node, GraftNode.DefaultGroup));
        }

        return machine;
    }

    private async Task CopyAsync(IStateMachine original, LogIndex index)
    {
        if (original is IDiskStateMachine disk)
        {
            await disk.CheckpointAsync();
        }

        using var snapshot = new MemoryStream();
        using (IStateImage image = await original.CaptureAsync())
        {
            await image.WriteAsync(snapshot, CancellationToken.None);
        }

        using var saved = new MemoryStream(snapshot.ToArray(), writable: false);
        IStateMachine copy = await OpenAsync(index);
        await copy.RestoreAsync(saved);
        await CommitAsync(copy, index, replacesRows: true);
    }

    private async Task CompareAsync(string request, Func<IStateMachine, ValueTask<ReadOnlyMemory<byte>>> run)
    {
        byte[] expected = (await run(_replicas[0].Machine)).ToArray();
        foreach ((IStateMachine copy, LogIndex restoredAt) in _replicas.Skip(1))
        {
            ReadOnlyMemory<byte> actual = await run(copy);
            if (!actual.Span.SequenceEqual(expected))
            {
                throw new CheckFailedException(
                    $"Seed {seed}: {request} returned {Show(expected)} on the state machine that replayed the log, "
                        + $"but {Show(actual)} on one that was restored from a snapshot after command {restoredAt}. "
                        + "The snapshot must contain the entire state, and results must depend on nothing else. "
                        + "Don't rely on the order of a HashSet or Dictionary; use a sorted collection."
                );
            }
        }
    }
}
