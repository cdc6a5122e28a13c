using System.Runtime.ExceptionServices;
using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>
/// Multi-step clients, which make several queries before they write. Used only if the state machine under test defines
/// such a client.
/// </summary>
internal sealed class MultiStepCalls(
    NodeRunSettings settings,
    RunPhase phase,
    RunLog log,
    CommandHistory history,
    CallTracker calls,
    CheckedRequests requests,
    Action<SeededRandom> disturbWrite
)
{
    // The number of calls per thousand that start a multi-step client.
    internal const int DialogueShare = 400;

    // The timeout for all steps together. Generous, because each step has its own deadline.
    private static readonly TimeSpan DialogueTime = TimeSpan.FromMinutes(5);

    internal async Task ConverseAsync(
        SimulatedProcess process,
        SeededRandom random,
        Func<ReadOnlyMemory<byte>, ReadConsistency, TimeSpan, Task<QueryResult>> runQuery,
        Func<ReadOnlyMemory<byte>, TimeSpan, Task<WriteResult>> write,
        Func<WriteId, TimeSpan, Task<WriteResult>>? resolve
    )
    {
        Call whole = calls.Begin(process, "multi-step operation", DialogueTime);
        await settings.Subject!.Converse!(
            new MultiStepClient(
                random,
                (query, consistency) => QueryWithinAsync(process, DrawTimeout(random), consistency, query, runQuery),
                (command, name) => WriteWithinAsync(process, random, command, name, write, resolve),
                time =>
                    phase.AreCallersDone ? Task.CompletedTask : Task.Delay(time, process.Time, CancellationToken.None),
                log.Mark,
                () => history.Length
            )
        );
        calls.End(whole, "completed");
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
        Call call = calls.Begin(process, $"query in a multi-step operation, {consistency}", timeout);
        try
        {
            QueryResult result = await runQuery(query, consistency, timeout);
            (ReadOnlyMemory<byte> own, ReadOnlyMemory<byte> subjects) = Subject.Part(result.Answer);
            int length = history.Read(
                $"{process.Name} {call.Number} {consistency}",
                own,
                isLinearizable ? call.Floor : 0,
                isLinearizable
            );
            calls.End(call, "query succeeded");
            return (result with { Answer = subjects }, length);
        }
        catch (GraftException failed)
        {
            calls.End(call, $"query failed: {failed.GetType().Name}: {failed.Message}");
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
        if (!phase.IsCalm && random.Chance(150))
        {
            disturbWrite(random.Fork());
        }

        WriteResult result = default;
        ExceptionDispatchInfo? failure = null;
        TimeSpan timeout = DrawTimeout(random);
        await requests.WriteAsync(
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
}
