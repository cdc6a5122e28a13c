using System.Text;
using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>Runs single writes and reads of the default group, and checks their results against the history.</summary>
internal sealed class CheckedRequests(
    NodeWorldOptions options,
    NodeRunSettings settings,
    RunLog log,
    CommandHistory history,
    CallTracker calls
)
{
    private readonly List<IndeterminateWrite> _unsettled = [];
    private readonly SortedSet<string> _served = new(StringComparer.Ordinal);

    /// <summary>The writes whose outcome is unknown to their caller.</summary>
    internal IReadOnlyList<IndeterminateWrite> Unsettled => _unsettled;

    // Bounded reads need some tolerance: a node measures staleness with its own clock, which drifts from simulated
    // time.
    private double ClockSlack => 1 + (3e-6 * options.DriftMax);

    /// <summary>Whether a process has had a write acknowledged since <see cref="ForgetServed"/>.</summary>
    internal bool WasServed(SimulatedProcess process) => _served.Contains(process.Name);

    internal void ForgetServed() => _served.Clear();

    internal void ForgetUnsettled() => _unsettled.Clear();

    internal ReadOnlyMemory<byte> Fill(string command, SeededRandom random)
    {
        if (settings.Subject is { } subject)
        {
            return Subject.Name(command, subject.DrawCommand(random));
        }

        byte[] filled = new byte[
            Math.Min(options.CommandBytesMax, command.Length + 1 + random.Next(0, options.PayloadMax))
        ];
        filled.AsSpan().Fill((byte)' ');
        Encoding.UTF8.GetBytes(command, filled);
        return filled;
    }

    /// <summary>Starts a random write in a node's own process.</summary>
    internal void StartWrite(SimulatedProcess process, GraftNode running, TimeSpan timeout, SeededRandom random) =>
        process.Start(() =>
            WriteAsync(
                process,
                timeout,
                async command =>
                    await running
                        .Group()
                        .WriteAsync(
                            Fill(command, random),
                            new WriteOptions { Timeout = timeout },
                            CancellationToken.None
                        ),
                null,
                random
            )
        );

    internal async Task WriteAsync(
        SimulatedProcess process,
        TimeSpan timeout,
        Func<string, Task<WriteResult>> write,
        Func<WriteId, TimeSpan, Task<WriteResult>>? resolve,
        SeededRandom random
    )
    {
        Call call = calls.Begin(process, "write", timeout);
        string command = $"{process.Name}-{call.Number}";
        history.RecordSubmitted(command);
        try
        {
            WriteResult result = await write(command);
            Acknowledge(command, result.Index, result.Answer, call.Floor);
            _served.Add(process.Name);
            calls.End(call, "committed");
        }
        catch (RejectedException rejected)
        {
            history.Reject(command, rejected.Message);
            calls.End(call, $"rejected: {rejected.Reason} {rejected.Message}");
        }
        catch (UnknownOutcomeException unknown)
        {
            calls.End(call, $"outcome unknown: {unknown.Write} {unknown.Message}");
            var unsettled = new IndeterminateWrite(
                command,
                call.Floor,
                unknown.Write,
                process is NodeProcess ? null : process,
                resolve
            );
            _unsettled.Add(unsettled);
            if (random.Chance(500))
            {
                await SettleAsync(process, unsettled, TimeSpan.FromMilliseconds(random.Next(50, 5000)));
            }
        }
    }

    /// <summary>
    /// Resolves a write's outcome through the client that made the write or, for a write made on a node, through any
    /// node.
    /// </summary>
    internal async Task SettleAsync(SimulatedProcess process, IndeterminateWrite unsettled, TimeSpan callTimeout)
    {
        Func<WriteId, TimeSpan, Task<WriteResult>>? resolve = unsettled.Resolve;
        if (process is NodeProcess { Node.Running: { } running })
        {
            resolve = async (write, timeout) => await running.Group().ResolveAsync(write, timeout);
        }

        if (resolve is null)
        {
            return;
        }

        Call call = calls.Begin(process, $"resolve {unsettled.Write}", callTimeout);
        try
        {
            WriteResult result = await resolve(unsettled.Write, callTimeout);
            Acknowledge(
                unsettled.Command,
                result.Index,
                unsettled.Write.Session == 0 ? (ReadOnlyMemory<byte>?)null : result.Answer,
                unsettled.Floor
            );
            _unsettled.Remove(unsettled);
            log.Mark(NodeMark.UnknownWasDone);
            calls.End(call, "resolved: the write was applied");
        }
        catch (RejectedException rejected)
        {
            history.Reject(unsettled.Command, rejected.Message);
            _unsettled.Remove(unsettled);
            log.Mark(NodeMark.UnknownWasNotDone);
            calls.End(call, $"resolved: the write was not applied: {rejected.Message}");
        }
        catch (GraftException unknown) when (unknown is UnknownOutcomeException or SessionExpiredException)
        {
            unsettled.LastResponse = unknown.Message;
            if (unknown is SessionExpiredException)
            {
                log.Mark(NodeMark.SessionExpired);
            }

            calls.End(call, $"outcome still unknown: {unknown.Message}");
        }
    }

    internal void Acknowledge(string command, LogIndex index, ReadOnlyMemory<byte>? response, int floor)
    {
        (ReadOnlyMemory<byte> Own, ReadOnlyMemory<byte> Subjects)? parts = response is { } whole
            ? Subject.Part(whole)
            : null;
        history.Acknowledge(command, index, parts?.Own, floor);
        if (
            settings.Subject is { } subject
            && parts is { } responseParts
            && history.PositionOf(command) is { } position
        )
        {
            subject.CheckResponse(history, position, responseParts.Subjects);
        }
    }

    internal async Task ReadAsync(
        SimulatedProcess process,
        TimeSpan timeout,
        ReadConsistency consistency,
        SeededRandom random,
        Func<ReadOnlyMemory<byte>, Task<QueryResult>> read
    )
    {
        ReadOnlyMemory<byte> query = settings.Subject?.DrawQuery(random) ?? default;
        Call call = calls.Begin(process, consistency.ToString(), timeout);
        int floor = consistency.Kind switch
        {
            ReadConsistencyKind.Linearizable or ReadConsistencyKind.Lease => call.Floor,
            ReadConsistencyKind.Bounded => history.FloorAt(call.Begun - (long)(consistency.Age.Ticks * ClockSlack)),
            ReadConsistencyKind.AtLeast => history.LengthAt(consistency.Index),
            _ => 0,
        };
        try
        {
            QueryResult result = await read(query);
            (ReadOnlyMemory<byte> own, ReadOnlyMemory<byte> subjects) = Subject.Part(result.Answer);
            int length = history.Read(
                $"{process.Name} {call.Number} {consistency}",
                own,
                floor,
                consistency.Kind is ReadConsistencyKind.Linearizable or ReadConsistencyKind.Lease
            );
            int reported = history.LengthAt(result.Applied);
            history.Require(
                length == reported,
                $"a read reports the index of the state that it read: {process.Name} {call.Number} saw {length} "
                    + $"commands, but its index {result.Applied} includes {reported}"
            );
            settings.Subject?.RecordQuery(length, query, subjects);
            calls.End(call, "read succeeded");
        }
        catch (ReadFailedException failed)
        {
            calls.End(call, $"read failed: {failed.Message}");
        }
        catch (RejectedException rejected)
        {
            calls.End(call, $"read rejected: {rejected.Message}");
        }
        catch (QueryFailedException failed)
            when (log.HasInjected(NodeFault.DiskError) || log.HasInjected(NodeFault.Rot))
        {
            // The serving node's disk is failing or corrupt. Another node may still succeed.
            calls.End(call, $"read failed: {failed.Message}");
        }
    }
}
