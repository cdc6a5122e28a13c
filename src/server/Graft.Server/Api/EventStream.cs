using System.Buffers;
using System.Globalization;
using System.IO.Pipelines;
using System.Text.Json.Nodes;
using Graft.Consensus;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>Streams server-sent events to one client: leadership, replication progress and alarms.</summary>
/// <remarks>
/// (1) <c>hello</c> is sent first. <c>raft</c> reports a change of leader, term or membership. <c>status</c> carries
/// the full cluster status, only after a change, and at most four times a second unless the node's timeline records an
/// event, such as a new leader. <c>alert</c> carries an alarm. <c>metric</c> and <c>log</c> are opt-in: the vitals of
/// <c>/status</c> once a second, and a description of each newly committed entry. (2) Only alarms are buffered for a
/// client. A slow client receives fewer status events, always the latest. (3) An event's ID records the client's
/// position in the log and in the alarms. A client that reconnects with the ID resumes there. If the ID is from an
/// earlier run of this server, or later alarms have been discarded, the client receives <c>resync</c> and should fetch
/// everything again. (4) The stream closes when the client's credentials are no longer valid.
/// </remarks>
internal sealed class EventStream(
    ClusterView cluster,
    Alarms alarms,
    NodeHealthCollector vitals,
    MetricHistory history,
    HttpLogins logins,
    Timeline timeline,
    CancellationToken stopping
)
{
    /// <summary>The limit on open streams. One user can hold at most three quarters of them.</summary>
    internal const int StreamsMax = 256;

    private const int BeatTicks = 60;
    private const int SecondTicks = 4;

    // Maximum log entries per poll. A client that lags further is notified of how many were skipped.
    private const int EntriesMax = 250;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    // Identifies this run of the process. Event ids from another run are meaningless.
    private static readonly string RunId = TimeProvider
        .System.GetUtcNow()
        .ToUnixTimeMilliseconds()
        .ToString("x", CultureInfo.InvariantCulture);

    private readonly MemoryBudget _slots = new(StreamsMax);
    private readonly ClusterStatusCache _statusCache = new(cluster, timeline);

    internal async Task ServeAsync(RequestContext exchange)
    {
        bool wantsLog = exchange.Parameters.Has("log");
        if (wantsLog)
        {
            exchange.Demand(RequiredPermission.Administrator);
        }

        string share = exchange.Share;
        if (!_slots.TryReserve(share, 1))
        {
            throw new RequestRefusedException(
                StatusCodes.Status503ServiceUnavailable,
                "too many event streams are open; retry later"
            );
        }

        exchange.Response.ContentType = "text/event-stream";
        exchange.SetHeader("Cache-Control", "no-cache");
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(exchange.Aborted, stopping);
        using var timer = new PeriodicTimer(Interval);
        try
        {
            await SendAllAsync(exchange, wantsLog, timer, cancellation.Token);
        }
        catch (OperationCanceledException)
        {
            // The client disconnected, or the server is stopping.
        }
        finally
        {
            _slots.Release(share, 1);
        }
    }

    private async Task SendAllAsync(
        RequestContext exchange,
        bool wantsLog,
        PeriodicTimer timer,
        CancellationToken cancellation
    )
    {
        PipeWriter output = exchange.Response.BodyWriter;
        bool wantsMetrics = exchange.Parameters.Has("metrics");
        string last = exchange.Request.Headers["Last-Event-ID"].ToString();
        bool isKnown = TryReadLast(last, out ulong entry, out long alarm);
        var events = new EventWriter(output, RunId)
        {
            Entry = isKnown ? entry : cluster.Group.Applied.Value,
            Alarm = isKnown ? alarm : alarms.Count,
        };
        events.Write(
            "hello",
            new JsonObject
            {
                ["node"] = cluster.Node.Id.ToString(),
                ["address"] = cluster.Address.ToString(),
                ["version"] = RqliteVersion.Text,
            }
        );
        if (last.Length > 0 && !isKnown)
        {
            events.Write("resync", []);
        }

        Task<bool> tick = timer.WaitForNextTickAsync(cancellation).AsTask();
        int quiet = 0;
        int ticks = 0;
        int metricAt = -1;
        while (true)
        {
            // Get this task before reading the state, so that no later event is missed.
            Task next = timeline.Next;
            bool isQuiet = true;
            foreach ((long number, GroupAlarm raised) in alarms.After(events.Alarm))
            {
                events.Alarm = number;
                events.Write(
                    "alert",
                    new JsonObject { ["kind"] = raised.Kind.ToString(), ["message"] = raised.Message }
                );
                isQuiet = false;
            }

            (GroupStatus status, string statusJson) = await _statusCache.GetAsync();
            if (!wantsLog)
            {
                events.Entry = Math.Max(events.Entry, status.Commit.Value);
            }

            var core = new JsonObject
            {
                ["leader"] = status.Leader?.ToString(),
                ["term"] = status.Term.Value,
                ["members_index"] = status.Raft?.MembershipIndex.Value ?? 0,
            };
            isQuiet &= !events.WriteIfNew("raft", core);
            isQuiet &= !events.WriteIfNew("status", statusJson);
            if (wantsMetrics && ticks % SecondTicks == 0 && metricAt != ticks)
            {
                metricAt = ticks;
                JsonObject metric = StatusReport.Of(history.Vitals ?? await vitals.ReadAsync());
                metric["now"] = history.Now();
                events.Write("metric", metric);
                isQuiet = false;
            }

            if (wantsLog && status.Commit.Value > events.Entry)
            {
                await WriteEntriesAsync(events, status.Commit.Value, cancellation);
                isQuiet = false;
            }

            quiet = isQuiet ? quiet + 1 : 0;
            if (quiet >= BeatTicks)
            {
                output.Write(": beat\n\n"u8);
                quiet = 0;
            }

            await output.FlushAsync(cancellation);

            // Report a new leader immediately instead of waiting for the next tick.
            if (await Task.WhenAny(tick, next) == tick)
            {
                await tick;
                tick = timer.WaitForNextTickAsync(cancellation).AsTask();
                ticks++;
            }

            if (!IsStillAuthorized(exchange.Caller, wantsLog))
            {
                return;
            }
        }
    }

    private bool IsStillAuthorized(Caller caller, bool wantsLog)
    {
        try
        {
            return logins.Renew(caller) is { } renewed && (!wantsLog || renewed.Rights.IsAdministrator);
        }
        catch (OverloadedException)
        {
            // This node's copy of the accounts has become stale. The client gets the reason when reconnecting.
            return false;
        }
    }

    // Heartbeat responses are often slightly late on a busy machine. Hide short silences and round the duration, so
    // that neither produces a new status event on every poll.
    internal static GroupStatus WithoutJitter(GroupStatus status) =>
        status.Raft is not { } raft
            ? status
            : status with
            {
                Raft = raft with
                {
                    Members =
                    [
                        .. raft.Members.Select(member =>
                            member with
                            {
                                IsSilent = member.IsSilent && member.SilentFor >= status.ElectionTimeout,
                                SilentFor = TimeSpan.FromSeconds(
                                    Math.Max(1, Math.Floor(member.SilentFor.TotalSeconds))
                                ),
                            }
                        ),
                    ],
                },
            };

    private async Task WriteEntriesAsync(EventWriter events, ulong commit, CancellationToken cancellation)
    {
        ulong first = Math.Max(events.Entry + 1, commit < EntriesMax ? 1 : commit - EntriesMax + 1);
        LogPage page = await cluster.Group.ReadLogAsync(new LogIndex(first), (int)(commit - first + 1), cancellation);
        ulong next = page.Entries.Count > 0 ? page.Entries[0].Id.Index.Value : commit + 1;
        if (next > events.Entry + 1)
        {
            ulong leftOut = next - events.Entry - 1;
            events.Entry = next - 1;
            events.Write("log", new JsonObject { ["left_out"] = leftOut });
        }

        foreach (LogLine entry in page.Entries)
        {
            events.Entry = entry.Id.Index.Value;
            events.Write("log", LogApi.Describe(entry));
        }
    }

    // The client can resume if the id is from this run and all later alarms are still retained.
    private bool TryReadLast(string last, out ulong entry, out long alarm)
    {
        (entry, alarm) = (0, 0);
        string[] parts = last.Split('-');
        if (
            parts.Length != 3
            || parts[0] != RunId
            || !ulong.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out entry)
            || !long.TryParse(parts[2], NumberStyles.None, CultureInfo.InvariantCulture, out alarm)
        )
        {
            return false;
        }

        long count = alarms.Count;
        return alarm <= count && alarms.After(alarm).Length == count - alarm;
    }
}
