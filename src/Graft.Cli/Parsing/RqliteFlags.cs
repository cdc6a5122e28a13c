namespace Graft.Cli;

/// <summary>
/// Maps the flags of rqlite's server to their graft equivalents. The rqlite migration guide lists them in a table, and
/// <c>graft start</c> prints the equivalent of each one that it is given.
/// </summary>
internal static class RqliteFlags
{
    private const string Timers = "nothing: --election-timeout is the only time that is set";
    private const string Certificates = "nothing: certificates are always checked, against --ca FILE";
    private const string Snapshots = "nothing: the log's size decides when a snapshot is taken";
    private const string Queue = "nothing: the queue is written every 50 ms, and holds its clients up when it's full";
    private const string Joining = "nothing: a node tries until it has joined";
    private const string Discovery = "-c HOST:PORT, where a name of DNS may stand";
    private const string Profiles = "nothing: dotnet-trace and dotnet-counters attach to a node that runs";
    private const string Reaping = "graft member remove NODE: no node is removed by itself";

    /// <summary>
    /// Keyed by flag name without leading hyphens, in the order of rqlite's own list (cmd/rqlited/flags.toml).
    /// </summary>
    internal static readonly OrderedDictionary<string, string> All = new(StringComparer.Ordinal)
    {
        ["extensions-path"] = "nothing: code has to be the same on all nodes, so no extensions are loaded",
        ["cdc-config"] = "GET /api/v1/events?log, which clients listen to",
        ["otlp-endpoint"] = "--otlp URL, such as http://localhost:4318",
        ["otlp-interval"] = "nothing: measurements are sent each minute",
        ["otlp-insecure"] = "--otlp http://…",
        ["otlp-no-verify"] = Certificates,
        ["otlp-ca-cert"] = "nothing: the system says whom to trust",
        ["otlp-cert"] = "nothing: no certificate is shown to a collector",
        ["otlp-key"] = "nothing: no certificate is shown to a collector",
        ["http-addr"] = "the address itself: graft start HOST:PORT. Clients and nodes share it",
        ["http-adv-addr"] = "--advertise HOST:PORT",
        ["http-allow-origin"] = "nothing on the command line: AllowedOrigins of ServerOptions",
        ["auth"] =
            "--secret-file FILE has everybody log in, and graft user import FILE makes the users of an auth file",
        ["auto-backup"] = "graft backup FILE, run by cron or a timer",
        ["auto-restore"] = "graft restore FILE",
        ["http-ca-cert"] = "--ca FILE",
        ["http-cert"] = "--cert FILE",
        ["http-key"] = "--key FILE",
        ["http-verify-client"] = "--require-cert",
        ["http-verify-common-name"] = "nothing: any certificate of --ca is taken",
        ["node-ca-cert"] = "--ca FILE",
        ["node-cert"] = "--cert FILE",
        ["node-key"] = "--key FILE",
        ["node-no-verify"] = Certificates,
        ["node-verify-client"] = "--require-cert",
        ["node-verify-server-name"] = "nothing: a certificate has to name the host that --advertise says",
        ["node-verify-common-name"] = "nothing: any certificate of --ca is taken",
        ["node-id"] = "--name NAME; a node draws its id itself",
        ["compress-snap-transport"] = "nothing: snapshots are sent as they are",
        ["raft-addr"] = "the address itself: graft start HOST:PORT. Clients and nodes share it",
        ["raft-adv-addr"] = "--advertise HOST:PORT",
        ["join"] = "-c HOST:PORT,…: members, at the addresses that clients use too",
        ["join-attempts"] = Joining,
        ["join-interval"] = Joining,
        ["join-as"] = "--secret-file FILE, the same on each node",
        ["bootstrap-expect"] = "--bootstrap on the first node; the others join it by -c HOST:PORT",
        ["bootstrap-expect-timeout"] = Joining,
        ["disco-mode"] = Discovery,
        ["disco-key"] = Discovery,
        ["disco-config"] = Discovery,
        ["fk"] = "--foreign-keys on, which is the default; without -fk it was off",
        ["db-max-ro-conns"] = "nothing on the command line: ReadersMax of SqliteOptions",
        ["auto-vacuum-int"] = "graft command VACUUM, run by cron or a timer",
        ["auto-optimize-int"] = "graft command ANALYZE, run by cron or a timer",
        ["raft-log-level"] = "--log-level LEVEL",
        ["raft-non-voter"] = "--learner",
        ["raft-snap"] = Snapshots,
        ["raft-snap-wal-size"] = Snapshots,
        ["raft-snap-int"] = Snapshots,
        ["raft-leader-lease-timeout"] = Timers,
        ["raft-heartbeat-timeout"] = "--election-timeout TIME",
        ["raft-commit-timeout"] = Timers,
        ["raft-election-timeout"] = "--election-timeout TIME",
        ["raft-apply-timeout"] = Timers,
        ["raft-remove-shutdown"] = "nothing: a removed node stops, unless 'graft member remove' has --keep-running",
        ["raft-cluster-remove-shutdown"] = "graft stop ADDRESS, which takes the node out of the cluster",
        ["raft-shutdown-stepdown"] = "nothing: a leader that stops hands over",
        ["raft-reap-node-timeout"] = Reaping,
        ["raft-reap-read-only-node-timeout"] = Reaping,
        ["cluster-connect-timeout"] = Timers,
        ["write-queue-capacity"] = Queue,
        ["write-queue-batch-size"] = Queue,
        ["write-queue-timeout"] = Queue,
        ["write-queue-tx"] = "?transaction of a request",
        ["cpu-profile"] = Profiles,
        ["mem-profile"] = Profiles,
        ["trace-profile"] = Profiles,
    };
}
