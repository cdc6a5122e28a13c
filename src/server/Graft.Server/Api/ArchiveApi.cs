using System.Globalization;
using System.Text.Json.Nodes;
using Graft.Archive;
using Graft.Network;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>Reports the points in time that the archive can restore: <c>/api/v1/archive</c>.</summary>
internal sealed class ArchiveApi(ClusterView cluster, NodeArchive? archive)
{
    internal async Task ShowAsync(RequestContext exchange)
    {
        bool isBrief = exchange.Parameters.Has("brief");
        IReadOnlyList<MemberReport> reports = await cluster.QueryMembersAsync(exchange.Aborted);
        NodeVitals[] nodes = [.. reports.Select(static report => report.Vitals).OfType<NodeVitals>()];
        var response = new JsonObject { ["place"] = archive?.Location };
        if (ArchiveVerdict.Of(nodes) is { State: not ArchiveState.Off } verdict)
        {
            // The members report the restore points of the default database only.
            if (GroupNames.IsAssigned(cluster.Group.Id))
            {
                RestorableState? own = verdict.Entry is null ? null : archive?.FindRestorable(cluster.Group.Id);
                verdict = verdict with { Entry = (long?)own?.Last.Value, Since = own?.Since, Until = own?.Until };
            }

            Add(response, verdict);
            if (verdict.Entry is not null && DatabaseTotals.FindRestorable(nodes) is var (since, until))
            {
                response["restorable_all"] = new JsonObject { ["since"] = TextOf(since), ["until"] = TextOf(until) };
            }
        }

        if (archive is not null)
        {
            // Only the leader knows how far the uploads lag.
            ArchiveHealth health = archive.Health;
            response["behind_seconds"] = nodes.Max(static node => node.ArchiveBehind)?.TotalSeconds;
            response["trouble"] = health.Trouble.Length > 0 ? health.Trouble : null;
            response["trouble_since"] = TextOf(health.Since);
            response["retention_days"] = archive.Retention.TotalDays;
            if (!isBrief)
            {
                await AddInventoryAsync(response, archive, exchange);
            }
        }

        await exchange.RespondJsonAsync(json => JsonTree.Write(json, response));
    }

    /// <summary>Uploads a base snapshot, and responds once the snapshot has been read back.</summary>
    internal async Task SendSnapshotAsync(RequestContext exchange)
    {
        bool acceptsLoss = exchange.Parameters.Has("accept_loss");
        bool endsEncryption = exchange.Parameters.Has("no_encrypt");
        if (await cluster.TryRedirectAsync(exchange))
        {
            return;
        }

        // A follower may have another key or directory than the leader, whose uploads make up the archive.
        if ((archive is { IsOfApplication: true } ? archive.Group : cluster.Group) is not { HasLeaderRole: true })
        {
            throw new RequestRefusedException(
                StatusCodes.Status503ServiceUnavailable,
                "this node is not the leader; send the request to the leader, or add ?redirect"
            );
        }

        if (archive is null)
        {
            throw new RequestRefusedException(
                StatusCodes.Status409Conflict,
                "the leader has no archive; start all nodes with --archive"
            );
        }

        try
        {
            if (endsEncryption)
            {
                await RequireNoKeyAsync(exchange.Aborted);
                await archive.TurnOffEncryptionAsync(exchange.Aborted);
            }

            ArchivedBase stored = await archive.SendBaseAsync(cluster.Group.Id, exchange.Aborted);
            if (acceptsLoss)
            {
                await cluster.Node.NotifyMembersAsync(
                    archive.AcceptLoss(cluster.Group.Id),
                    exchange.Timeout,
                    exchange.Aborted
                );
            }

            var response = new JsonObject
            {
                ["place"] = archive.Location,
                ["index"] = stored.Last.Value,
                ["bytes"] = stored.Bytes,
            };
            if (endsEncryption)
            {
                response["encrypted"] = false;
            }

            await exchange.RespondJsonAsync(json => JsonTree.Write(json, response));
        }
        catch (ArchiveException exception)
        {
            // Without this header, a client must assume that a proxy sent the 502 and the request may still succeed.
            exchange.Http.Response.Headers[Failures.Outcome] = Failures.Rejected;
            throw new RequestRefusedException(
                StatusCodes.Status502BadGateway,
                $"the snapshot was not stored: {exception.Message}"
            );
        }
    }

    private static void Add(JsonObject response, ArchiveVerdict verdict)
    {
        response["state"] = verdict.Key;
        response["why"] = verdict.Why.Length > 0 ? verdict.Why : null;
        response["restorable"] = verdict.Entry is { } entry
            ? new JsonObject
            {
                ["entry"] = entry,
                ["since"] = TextOf(verdict.Since),
                ["until"] = TextOf(verdict.Until),
                ["lag_seconds"] = verdict.Lag?.TotalSeconds,
            }
            : null;
    }

    // A node with a key would turn encryption on again.
    private async Task RequireNoKeyAsync(CancellationToken cancellation)
    {
        if (
            (await cluster.QueryMembersAsync(cancellation)).Any(static report =>
                report.Vitals is { IsWitness: false } vitals
                && ArchiveEncryptionRules.Mode.Text(vitals) is ArchiveEncryptionRules.On
            )
        )
        {
            throw new RequestRefusedException(
                StatusCodes.Status409Conflict,
                "encryption can't be turned off while a node has a key; restart all nodes without --archive-key first"
            );
        }
    }

    private async Task AddInventoryAsync(JsonObject response, NodeArchive nodeArchive, RequestContext exchange)
    {
        try
        {
            Inventory inventory = await nodeArchive
                .GetInventoryAsync(exchange.Aborted)
                .WaitAsync(exchange.Timeout, exchange.Aborted);
            response["bytes"] = inventory.Bytes;
            IReadOnlyList<ArchiveException> corrupt = nodeArchive.FindDamaged(cluster.Group.Id);
            response["groups"] = new JsonArray([
                .. inventory
                    .Histories.Where(history => history.Group == cluster.Group.Id || nodeArchive.IsOfApplication)
                    .Select(history =>
                        DescribeGroup(
                            corrupt.Aggregate(history, static (rest, each) => rest.Without(each.Object ?? "")),
                            EpochTimeline.Of(GroupListing.Of(inventory, history.Group), DateTimeOffset.MaxValue)
                        )
                    ),
            ]);
            response["damaged"] = new JsonArray([
                .. inventory
                    .Damaged.UnionBy(corrupt, static each => each.Object, StringComparer.Ordinal)
                    .Select(static each => (JsonNode)each.Message),
            ]);
        }
        catch (ArchiveException exception)
        {
            response["error"] = exception.Message;
        }
        catch (TimeoutException)
        {
            response["error"] = $"timed out listing the archive at {nodeArchive.Location}; retry with a longer timeout";
        }
    }

    private static JsonObject DescribeGroup(GroupHistory history, EpochTimeline timeline) =>
        new()
        {
            ["group"] = history.Group.ToString(),
            ["epoch"] = (long)history.Epoch.Number,
            ["since"] = TextOf(
                timeline.Clamp(
                    history.Epoch,
                    history.Bases.Count > 0 && history.Pieces is not [{ First.Value: 1 }, ..]
                        ? history.Bases[0].Name.Time
                        : (history.Pieces is [var first, ..] ? first.Time : null)
                )
            ),
            ["until"] = TextOf(timeline.Clamp(history.Epoch, history.Time)),
            ["restorable"] = new JsonArray([.. history.Restorable.Select(static range => (JsonNode)Describe(range))]),
            ["missing"] = new JsonArray([
                .. history.Missing.Select(static missing =>
                {
                    JsonObject range = Describe(missing.Entries);
                    (range["after"], range["before"]) = (TextOf(missing.After), TextOf(missing.Before));
                    return (JsonNode)range;
                }),
            ]),
        };

    private static JsonObject Describe(IndexRange range) =>
        new() { ["first"] = range.First.Value, ["last"] = range.Last.Value };

    // Year 1 marks entries that have no timestamp.
    private static string? TextOf(DateTimeOffset? time) =>
        time is { Year: > 1 } known ? known.UtcDateTime.ToString("O", CultureInfo.InvariantCulture) : null;
}
