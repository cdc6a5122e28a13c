namespace Graft.Cli;

/// <summary>
/// Maps the flags of rqlite's server to their graft equivalents. <c>graft start</c> prints the equivalent of each
/// rqlite flag on the command line.
/// </summary>
internal static class RqliteFlags
{
    private const string Timers = "none; --election-timeout is the only configurable timeout";
    private const string Certificates = "none; certificates are always verified against --ca FILE";
    private const string Snapshots = "none; snapshots are triggered by the size of the log";
    private const string Queue = "none; the queue is flushed every 50 ms, and blocks clients while full";
    private const string Joining = "none; a node retries until it has joined";
    private const string Discovery = "-c HOST:PORT, where HOST can be a DNS name";
    private const string Profiles = "none; attach dotnet-trace or dotnet-counters to a running node";
    private const string Reaping = "graft member remove NODE; nodes are never removed automatically";

    /// <summary>
    /// Keyed by flag name without leading hyphens, in the order of rqlite's own list (cmd/rqlited/flags.toml).
    /// </summary>
    internal static readonly OrderedDictionary<string, string> All = new(StringComparer.Ordinal)
    {
        ["extensions-path"] = "--extension NAME@VERSION=FILE for each file; see graft help extensions",
        ["cdc-config"] = "graft configuration set changes=on, then graft changes or graft webhook add",
        ["otlp-endpoint"] = "--otlp URL, such as http://localhost:4318",
        ["otlp-interval"] = "none; metrics are exported every minute",
        ["otlp-insecure"] = "--otlp http://…",
        ["otlp-no-verify"] = "none; the collector's certificate is always verified",
        ["otlp-ca-cert"] = "none; the operating system's trust store is used",
        ["otlp-cert"] = "none; no client certificate is sent to the collector",
        ["otlp-key"] = "none; no client certificate is sent to the collector",
        ["http-addr"] = "graft start HOST:PORT; clients and nodes share one address",
        ["http-adv-addr"] = "--advertise HOST:PORT",
        ["http-allow-origin"] = "--allow-origin URL",
        ["auth"] =
            "--secret-file FILE to require authentication, and graft user import FILE to create users "
            + "from an auth file",
        ["auto-backup"] = "graft backup FILE, run by cron or a timer",
        ["auto-restore"] = "graft restore FILE",
        ["http-ca-cert"] = "--ca FILE",
        ["http-cert"] = "--cert FILE",
        ["http-key"] = "--key FILE",
        ["http-verify-client"] = "--require-cert",
        ["http-verify-common-name"] = "none; any certificate issued by a CA in --ca is accepted",
        ["node-ca-cert"] = "--ca FILE",
        ["node-cert"] = "--cert FILE",
        ["node-key"] = "--key FILE",
        ["node-no-verify"] = Certificates,
        ["node-verify-client"] = "--require-cert",
        ["node-verify-server-name"] = "none; a certificate must be valid for the host in --advertise",
        ["node-verify-common-name"] = "none; any certificate issued by a CA in --ca is accepted",
        ["node-id"] = "--name NAME; the node ID is generated automatically",
        ["compress-snap-transport"] = "none; snapshots are sent uncompressed",
        ["raft-addr"] = "graft start HOST:PORT; clients and nodes share one address",
        ["raft-adv-addr"] = "--advertise HOST:PORT",
        ["join"] = "-c HOST:PORT,… to join a cluster; use the same addresses as clients do",
        ["join-attempts"] = Joining,
        ["join-interval"] = Joining,
        ["join-as"] = "--secret-file FILE, the same on each node",
        ["bootstrap-expect"] = "--bootstrap on the first node; the other nodes join with -c HOST:PORT",
        ["bootstrap-expect-timeout"] = Joining,
        ["disco-mode"] = Discovery,
        ["disco-key"] = Discovery,
        ["disco-config"] = Discovery,
        ["fk"] = "--foreign-keys on, which is the default (rqlite's default is off)",
        ["db-max-ro-conns"] = "none on the command line; set SqliteOptions.ReadersMax in code",
        ["auto-vacuum-int"] = "graft command VACUUM, run by cron or a timer",
        ["auto-optimize-int"] = "graft configuration set optimize-interval=24h, the default of new clusters",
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
        ["raft-remove-shutdown"] =
            "none; a removed node shuts down, unless you pass --keep-running to 'graft member remove'",
        ["raft-cluster-remove-shutdown"] = "graft stop ADDRESS, which removes the node from the cluster",
        ["raft-shutdown-stepdown"] = "none; a leader transfers leadership when it shuts down",
        ["raft-reap-node-timeout"] = Reaping,
        ["raft-reap-read-only-node-timeout"] = Reaping,
        ["cluster-connect-timeout"] = Timers,
        ["write-queue-capacity"] = Queue,
        ["write-queue-batch-size"] = Queue,
        ["write-queue-timeout"] = Queue,
        ["write-queue-tx"] = "the ?transaction query parameter of a request",
        ["cpu-profile"] = Profiles,
        ["mem-profile"] = Profiles,
        ["trace-profile"] = Profiles,
    };
}
