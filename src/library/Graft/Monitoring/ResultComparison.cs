using System.Runtime.CompilerServices;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Compares the checksums of this node's results with those of the other members, and remembers the differences for the
/// health report (docs/internals/node.md, C6). Thread-safe.
/// </summary>
/// <remarks>
/// A node sends a group's history after it has applied new entries, so whichever of two nodes applies an entry last
/// causes its comparison, and idle groups cause no messages. <see cref="CallMethod.CompareResults"/> has these bodies:
/// <code>
/// request   for each group: group u64 · ResultHistory
/// response  empty if nothing differs, or else: incarnation u32 · count u16 · ranges · LoadedAssemblies
/// range     group u64 · first u64 · last u64
/// </code>
/// </remarks>
internal sealed class ResultComparison(NodeRuntime runtime, Endpoint endpoint, CancellationToken stopping)
{
    // Limits a request to 138 KB. The groups that have waited longest go first, and lose nothing but precision.
    private const int GroupsPerRoundMax = 256;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly ConditionalWeakTable<GroupActor, SortedDictionary<NodeId, Exchange>> _exchanges = [];
    private long _rounds;

    /// <summary>Completes when the current round has finished.</summary>
    internal Task Round { get; private set; } = Task.CompletedTask;

    /// <summary>Lists this process's assemblies. Tests replace it to simulate another build.</summary>
    internal Func<LoadedAssemblies> ListAssemblies { get; set; } = LoadedAssemblies.OfThisProcess;

    /// <summary>Starts a round, unless one is in progress or every connected member has the latest checksums.</summary>
    internal void Poll()
    {
        if (Round.IsCompleted && FindUnsent() is { Count: > 0 } unsent)
        {
            _rounds++;
            Round = runtime.RunUntilStopAsync(() =>
                ContextTasks.WhenAllAsync(
                    unsent
                        .GroupBy(static each => each.Peer)
                        .Select(same =>
                            SendAsync(same.Key, [.. same.OrderBy(static each => each.Round).Take(GroupsPerRoundMax)])
                        )
                )
            );
        }
    }

    /// <summary>Serves <see cref="CallMethod.CompareResults"/>.</summary>
    /// <exception cref="RejectedException">The request is malformed.</exception>
    internal byte[] Serve(ReadOnlyMemory<byte> request)
    {
        List<(GroupId Group, LogIndex First, LogIndex Last)> differences = [];
        var reader = new WireReader(request.Span);
        for (int i = 0; i < GroupsPerRoundMax && reader.Remaining > 0; i++)
        {
            var group = new GroupId(reader.ReadUInt64());
            var theirs = ResultHistory.Read(ref reader);
            if (reader.HasFailed)
            {
                throw new RejectedException(RejectReason.Malformed, "The checksums in the request are truncated.");
            }

            if (runtime.Find(group)?.Results?.FindDifference(theirs) is { } range)
            {
                differences.Add((group, range.First, range.Last));
            }
        }

        if (differences.Count == 0)
        {
            return [];
        }

        LoadedAssemblies assemblies = ListAssemblies();
        byte[] response = new byte[
            sizeof(uint) + sizeof(ushort) + (differences.Count * 3 * sizeof(ulong)) + assemblies.EncodedBytes
        ];
        var writer = new WireWriter(response);
        writer.Write(runtime.Incarnation.Value);
        writer.Write((ushort)differences.Count);
        foreach ((GroupId group, LogIndex first, LogIndex last) in differences)
        {
            writer.Write(group.Value);
            writer.Write(first.Value);
            writer.Write(last.Value);
        }

        assemblies.Write(ref writer);
        return response;
    }

    /// <summary>Adds the differences that this node has found to its health report.</summary>
    internal NodeVitals Describe(NodeVitals vitals)
    {
        GroupActor[] groups = Array.FindAll(runtime.AllGroups(), static group => group.Results is not null);
        if (groups.Length == 0)
        {
            return vitals;
        }

        List<ResultDifference> found = [];
        lock (_gate)
        {
            foreach (GroupActor group in groups)
            {
                found.AddRange(
                    ExchangesOf(group)
                        .Values.Where(each => group.View.Membership.Contains(each.Peer))
                        .Select(static each => each.Difference)
                        .OfType<ResultDifference>()
                );
            }
        }

        IEnumerable<string> perPeer =
            from difference in found
            group difference by (difference.Peer, difference.Incarnation) into same
            select (same.First() with { OtherGroups = same.Count() - 1 }).Encode();
        vitals = ResultRules.Incarnation.Set(vitals, runtime.Incarnation.Value);
        return ResultRules.Differences.Set(vitals, found.Count == 0 ? null : string.Join(' ', perPeer));
    }

    private SortedDictionary<NodeId, Exchange> ExchangesOf(GroupActor group) =>
        _exchanges.GetValue(group, static _ => []);

    private List<Exchange> FindUnsent()
    {
        List<Exchange> unsent = [];
        foreach (GroupActor group in runtime.AllGroups())
        {
            if (group.Results is not { } results)
            {
                continue;
            }

            LogIndex last = results.Last;
            foreach (Member member in group.View.Membership.Members)
            {
                if (
                    member.Id != runtime.Identity.Node
                    && !member.IsWitness
                    && FindExchange(group, results, member.Id) is var exchange
                    && exchange.Sent != last
                    && endpoint.FindPeer(member.Id)?.Status is { IsConnected: true }
                )
                {
                    unsent.Add(exchange);
                }
            }
        }

        return unsent;
    }

    private Exchange FindExchange(GroupActor group, ResultChecksums results, NodeId peer)
    {
        lock (_gate)
        {
            SortedDictionary<NodeId, Exchange> exchanges = ExchangesOf(group);
            return exchanges.GetValueOrDefault(peer) ?? (exchanges[peer] = new Exchange(group.Id, results, peer));
        }
    }

    private async Task SendAsync(NodeId peer, Exchange[] exchanges)
    {
        LogIndex[] sent = Array.ConvertAll(exchanges, static each => each.Results.Last);
        try
        {
            CallReply reply = await endpoint.CallAsync(
                peer,
                CallMethod.CompareResults,
                GroupRegistry.First,
                Encode(exchanges),
                Timeout,
                hops: 0,
                stopping
            );

            if (reply.Status == ReplyStatus.Done)
            {
                Record(peer, exchanges, reply.Body.Span);
            }
            else if (!IsUnknownMethod(reply))
            {
                return;
            }

            for (int i = 0; i < exchanges.Length; i++)
            {
                (exchanges[i].Sent, exchanges[i].Round) = (sent[i], _rounds);
            }
        }
        catch (CallException)
        {
            // The next round sends the checksums again.
        }
    }

    // Release 0.6.0 would reject a retry too. Once the peer is upgraded, it sends its own checksums.
    private static bool IsUnknownMethod(CallReply reply) =>
        reply.Status == ReplyStatus.Rejected
        && FailureReply.TryRead(reply.Body.Span, out FailureReply failure)
        && failure.Reason == RejectReason.Malformed;

    private static ReadOnlyMemory<byte> Encode(Exchange[] exchanges)
    {
        byte[] request = new byte[exchanges.Length * (sizeof(ulong) + ResultHistory.EncodedBytesMax)];
        var writer = new WireWriter(request);
        foreach (Exchange exchange in exchanges)
        {
            writer.Write(exchange.Group.Value);
            exchange.Results.Write(ref writer);
        }

        return request.AsMemory(0, writer.Position);
    }

    private void Record(NodeId peer, Exchange[] exchanges, ReadOnlySpan<byte> response)
    {
        if (response.IsEmpty)
        {
            return;
        }

        var reader = new WireReader(response);
        var incarnation = new Incarnation(reader.ReadUInt32());
        List<ResultDifference> differences = [];
        for (int left = reader.ReadUInt16(); left > 0 && !reader.HasFailed; left--)
        {
            var group = new GroupId(reader.ReadUInt64());
            differences.Add(new(peer, incarnation, group, new(reader.ReadUInt64()), new(reader.ReadUInt64())));
        }

        // During a rollout, results may differ without any difference in the states.
        if (!LoadedAssemblies.Read(ref reader).Matches(ListAssemblies()) || reader.HasFailed)
        {
            return;
        }

        foreach (ResultDifference difference in differences)
        {
            // The first range is the closest to the cause, and later histories have only longer ones.
            if (
                Array.Find(exchanges, each => each.Group == difference.Group) is { } exchange
                && exchange.Difference?.Incarnation != incarnation
            )
            {
                exchange.Difference = difference;
                runtime.Events?.ResultsDiffer(peer, difference.DescribeEntries());
            }
        }
    }

    /// <summary>The comparison of one group with one peer. Only the current round modifies it.</summary>
    private sealed class Exchange(GroupId group, ResultChecksums results, NodeId peer)
    {
        internal GroupId Group => group;

        internal ResultChecksums Results => results;

        internal NodeId Peer => peer;

        /// <summary>The last entry whose checksum the peer has received.</summary>
        internal LogIndex Sent { get; set; }

        internal long Round { get; set; }

        internal ResultDifference? Difference { get; set; }
    }
}
