using static Graft.Server.OptionRule;
using static Graft.Server.QueryOption;

namespace Graft.Server;

/// <summary>The options of the routes other than those in <see cref="SqlRouteOptions"/>.</summary>
internal static class RouteOptions
{
    private static readonly QueryOption DryRun = Flag("dry_run", "Return the plan without changing anything.");

    private static readonly QueryOption NoLeader = Flag(
        "noleader",
        "Return this node's data, which may be stale. This works without a quorum."
    );

    private static readonly QueryOption Partial = Flag(
        "partial",
        "Accept a named database whose [restore](restores.md) is unfinished, which otherwise returns "
            + "409. The response then has the header `X-Graft-Restoring`."
    );

    private static readonly QueryOption WebhookName = Text("name", "The webhook's name.") with { IsRequired = true };

    internal static QueryOption Redirect { get; } =
        Flag(
            "redirect",
            "On a follower, respond with 301 and the leader's URL instead of serving the request. Queued "
                + "writes aren't redirected. Neither are reads of the node's local data, such as those with "
                + "`level=none`."
        );

    /// <summary>In rqlite, how often to forward a request. A Graft node retries safely until the timeout.</summary>
    internal static QueryOption Retries { get; } = Ignored("retries", OptionKind.Count);

    internal static OptionTable Backup { get; } =
        new(
            // rqlite's "delete" is a database file that isn't in WAL mode, as every backup of Graft is.
            Choice("fmt", ["binary", "sql", "delete"], "With `sql`, return a SQL dump instead.") with
            {
                Example = "sql",
            },
            Text("tables", "Dump only these tables.") with
            {
                Example = "a,b",
                Rule = Requires("fmt", "sql"),
            },
            Flag("compress", "Compress the response with gzip."),
            Flag("vacuum", "Vacuum the copy first, to make it smaller."),
            NoLeader,
            Partial,
            Text(
                "confirm",
                "Record this download as the most recent backup only after you have "
                    + "[confirmed](#post-apiv1backups) it. Choose any unique ID."
            ),
            Redirect
        );

    // A dump always preserves rowids.
    internal static OptionTable Dump { get; } = new(NoLeader, Partial, Ignored("preserve_row_ids"));

    internal static OptionTable ExportAccounts { get; } = new(NoLeader);

    internal static OptionTable ConfirmBackup { get; } =
        new(Text("confirm", "The value of confirm in the download from this node."));

    internal static OptionTable Status { get; } =
        new(
            Text("key", "Return only the part with this path.") with
            {
                Example = "store.raft.term",
            },
            // rqlite-js sends its own settings by mistake, as in q[useLeader]=true.
            Ignored("q[]", OptionKind.List)
        );

    internal static OptionTable Nodes { get; } =
        new(
            Flag("nonvoters", "Include learners."),
            Choice("ver", ["1", "2"], "With `2`, return an array in the field `nodes` instead.") with
            {
                Example = "2",
            },
            Retries
        );

    internal static OptionTable Leader { get; } = new(Retries);

    // The response always waits for the transfer.
    internal static OptionTable StepDown { get; } = new(Redirect, Ignored("wait"));

    internal static OptionTable Remove { get; } = new(Redirect);

    internal static OptionTable Snapshot { get; } = new(Ignored("trailing_logs", OptionKind.Count));

    internal static OptionTable Ready { get; } =
        new(
            Flag("noleader", "Skip all checks and return 200, even while the node is starting."),
            Flag(
                "write",
                "Also fail unless writes are expected to succeed. Without this option, even a node with a full "
                    + "disk passes the probe."
            ),
            Flag("sync", "Wait until the node has applied all committed writes."),
            Retries
        );

    internal static OptionTable Metrics { get; } =
        new(
            Choice(
                "databases",
                ["summary", "each"],
                "With `summary`, most metrics have [one series for all named "
                    + "databases](metrics.md#many-databases)."
            )
        );

    internal static OptionTable Cluster { get; } =
        new(
            Choice(
                "scope",
                ["all"],
                "With `all`, the response also has the status that each member itself reported. A member that "
                    + "doesn't respond is reported with an error."
            )
        );

    /// <summary>The options of a change that returns its plan on request.</summary>
    internal static OptionTable Planned { get; } = new(DryRun);

    internal static OptionTable Transfer { get; } =
        new(Flag("dry_run", "Return the voter that would become the leader, without transferring leadership."));

    internal static OptionTable Events { get; } =
        new(
            Flag("metrics", "Send a metric event every second, with the values that /status reports as vitals."),
            Flag("log", "Send a description of each committed entry. Requires the admin permission.")
        );

    internal static OptionTable Changes { get; } =
        new(
            new("table", OptionKind.List, "Only this table. Can be repeated."),
            new(
                "from",
                OptionKind.Position,
                "Start after the transaction with this [position](../server/row-changes.md#follow-changes); `0` "
                    + "starts with the oldest retained change. The default is `now`."
            ),
            Flag(
                "rows",
                "Send [full copies of the rows](../server/row-changes.md#follow-changes) after each reset, and "
                    + "at the start unless there is a position."
            ),
            Choice(
                "typing",
                ["rqlite", "lossless"],
                "`lossless` (the default here) or `rqlite`; see [Values](../server/http-api.md#values). In this "
                    + "stream, values are never converted according to the column's declared type."
            )
        );

    internal static OptionTable Webhook { get; } = new(WebhookName);

    internal static OptionTable ResumeWebhook { get; } =
        new(
            WebhookName,
            Count("from", "Continue after this position."),
            Flag("now", "Continue after the newest change.")
        );

    internal static OptionTable OpenSession { get; } =
        new(
            Duration(
                "lifetime",
                "1h",
                "How long the session lasts without a write: one hour by default, and one year at most."
            )
        );

    internal static OptionTable Log { get; } =
        new(
            Count("from", "The first index. If omitted, the latest entries are returned."),
            Count("count", "The number of entries. The default is 20 and the maximum is 1000.")
        );

    internal static OptionTable Archive { get; } =
        new(
            Flag(
                "brief",
                "Omit `bytes`, `groups` and `damaged`, which require listing the whole archive. Add this option "
                    + "if you poll the route."
            )
        );

    internal static OptionTable ArchiveSnapshot { get; } =
        new(
            Flag("accept_loss", "Stop reporting lost restore points."),
            Flag("no_encrypt", "Turn off the archive's encryption first. Rejected while a node has a key."),
            Redirect
        );

    internal static OptionTable ArchiveSearch { get; } =
        new(Duration("timeout", "1h", "The time limit. The default is 10m."));

    internal static OptionTable Activity { get; } =
        new(Duration("timeout", "2s", "How long to wait for the other members."));

    internal static OptionTable CancelActivity { get; } =
        new(
            Text(
                "id",
                "The ID from the list. The caller must be the user who started the work, or an administrator."
            ) with
            {
                IsRequired = true,
            }
        );

    internal static OptionTable RemoveUser { get; } =
        new(Text("name", "The name of the user.") with { IsRequired = true });

    internal static OptionTable RevokeToken { get; } = new(Text("id", "The token ID.") with { IsRequired = true });

    internal static OptionTable Challenge { get; } =
        new(
            Text("user", "The username.") with
            {
                Rule = Excludes("token"),
            },
            Text("token", "The ID of a token, instead of a username.") with
            {
                Rule = Excludes("secret"),
            },
            Text("secret", "The ID of the cluster secret, instead of a username.") with
            {
                Rule = Excludes("user"),
            }
        );

    internal static OptionTable Timeline { get; } =
        new(
            Count("count", "The number of events. The default is 500 and the maximum is 4000."),
            Count("before", "Return only events before this ID.")
        );

    internal static OptionTable Statements { get; } =
        new(
            Choice("order", ["total", "p99", "count", "last"], "The sort order. The default is total."),
            Count("count", "The number of statements. The default is 100.")
        );

    internal static OptionTable ListDatabases { get; } =
        new(
            Flag("noleader", "Return this node's list, which may be stale."),
            Flag("capacity", "Also report the node's limits and extensions.")
        );

    internal static OptionTable DropDatabase { get; } =
        new(
            Text("name", "The name of the database."),
            Text("id", "The ID, instead of the name. A retry with an ID can't drop a later database of the same name."),
            Flag("force", "Drop the database even if it has no quorum or can't be archived.")
        );
}
