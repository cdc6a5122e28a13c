using System.Runtime.ExceptionServices;
using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>
/// <content>
/// Multi-step clients, which make several queries before they write. Used only if the state machine under test defines
/// such a client.
/// </content>
/// </summary>
public sealed partial class NodeWorld
{
    // The number of calls per thousand that start a multi-step client.
    private const int DialogueShare = 400;

    // The timeout for all steps together. Generous, because each step has its own deadline.
    private static readonly TimeSpan DialogueTime = TimeSpan.FromMinutes(5);

    private async Task ConverseAsync(
        SimulatedProcess process,
        SeededRandom random,
        Func<ReadOnlyMemory<byte>, ReadConsistency, TimeSpan, Task<QueryResult>> runQuery,
        Func<ReadOnlyMemory<byte>, TimeSpan, Task<WriteResult>> write,
        Func<WriteId, TimeSpan, Task<WriteResult>>? resolve
    )
    {
        Call whole = Begin(process, "multi-step operation", DialogueTime);
        await _settings.Subject!.Converse!(
            new MultiStepClient(
                random,
                (query, consistency) => QueryWithinAsync(process, DrawTimeout(random), consistency, query, runQuery),
                (command, name) => WriteWithinAsync(process, random, command, name, write, resolve),
                time => _callers.AreDone ? Task.CompletedTask : Task.Delay(time, process.Time, CancellationToken.None),
                Mark
            )
        );
        End(whole, "completed");
    }

    private static TimeSpan DrawTimeout(SeededRandom random) =>
        random.Next(TimeSpan.FromMilliseconds(20), TimeSpan.FromSeconds(random.Chance(300) ? 1 : 8));

    private async Task<(QueryResult Result, int Length)> QueryWithinAsync(
        SimulatedProcess process,
        TimeSpan timeout,
        ReadConsistency consistency,
        ReadOnlyMemory<byte> query,
        Func<ReadOnlyMemory<byte>, ReadConsistency, TimeSpan, Task<QueryResult>> runQuery
    )
    {
        bool isLinearizable = consistency.Kind == ReadConsistencyKind.Linearizable;
        Call call = Begin(process, $"query in a multi-step operation, {consistency}", timeout);
        try
        {
            QueryResult result = await runQuery(query, consistency, timeout);
            (ReadOnlyMemory<byte> own, ReadOnlyMemory<byte> subjects) = Subject.Part(result.Answer);
            int length = _history.Read(
                $"{process.Name} {call.Number} {consistency}",
                own,
                isLinearizable ? call.Floor : 0,
                isLinearizable
            );
            End(call, "query succeeded");
            return (result with { Answer = subjects }, length);
        }
        catch (GraftException failed)
        {
            End(call, $"query failed: {failed.GetType().Name}: {failed.Message}");
            throw;
        }
    }

    private async Task<WriteResult> WriteWithinAsync(
        SimulatedProcess process,
        SeededRandom random,
        ReadOnlyMemory<byte> command,
        Action<string> recordName,
        Func<ReadOnlyMemory<byte>, TimeSpan, Task<WriteResult>> write,
        Func<WriteId, TimeSpan, Task<WriteResult>>? resolve
    )
    {
        if (!_isCalm && random.Chance(150))
        {
            SeededRandom faults = random.Fork();
            _loop.Root.Start(() => DisturbWriteAsync(faults));
        }

        WriteResult result = default;
        ExceptionDispatchInfo? failure = null;
        TimeSpan timeout = DrawTimeout(random);
        await WriteAsync(
            process,
            timeout,
            async name =>
            {
                recordName(name);
                try
                {
                    return result = await write(Subject.Name(name, command), timeout);
                }
                catch (GraftException failed)
                {
                    failure = ExceptionDispatchInfo.Capture(failed);
                    throw;
                }
            },
            resolve,
            random
        );
        failure?.Throw();
        return result with { Answer = Subject.Part(result.Answer).Answer };
    }

    // Disrupts the leader during a write. Random faults rarely hit the window between a write and the response.
    private async Task DisturbWriteAsync(SeededRandom random)
    {
        await DelayAsync(random.Next(TimeSpan.Zero, (_options.Network.LatencyMax * 4) + TimeSpan.FromMilliseconds(2)));
        if (_isCalm || Leading is not { Running: { } running } leader)
        {
            return;
        }

        _faults = random;
        switch (random.Next(0, 3))
        {
            case 0:
                leader.Process!.Start(() => TransferAsync(leader, running));
                break;
            case 1:
                Isolate(leader, Around(random, TimeSpan.FromSeconds(1)));
                break;
            default:
                End(leader, isPowerLost: random.Chance(500), Around(random, TimeSpan.FromMilliseconds(500)));
                break;
        }

        Count("WriteDisturbed");
    }
}
