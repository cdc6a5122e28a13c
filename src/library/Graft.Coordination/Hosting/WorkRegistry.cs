using System.Globalization;
using Graft.Consensus;

namespace Graft.Coordination;

/// <summary>
/// Publishes the leader services and scheduled jobs that this node's application registers, so that
/// <see cref="LeaderPlacement"/> can compare nodes. That work runs on the leader, which may be running a different
/// application, such as a web server among workers, or an older release during an upgrade.
/// </summary>
/// <param name="member">Calls the group.</param>
/// <param name="time">The clock.</param>
internal sealed class WorkRegistry(MemberCaller member, TimeProvider time) : ILeaderWork
{
    /// <summary>The map from node ID to that node's work, with one name per line.</summary>
    internal const string Map = "$work";

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    // How long a new leader, or an application that has just started, has to publish the registered work.
    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(15);

    private static readonly MapLimits Limits = new(10_000, 16 << 20, Evicts: true);

    private readonly Lock _gate = new();
    private readonly SortedDictionary<string, Action<string>> _mine = new(StringComparer.Ordinal);
    private readonly long _began = time.GetTimestamp();
    private string? _published;
    private (NodeId Leader, long Since, bool IsSaid) _seen;

    public GroupId Group => CoordinationGroup.Id;

    public async Task<(bool HasExtra, bool LacksSome)> CompareAsync(NodeId other, CancellationToken cancellation)
    {
        HashSet<string> theirs = await ReadWorkAsync(other, cancellation);
        lock (_gate)
        {
            return (!theirs.IsSupersetOf(_mine.Keys), !theirs.All(_mine.ContainsKey));
        }
    }

    /// <summary>Registers work that this application has.</summary>
    /// <param name="work">The name of the work, which must be the same in every application.</param>
    /// <param name="onIdle">Called with the reason if no node runs the work.</param>
    internal void Add(string work, Action<string> onIdle)
    {
        lock (_gate)
        {
            _mine[work] = onIdle;
        }
    }

    /// <summary>Runs until canceled.</summary>
    internal async Task RunAsync(LeaderPlacement placement, CancellationToken ended)
    {
        placement.SetWork(this);
        try
        {
            while (true)
            {
                await Task.Delay(Interval, time, ended);
                await PollAsync(placement, ended);
            }
        }
        catch (OperationCanceledException) when (ended.IsCancellationRequested)
        {
            // Expected on cancellation.
        }
        finally
        {
            placement.SetWork(null);
        }
    }

    private static HashSet<string> Read(ReadOnlyMemory<byte> result)
    {
        var reader = new FieldReader(result.Span);
        if (reader.Byte() == MapQueries.End)
        {
            return [with(StringComparer.Ordinal)];
        }

        // Skip the version and the times.
        (_, _, _) = (reader.Number(), reader.Number(), reader.Number());
        return [with(StringComparer.Ordinal), .. System.Text.Encoding.UTF8.GetString(reader.Bytes()).Split('\n')];
    }

    private async Task PollAsync(LeaderPlacement placement, CancellationToken ended)
    {
        try
        {
            GraftGroup group = await member.FindAsync(ended);
            if (member.Node is not { } me || time.GetElapsedTime(_began) < Interval)
            {
                return;
            }

            await PublishAsync(me, ended);
            if (group.Leader is not { } leader || leader == me)
            {
                _seen = default;
                return;
            }

            _seen = _seen.Leader == leader ? _seen : (leader, time.GetTimestamp(), false);
            if (
                time.GetElapsedTime(_seen.Since) >= GracePeriod
                && await placement.ClaimForWorkAsync(this, group, leader, ended) is { } obstacle
                && !_seen.IsSaid
            )
            {
                await ReportIdleAsync(leader, obstacle, ended);
            }
        }
        catch (GraftException)
        {
            // The cluster is temporarily unavailable. The next poll retries.
        }
    }

    private async Task PublishAsync(NodeId me, CancellationToken ended)
    {
        string mine;
        lock (_gate)
        {
            mine = string.Join('\n', _mine.Keys);
        }

        if (mine == _published || (mine.Length == 0 && (await ReadWorkAsync(me, ended)).Count == 0))
        {
            _published = mine;
            return;
        }

        var write = new MapWrite();
        if (mine.Length == 0)
        {
            write.Remove(NameOf(me), null);
        }
        else
        {
            write.Set(NameOf(me), System.Text.Encoding.UTF8.GetBytes(mine), default, null);
        }

        await member.WriteAsync(write.Encode(Map, Limits), ended);
        _published = mine;
    }

    private async Task ReportIdleAsync(NodeId leader, string obstacle, CancellationToken ended)
    {
        HashSet<string> theirs = await ReadWorkAsync(leader, ended);
        KeyValuePair<string, Action<string>>[] missing;
        lock (_gate)
        {
            missing = [.. _mine.Where(work => !theirs.Contains(work.Key))];
        }

        _seen.IsSaid = true;
        string reason = $"The application on the leader, {leader}, does not register this work, and {obstacle}";
        Array.ForEach(missing, work => work.Value(reason));
    }

    private async Task<HashSet<string>> ReadWorkAsync(NodeId node, CancellationToken ended) =>
        Read(
            (await member.QueryAsync(MapQueries.Get(Map, NameOf(node)), ReadConsistency.Local, default, ended)).Answer
        );

    private static string NameOf(NodeId node) => node.Value.ToString(CultureInfo.InvariantCulture);
}
