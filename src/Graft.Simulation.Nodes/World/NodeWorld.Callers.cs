using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Graft.Client;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Simulation.Nodes;

/// <summary><content>Clients and applications that embed a node: their requests and results.</content></summary>
public sealed partial class NodeWorld
{
    private static readonly TimeSpan CallSlack = TimeSpan.FromMilliseconds(500);

    // Bounded reads need some tolerance: a node measures staleness with its own clock, which drifts from simulated
    // time.
    private double ClockSlack => 1 + (3e-6 * _options.DriftMax);

    private readonly Callers _callers = new();

    private static string ClientName(int number) => string.Create(CultureInfo.InvariantCulture, $"c{number + 1}");

    private void StartCallers()
    {
        _callers.Seeds = [.. _nodes.Select(static node => node.Address)];
        for (int i = 0; i < _options.Clients; i++)
        {
            (GraftClient client, SimulatedProcess process) = AddClient(_callers.Seeds);
            process.Start(() => CallAsync(client, process, _acts.Fork()));
        }

        _loop.Root.Start(EmbedAsync);
        _loop.Root.Start(ReadFromNewLeadersAsync);
        if (_options.HasGroups)
        {
            AddGroup(Second);
            _loop.Root.Start(UseGroupsAsync);
        }
    }

    /// <summary>Restarts calls from these clients in a run's last phase.</summary>
    private void CallAgain(IEnumerable<(GraftClient Client, SimulatedProcess Process)> clients)
    {
        _callers.AreDone = false;
        foreach ((GraftClient client, SimulatedProcess process) in clients)
        {
            process.Start(() => CallAsync(client, process, _losses.Fork()));
        }
    }

    private (GraftClient Client, SimulatedProcess Process) AddClient(ImmutableArray<NodeAddress> seeds)
    {
        var process = new SimulatedProcess(
            _loop,
            ClientName(_callers.Clients.Count),
            (long)_seeds.NextBelow(1UL << 50),
            DrawDrift()
        );
        var options = new ClientOptions { Seeds = seeds, SessionLifetime = _options.SessionLifetime };
        var seams = new ClientSeams
        {
            Network = _network.At(process.Name),
            Time = process.Time,
            Seed = _seeds.NextUInt64(),
        };
        _callers.Clients.Add((new GraftClient(options, seams), process));
        return _callers.Clients[^1];
    }

    private async Task CallAsync(GraftClient client, SimulatedProcess process, SeededRandom random)
    {
        while (!_callers.AreDone)
        {
            // Occasionally stay idle for longer than the session lifetime.
            bool isQuiet = _options.SessionLifetime < TimeSpan.FromMinutes(1) && random.Chance(5);
            await Task.Delay(
                isQuiet ? random.Next(TimeSpan.Zero, _options.SessionLifetime * 2) : Around(random, _options.CallPause),
                process.Time,
                CancellationToken.None
            );
            if (_callers.AreDone || _callers.CountOpen(process) >= _options.OutstandingMax)
            {
                continue;
            }

            if (_settings.Subject?.Converse is not null && random.Chance(DialogueShare))
            {
                SeededRandom clientRandom = random.Fork();
                process.Start(() =>
                    ConverseAsync(
                        process,
                        clientRandom,
                        async (query, consistency, callTimeout) =>
                            await client.QueryAsync(query, consistency, callTimeout, CancellationToken.None),
                        async (command, callTimeout) =>
                            await client.WriteAsync(command, callTimeout, CancellationToken.None),
                        async (write, callTimeout) =>
                            await client.ResolveAsync(write, callTimeout, CancellationToken.None)
                    )
                );
                continue;
            }

            TimeSpan timeout = random.Next(
                TimeSpan.FromMilliseconds(5),
                random.Chance(500) ? TimeSpan.FromMilliseconds(400) : TimeSpan.FromSeconds(8)
            );
            int drawn = random.Next(0, 99);
            if (drawn < 60)
            {
                process.Start(() =>
                    WriteAsync(
                        process,
                        timeout,
                        async command =>
                            await client.WriteAsync(Fill(command, random), timeout, CancellationToken.None),
                        async (write, callTimeout) =>
                            await client.ResolveAsync(write, callTimeout, CancellationToken.None),
                        random
                    )
                );
            }
            else
            {
                ReadConsistency consistency = DrawConsistency(random);
                process.Start(() =>
                    ReadAsync(process, timeout, consistency, random, async query =>
                        await client.QueryAsync(query, consistency, timeout, CancellationToken.None)
                    )
                );
            }
        }
    }

    // Simulates applications that call their embedded node directly.
    private async Task EmbedAsync()
    {
        SeededRandom random = _acts.Fork();
        while (!_callers.AreDone)
        {
            await DelayAsync(Around(random, _options.CallPause));
            SimulatedNode node = _nodes[random.Next(0, _nodes.Count - 1)];
            if (
                _callers.AreDone
                || node.Running is not { } running
                || _callers.CountOpen(node.Process!) >= _options.OutstandingMax
            )
            {
                continue;
            }

            SimulatedProcess process = node.Process!;
            TimeSpan timeout = random.Next(
                TimeSpan.FromMilliseconds(5),
                random.Chance(500) ? TimeSpan.FromMilliseconds(400) : TimeSpan.FromSeconds(8)
            );
            SeededRandom callRandom = random.Fork();
            if (_settings.Subject?.Converse is not null && random.Chance(DialogueShare))
            {
                process.Start(() =>
                    ConverseAsync(
                        process,
                        callRandom,
                        async (query, consistency, callTimeout) =>
                            await running.Group().QueryAsync(query, consistency, callTimeout, CancellationToken.None),
                        async (command, callTimeout) =>
                            await running
                                .Group()
                                .WriteAsync(
                                    command,
                                    new WriteOptions { Timeout = callTimeout },
                                    CancellationToken.None
                                ),
                        resolve: null
                    )
                );
                continue;
            }

            if (random.Chance(500))
            {
                process.Start(() =>
                    WriteAsync(
                        process,
                        timeout,
                        async command =>
                            await running
                                .Group()
                                .WriteAsync(
                                    Fill(command, callRandom),
                                    new WriteOptions { Timeout = timeout },
                                    CancellationToken.None
                                ),
                        null,
                        callRandom
                    )
                );
            }
            else
            {
                ReadConsistency consistency = DrawConsistency(random);
                process.Start(async () =>
                {
                    // Repeat bounded reads back to back, like a client that polls a value.
                    for (
                        int i = 0;
                        i < (consistency.Kind == ReadConsistencyKind.Bounded ? 4 : 1) && !_callers.AreDone;
                        i++
                    )
                    {
                        await ReadAsync(process, timeout, consistency, callRandom, async query =>
                            await running.Group().QueryAsync(query, consistency, timeout, CancellationToken.None)
                        );
                    }
                });
            }
        }
    }

    // Stale reads are most likely just after a leader is elected, and random calls rarely hit that window.
    private async Task ReadFromNewLeadersAsync()
    {
        SeededRandom random = _acts.Fork();
        SimulatedProcess? last = null;
        while (!_callers.AreDone)
        {
            await DelayAsync(random.Next(TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(6)));
            if (
                _nodes.Find(node => node.Process != last && node.Running is { } running && running.Group().IsElected) is
                { Node: { } leader, Process: { } process }
            )
            {
                last = process;
                var timeout = TimeSpan.FromSeconds(2);
                foreach (
                    ReadConsistency consistency in (ReadConsistency[])
                        [ReadConsistency.Lease, ReadConsistency.Linearizable]
                )
                {
                    process.Start(() =>
                        ReadAsync(process, timeout, consistency, random, async query =>
                            await leader.Group().QueryAsync(query, consistency, timeout, CancellationToken.None)
                        )
                    );
                }
            }
        }
    }

    private ReadOnlyMemory<byte> Fill(string command, SeededRandom random)
    {
        if (_settings.Subject is { } subject)
        {
            return Subject.Name(command, subject.DrawCommand(random));
        }

        byte[] filled = new byte[
            Math.Min(_options.CommandBytesMax, command.Length + 1 + random.Next(0, _options.PayloadMax))
        ];
        filled.AsSpan().Fill((byte)' ');
        Encoding.UTF8.GetBytes(command, filled);
        return filled;
    }

    private ReadConsistency DrawConsistency(SeededRandom random) =>
        random.Next(0, 9) switch
        {
            < 4 => ReadConsistency.Linearizable,
            < 6 => ReadConsistency.Lease,
            // Mostly short bounds, because a node that mistakes stale state for fresh is only wrong by the delay of one
            // response.
            6 or 7 => ReadConsistency.Bounded(
                random.Next(TimeSpan.Zero, TimeSpan.FromSeconds(2)) / (1 << random.Next(0, 8))
            ),
            8 => ReadConsistency.AtLeast(_history.LastKnown),
            _ => ReadConsistency.Local,
        };

    private async Task WriteAsync(
        SimulatedProcess process,
        TimeSpan timeout,
        Func<string, Task<WriteResult>> write,
        Func<WriteId, TimeSpan, Task<WriteResult>>? resolve,
        SeededRandom random
    )
    {
        Call call = Begin(process, "write", timeout);
        string command = $"{process.Name}-{call.Number}";
        _history.RecordSubmitted(command);
        try
        {
            WriteResult result = await write(command);
            Acknowledge(command, result.Index, result.Answer, call.Floor);
            _callers.Served.Add(process.Name);
            End(call, "committed");
        }
        catch (RejectedException rejected)
        {
            _history.Reject(command, rejected.Message);
            End(call, $"rejected: {rejected.Reason} {rejected.Message}");
        }
        catch (UnknownOutcomeException unknown)
        {
            End(call, $"outcome unknown: {unknown.Write} {unknown.Message}");
            var unsettled = new IndeterminateWrite(
                command,
                call.Floor,
                unknown.Write,
                process is NodeProcess ? null : process,
                resolve
            );
            _callers.Unsettled.Add(unsettled);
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
    private async Task SettleAsync(SimulatedProcess process, IndeterminateWrite unsettled, TimeSpan callTimeout)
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

        Call call = Begin(process, $"resolve {unsettled.Write}", callTimeout);
        try
        {
            WriteResult result = await resolve(unsettled.Write, callTimeout);
            Acknowledge(
                unsettled.Command,
                result.Index,
                unsettled.Write.Session == 0 ? (ReadOnlyMemory<byte>?)null : result.Answer,
                unsettled.Floor
            );
            _callers.Unsettled.Remove(unsettled);
            Mark(NodeMark.UnknownWasDone);
            End(call, "resolved: the write was applied");
        }
        catch (RejectedException rejected)
        {
            _history.Reject(unsettled.Command, rejected.Message);
            _callers.Unsettled.Remove(unsettled);
            Mark(NodeMark.UnknownWasNotDone);
            End(call, $"resolved: the write was not applied: {rejected.Message}");
        }
        catch (GraftException unknown) when (unknown is UnknownOutcomeException or SessionExpiredException)
        {
            unsettled.LastResponse = unknown.Message;
            if (unknown is SessionExpiredException)
            {
                Mark(NodeMark.SessionExpired);
            }

            End(call, $"outcome still unknown: {unknown.Message}");
        }
    }

    private void Acknowledge(string command, LogIndex index, ReadOnlyMemory<byte>? response, int floor)
    {
        (ReadOnlyMemory<byte> Own, ReadOnlyMemory<byte> Subjects)? parts = response is { } whole
            ? Subject.Part(whole)
            : null;
        _history.Acknowledge(command, index, parts?.Own, floor);
        if (
            _settings.Subject is { } subject
            && parts is { } responseParts
            && _history.PositionOf(command) is { } position
        )
        {
            subject.CheckResponse(_history, position, responseParts.Subjects);
        }
    }

    private async Task ReadAsync(
        SimulatedProcess process,
        TimeSpan timeout,
        ReadConsistency consistency,
        SeededRandom random,
        Func<ReadOnlyMemory<byte>, Task<QueryResult>> read
    )
    {
        ReadOnlyMemory<byte> query = _settings.Subject?.DrawQuery(random) ?? default;
        Call call = Begin(process, consistency.ToString(), timeout);
        int floor = consistency.Kind switch
        {
            ReadConsistencyKind.Linearizable or ReadConsistencyKind.Lease => call.Floor,
            ReadConsistencyKind.Bounded => _history.FloorAt(call.Begun - (long)(consistency.Age.Ticks * ClockSlack)),
            ReadConsistencyKind.AtLeast => _history.LengthAt(consistency.Index),
            _ => 0,
        };
        try
        {
            QueryResult result = await read(query);
            (ReadOnlyMemory<byte> own, ReadOnlyMemory<byte> subjects) = Subject.Part(result.Answer);
            int length = _history.Read(
                $"{process.Name} {call.Number} {consistency}",
                own,
                floor,
                consistency.Kind is ReadConsistencyKind.Linearizable or ReadConsistencyKind.Lease
            );
            _settings.Subject?.RecordQuery(length, query, subjects);
            End(call, "read succeeded");
        }
        catch (ReadFailedException failed)
        {
            End(call, $"read failed: {failed.Message}");
        }
        catch (RejectedException rejected)
        {
            End(call, $"read rejected: {rejected.Message}");
        }
        catch (QueryFailedException failed)
            when (_tally.ContainsKey(nameof(NodeFault.DiskError)) || _tally.ContainsKey(nameof(NodeFault.Rot)))
        {
            // The serving node's disk is failing or corrupt. Another node may still succeed.
            End(call, $"read failed: {failed.Message}");
        }
    }

    private Call Begin(SimulatedProcess process, string operation, TimeSpan timeout)
    {
        var call = new Call(
            _callers.NextNumber(),
            operation,
            process,
            _history.Floor,
            _loop.Now,
            _loop.Now + process.Time.InWorld(timeout).Ticks,
            process.PausedTicks
        );
        _callers.Open.Add(call.Number, call);
        Trace(process.Name, $"{call.Number} {operation}, timeout {timeout.TotalMilliseconds} ms");
        return call;
    }

    private void End(Call call, string outcome)
    {
        _callers.Open.Remove(call.Number);
        Trace(call.Process.Name, $"{call.Number} {outcome}");
        CheckInTime(call);
    }

    /// <summary>Drops the open calls of a process that has died.</summary>
    private void DropCalls(SimulatedProcess process)
    {
        foreach (Call call in _callers.Open.Values.Where(call => call.Process == process).ToArray())
        {
            _callers.Open.Remove(call.Number);
        }
    }

    private async Task WatchCallsAsync()
    {
        while (!_isOver)
        {
            await DelayAsync(TimeSpan.FromMilliseconds(100));
            foreach (Call call in _callers.Open.Values)
            {
                CheckInTime(call);
            }
        }
    }

    private void CheckInTime(Call call)
    {
        bool isStopped = call.Process.State != ProcessState.Running;
        long late =
            _loop.Now
            - call.Deadline
            - (call.Process.PausedTicks - call.PausedBefore)
            - CallSlack.Ticks
            - (call.Process.LateMax.Ticks * 20);
        _history.Require(
            isStopped || late <= 0,
            $"every call must complete by its deadline: {call.Process.Name} call {call.Number} ({call.What}) began "
                + $"at {new TimeSpan(call.Begun)} and was due at {new TimeSpan(call.Deadline)}"
        );
    }
}
