using System.Globalization;
using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// Builds the responses of <c>/status</c> and <c>/nodes</c> in the format of rqlite's HTTP API. Uses only local state,
/// so no quorum is required.
/// </summary>
internal sealed class StatusReport(
    ClusterView cluster,
    ISqlDatabase database,
    WriteQueue queue,
    NodeHealthCollector vitals
)
{
    /// <param name="caller">The requesting user. Not every user may see the failures of other users' writes.</param>
    internal async Task<JsonObject> OfAllAsync(Caller caller)
    {
        NodeStatus node = await cluster.Node.StatusAsync();
        GroupStatus status = await cluster.Group.StatusAsync();
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        return new JsonObject
        {
            ["build"] = new JsonObject
            {
                ["version"] = RqliteVersion.Text,
                ["graft_version"] = NodeHealthCollector.Version,
                ["compiler"] = RuntimeInformation.FrameworkDescription,
            },
            ["http"] = new JsonObject
            {
                ["bind_addr"] =
                    cluster.Options.Listen.Host
                    + ":"
                    + cluster.Node.Address.Port.ToString(CultureInfo.InvariantCulture),
                ["auth"] = caller.Login is null ? "disabled" : "enabled",

                // A string, not a boolean, in rqlite's HTTP API.
                ["tls"] = new JsonObject
                {
                    ["enabled"] = cluster.Options.Tls is null ? "false" : "true",
                    ["private_ca"] = cluster.Options.Tls?.AuthorityPath is not null,
                },
                ["queue"] = new JsonObject { ["_default"] = OfQueue(withFailures: caller.Rights.IsFull) },
            },
            ["node"] = new JsonObject
            {
                ["name"] = cluster.Node.Name ?? cluster.Node.Id.ToString(),
                ["start_time"] = cluster.StartedAt.ToString("O", CultureInfo.InvariantCulture),
                ["current_time"] = now.ToString("O", CultureInfo.InvariantCulture),
                ["uptime"] = Text(now - cluster.StartedAt),
            },
            ["memory"] = new JsonObject
            {
                ["budget"] = cluster.Options.MemoryBytes ?? 0,
                ["refusals"] = cluster.Options.SqliteMemory?.Refusals ?? 0,
                ["sqlite"] = cluster.Options.SqliteMemory?.Used ?? 0,
            },
            ["os"] = new JsonObject { ["hostname"] = Environment.MachineName, ["pid"] = Environment.ProcessId },
            ["runtime"] = new JsonObject
            {
                ["GOARCH"] = RuntimeInformation.ProcessArchitecture.ToString().ToLowerInvariant(),
                ["GOOS"] =
                    OperatingSystem.IsLinux() ? "linux"
                    : OperatingSystem.IsMacOS() ? "darwin"
                    : OperatingSystem.IsWindows() ? "windows"
                    : "other",
                ["num_cpu"] = Environment.ProcessorCount,
                ["version"] = RuntimeInformation.FrameworkDescription,
            },
            ["store"] = OfStore(status, caller),
            ["vitals"] = Of(await vitals.ReadAsync(cluster.Group.Id)),
            ["explanation"] = cluster.DatabaseName is null ? node.Explain() : status.Explain(),
        };
    }

    /// <summary>Returns the members as an array of node objects in rqlite's format.</summary>
    /// <param name="status">This node's view of the group.</param>
    /// <param name="view">The leader's view, or null if the leader wasn't queried or didn't respond.</param>
    /// <param name="reports">The members' own reports, if they were queried.</param>
    /// <param name="withLearners">Whether to include non-voters.</param>
    /// <param name="scheme">The URL scheme of the client's request, which also applies to the other nodes.</param>
    internal JsonArray OfNodes(
        GroupStatus status,
        MembersView? view,
        IReadOnlyList<MemberReport>? reports,
        bool withLearners,
        string scheme
    )
    {
        var nodes = new JsonArray();
        foreach (Member member in status.Membership.Members)
        {
            if (member.IsVoter || withLearners)
            {
                nodes.Add((JsonNode)OfNode(status, view, reports, member, scheme));
            }
        }

        return nodes;
    }

    internal JsonObject OfNode(
        GroupStatus status,
        MembersView? view,
        IReadOnlyList<MemberReport>? reports,
        Member member,
        string scheme
    )
    {
        PeerStatus? peer = status.Peers.FirstOrDefault(each => each.Node == member.Id);
        MemberView? seen = view?.Find(member.Id);
        string address = cluster.Find(status, member.Id)?.ToString() ?? seen?.Address ?? "";
        MemberReport? report = reports?.FirstOrDefault(each => each.Node == member.Id);

        // A connection stays open for a while after the peer machine dies, so prefer actual responses to link state.
        bool isReachable =
            member.Id == cluster.Node.Id
            || (
                seen is not null ? seen.IsReachable
                : report is not null ? report.Known is not null
                : cluster.IsReachable(status, member.Id)
            );
        TimeSpan roundTrip = peer?.Link?.RoundTrip ?? TimeSpan.Zero;
        var node = new JsonObject
        {
            ["id"] = member.Id.ToString(),
            ["api_addr"] = address.Length > 0 ? $"{scheme}://{address}" : "",
            ["addr"] = address,
            ["version"] = member.Id == cluster.Node.Id ? RqliteVersion.Text : "",
            ["voter"] = member.IsVoter,
            ["reachable"] = isReachable,
            ["leader"] = status.Leader == member.Id,
        };
        if (isReachable)
        {
            node["time"] = roundTrip.TotalSeconds;
            node["time_s"] = Text(roundTrip);
        }
        else
        {
            node["error"] =
                peer?.Link?.LastError is { Length: > 0 } error ? error
                : peer?.Link is { IsConnected: true } ? "no response"
                : "not connected";
        }

        return node;
    }

    internal JsonObject OfQueue(bool withFailures = true)
    {
        var failures = new JsonArray();
        foreach (QueueFailure failure in withFailures ? queue.Failures : [])
        {
            failures.Add(
                (JsonNode)
                    new JsonObject
                    {
                        ["sequence_number"] = failure.Sequence,
                        ["item"] = failure.Item,
                        ["error"] = failure.Message,
                    }
            );
        }

        return new JsonObject
        {
            ["sequence_number"] = queue.Persisted,
            ["length"] = queue.Length,
            ["max_size"] = cluster.Options.QueueRequestsMax,
            ["failures"] = failures,
        };
    }

    // Unknown values are null.
    internal static JsonObject Of(NodeVitals vitals) =>
        new()
        {
            ["disk_free"] = vitals.DiskFree,
            ["disk_size"] = vitals.DiskSize,
            ["database_size"] = vitals.DatabaseBytes,
            ["total_database_size"] = DatabaseTotals.Bytes.Number(vitals),
            ["log_size"] = vitals.LogBytes,
            ["commits_per_second"] = vitals.Commits / vitals.Window?.TotalSeconds,
            ["commit_median_seconds"] = vitals.CommitMedian?.TotalSeconds,
            ["commit_p99_seconds"] = vitals.CommitSlow?.TotalSeconds,
            ["flush_p99_seconds"] = vitals.FlushSlow?.TotalSeconds,
            ["library"] = vitals.Library.Length > 0 ? vitals.Library : null,
            ["address_conflict"] = vitals.AddressConflict.Length > 0 ? vitals.AddressConflict : null,
            ["other_cluster"] = vitals.OtherCluster.Length > 0 ? vitals.OtherCluster : null,
            ["last_backup"] = vitals.BackupAt?.ToString("O", CultureInfo.InvariantCulture),
            ["archive"] = vitals.Archive.Length > 0 ? vitals.Archive : null,
            ["archive_trouble"] = vitals.ArchiveTrouble.Length > 0 ? vitals.ArchiveTrouble : null,
            ["single_copy"] = vitals.IsSingleCopy,
            ["missing_copies"] = vitals.MissingCopies,
        };

    private static JsonObject Of(TransactionCounts counts)
    {
        var tables = new JsonObject();
        foreach ((string table, long conflicts) in counts.ConflictsByTable)
        {
            tables[table] = conflicts;
        }

        return new JsonObject
        {
            ["open"] = counts.Open,
            ["oldest_seconds"] = Math.Round(counts.Oldest.TotalSeconds, 3),
            ["saved_bytes"] = counts.SavedBytes,
            ["committed"] = counts.Committed,
            ["conflicts"] = counts.Conflicts,
            ["expired"] = counts.Expired,
            ["conflicts_by_table"] = tables,
        };
    }

    private static JsonNode OfChanges(SqliteStateMachine machine)
    {
        JsonNode changes = ChangeRetentionJson.Of(machine.ChangeRetention);
        if (changes is JsonObject && machine.ChangeStatistics is { } retained)
        {
            changes["bytes"] = retained.Bytes;
            changes["oldest_position"] = retained.OldestPosition;
            changes["newest_position"] = retained.NewestPosition;
        }

        return changes;
    }

    private JsonObject OfStore(GroupStatus status, Caller caller)
    {
        var members = new JsonArray();
        foreach (Member member in status.Membership.Members)
        {
            members.Add(
                (JsonNode)
                    new JsonObject
                    {
                        ["id"] = member.Id.ToString(),
                        ["addr"] = cluster.Find(status, member.Id)?.ToString() ?? "",
                        ["suffrage"] = member.IsVoter ? "Voter" : "Nonvoter",
                    }
            );
        }

        return new JsonObject
        {
            ["node_id"] = cluster.Node.Id.ToString(),
            ["cluster_id"] = cluster.Node.Cluster.ToString(),
            ["addr"] = cluster.Address.ToString(),
            ["dir"] = cluster.Options.DataDirectory ?? "",
            ["open"] = true,
            ["ready"] = status.IsReady,
            ["witness"] = status.IsWitness,
            ["leader"] = new JsonObject
            {
                ["node_id"] = status.Leader?.ToString() ?? "",
                ["addr"] = status.Leader is { } leader ? cluster.Find(status, leader)?.ToString() ?? "" : "",
            },
            ["raft"] = new JsonObject
            {
                ["state"] = status.Role.ToString(),
                ["term"] = status.Term.Value,
                ["commit_index"] = status.Commit.Value,
                ["applied_index"] = status.Applied.Value,
                ["fsm_pending"] = status.ApplyLag,
                ["last_log_index"] = status.Raft?.LogEnd.Index.Value ?? 0,
                ["last_log_term"] = status.Raft?.LogEnd.Term.Value ?? 0,
                ["voter"] = cluster.IsVoter,
                ["num_peers"] = Math.Max(0, status.Membership.Members.Length - 1),
                ["snapshot_size"] = status.SnapshotBytes,
                ["last_snapshot_index"] = status.LastSnapshot.Index.Value,
                ["last_snapshot_term"] = status.LastSnapshot.Term.Value,
            },
            ["sqlite3"] = database.Machine is { } machine
                ? new JsonObject
                {
                    ["version"] = machine.LibraryVersion,
                    ["sql_rules"] = machine.SqlRulesVersion,
                    ["fk_constraints"] = machine.EnforcesForeignKeys ? "enabled" : "disabled",
                    ["time_zone"] = machine.TimeZone?.Name,
                    ["drop_table_cascade"] = machine.DropTableCascade,
                    ["replication"] = ReplicationModeNames.Of(machine.Replication),
                    ["changes"] = OfChanges(machine),
                    ["extensions"] = machine.EnabledExtensions?.ToString(),
                    ["loaded_extensions"] = machine.Extensions.Available,
                    ["max_size"] = machine.State is { MaxBytes: > 0 and var limit } ? limit : null,
                    ["settings"] = SettingsApi.Describe(machine),
                }
                : null,
            ["transactions"] = database.Machine?.OpenTransactions is { } transactions
                ? Of(transactions.For(table => caller.Rights.May(TableAccess.Read, table)))
                : null,
            ["db_applied_index"] = status.Applied.Value,
            ["fsm_index"] = status.Applied.Value,
            ["nodes"] = members,
            ["halted"] = status.Halted?.Message,
            ["divergence"] = status.Divergence,
            ["repair"] =
                caller.Database is null && cluster.Node.Runtime.DescribeRepairs() is { Length: > 0 } repair
                    ? repair
                    : null,
            ["damage"] = database.Machine?.StructuralDamage,
            ["executor_problem"] = status.Execution?.Problem,
            ["refused_command"] = status.Execution?.Refusal,
        };
    }

    private static string Text(TimeSpan duration) =>
        string.Create(CultureInfo.InvariantCulture, $"{duration.TotalMilliseconds:0.###}ms");
}
