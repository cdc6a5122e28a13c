using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>
/// Defines all settings. docs/reference/environment.md and the file that <c>graft init</c> writes are generated from
/// these definitions.
/// </summary>
internal static class SettingCatalog
{
    internal const string BundledSqlite = "bundled";

    private const SettingUse Both = SettingUse.Commands | SettingUse.Nodes;

    internal static readonly Setting Cluster = new(
        "cluster",
        SeedList.Variable,
        "--cluster",
        "Comma-separated addresses of cluster nodes. A new node joins the cluster that they belong to"
    )
    {
        Use = Both,
        IsOfCluster = true,
        Default = SeedList.Default,
    };

    internal static readonly Setting Database = new("database", "GRAFT_DATABASE", "--database", "The database to use")
    {
        IsOfCluster = true,
        Default = "default",
    };

    internal static readonly Setting Output = new(
        "output",
        "GRAFT_OUTPUT",
        "--output",
        "Output format: table, wide, json, jsonl, csv or sheet"
    )
    {
        Default = "table",
    };
    internal static readonly Setting Timeout = new(
        "timeout",
        "GRAFT_TIMEOUT",
        "--timeout",
        "Timeout for each request. If unset, SQL writes and long operations get more time than the default"
    )
    {
        Default = "5s",
    };
    internal static readonly Setting NoInput = new(
        "no-input",
        "GRAFT_NO_INPUT",
        "--no-input",
        "Never prompt. A command that needs input fails instead"
    )
    {
        IsSwitch = true,
        Default = "false",
    };
    internal static readonly Setting Colour = new(
        "color",
        "GRAFT_COLOR",
        "--color",
        "When to use color: auto (on a terminal), always or never"
    )
    {
        Default = "auto",
    };
    internal static readonly Setting Context = new(
        "context",
        "GRAFT_CONTEXT",
        "--context",
        "The context to use when a command doesn't specify one"
    );
    internal static readonly Setting History = new(
        "history",
        "GRAFT_HISTORY",
        "",
        "History file for the SQL shell; 'off' disables history"
    )
    {
        Default = "~/.local/state/graft/history",
    };
    internal static readonly Setting Pager = new(
        "pager",
        "GRAFT_PAGER",
        "",
        "Pager for results that don't fit the terminal; 'off' disables paging"
    )
    {
        Default = "$PAGER, or less -FRSX",
    };

    internal static readonly Setting Token = new("token", "GRAFT_TOKEN", "--token", "Token to authenticate with")
    {
        IsOfCluster = true,
        IsSecret = true,
        Group = SettingGroup.Login,
    };
    internal static readonly Setting TokenFile = new(
        "token-file",
        "GRAFT_TOKEN_FILE",
        "--token-file",
        "File containing the token to authenticate with"
    )
    {
        IsOfCluster = true,
        IsPath = true,
        Group = SettingGroup.Login,
    };
    internal static readonly Setting User = new("user", "GRAFT_USER", "--user", "User to authenticate as")
    {
        IsOfCluster = true,
        Group = SettingGroup.Login,
    };
    internal static readonly Setting Password = new("password", "GRAFT_PASSWORD", "", "The user's password")
    {
        IsOfCluster = true,
        IsSecret = true,
    };
    internal static readonly Setting PasswordFile = new(
        "password-file",
        "GRAFT_PASSWORD_FILE",
        "--password-file",
        "File containing the user's password"
    )
    {
        IsOfCluster = true,
        IsPath = true,
    };

    internal static readonly Setting SecretFile = new(
        "secret-file",
        "GRAFT_SECRET_FILE",
        "--secret-file",
        "File containing the cluster secret. A node with a secret requires all clients to authenticate"
    )
    {
        Use = Both,
        IsOfCluster = true,
        IsPath = true,
        Group = SettingGroup.Login,
    };

    internal static readonly Setting Tls = new(
        "tls",
        "GRAFT_TLS",
        "--tls",
        "Use TLS, and trust the operating system's certificate authorities"
    )
    {
        Use = Both,
        IsOfCluster = true,
        IsSwitch = true,
        Default = "false",
    };

    internal static readonly Setting Authority = new(
        "ca",
        "GRAFT_CA",
        "--ca",
        "Use TLS, and trust the certificate authorities in this PEM file"
    )
    {
        Use = Both,
        IsOfCluster = true,
        IsPath = true,
    };
    internal static readonly Setting Certificate = new(
        "cert",
        "GRAFT_CERT",
        "--cert",
        "Certificate that this node or client presents (PEM or PFX)"
    )
    {
        Use = Both,
        IsOfCluster = true,
        IsPath = true,
        Group = SettingGroup.Certificate,
    };
    internal static readonly Setting Key = new(
        "key",
        "GRAFT_KEY",
        "--key",
        "Private key for the certificate, if stored in a separate file"
    )
    {
        Use = Both,
        IsOfCluster = true,
        IsPath = true,
        Group = SettingGroup.Certificate,
    };

    internal static readonly Setting Listen = new(
        "listen",
        "GRAFT_LISTEN",
        "start ADDRESS",
        "Address to listen on, for both other nodes and clients"
    )
    {
        Use = SettingUse.Nodes,
        Default = SeedList.Default,
    };
    internal static readonly Setting Advertise = new(
        "advertise",
        "GRAFT_ADVERTISE",
        "--advertise",
        "Address that other nodes and clients use to reach this node, if different from the listen address"
    )
    {
        Use = SettingUse.Nodes,
    };
    internal static readonly Setting Data = new("data", "GRAFT_DATA", "--data", "The node's data directory")
    {
        Use = SettingUse.Nodes,
        IsPath = true,
        Default = "graft-data/HOST-PORT",
    };

    // GRAFT_NAME is already used for the name that graft was invoked as, which appears in suggested commands.
    internal static readonly Setting Name = new(
        "name",
        "GRAFT_NODE_NAME",
        "--name",
        "Node name, shown by graft status and other commands"
    )
    {
        Use = SettingUse.Nodes,
    };
    internal static readonly Setting Machine = new(
        "fsm",
        "GRAFT_FSM",
        "--fsm",
        "External program to use as the state machine instead of SQLite. Must be the same on every node"
    )
    {
        Use = SettingUse.Nodes,
    };

    internal static readonly Setting MachineProtocol = new(
        "fsm-protocol",
        "GRAFT_FSM_PROTOCOL",
        "--fsm-protocol",
        "How the external state machine runs: once (one process per command) or lines (a long-running process that "
            + "exchanges JSON lines)"
    )
    {
        Use = SettingUse.Nodes,
        Default = "once",
    };

    internal static readonly Setting Sqlite = new(
        "sqlite",
        "GRAFT_SQLITE",
        "start --sqlite",
        "Path or name of the SQLite library, or 'bundled' for the one included with graft. "
            + "Must be the same on every node"
    )
    {
        Use = Both,
        Default = BundledSqlite,
    };

    internal static readonly Setting Extension = new(
        "extension",
        "GRAFT_EXTENSION",
        "start --extension",
        "Comma-separated SQLite extensions that databases may enable, each as NAME@VERSION=FILE"
    )
    {
        Use = Both,
    };

    internal static readonly Setting ForeignKeys = new(
        "foreign-keys",
        "GRAFT_FOREIGN_KEYS",
        "--foreign-keys",
        "Whether a new cluster enforces foreign keys: on or off. Nodes that join use the cluster's setting"
    )
    {
        Use = SettingUse.Nodes,
        Default = "on",
    };

    internal static readonly Setting TimeZone = new(
        "time-zone",
        "GRAFT_TIME_ZONE",
        "--time-zone",
        "Time zone that a new cluster uses for local time in SQL, such as Europe/Berlin. To change the time zone "
            + "later, run 'graft configuration set'"
    )
    {
        Use = SettingUse.Nodes,
        Default = "UTC",
    };

    internal static readonly Setting Replication = new(
        "replication",
        "GRAFT_REPLICATION",
        "--replication",
        "Replication mode, which is always effects"
    )
    {
        Use = SettingUse.Nodes,
        Default = ReplicationModeNames.Effects,
    };

    internal static readonly Setting ElectionTimeout = new(
        "election-timeout",
        "GRAFT_ELECTION_TIMEOUT",
        "--election-timeout",
        "How long a node waits without hearing from the leader before starting an election. "
            + "Use the same value on every node. If the timeout isn't set, 'graft run' uses 3s instead of the default"
    )
    {
        Use = SettingUse.Nodes,
        Default = "500ms",
    };

    internal static readonly Setting LeaderPriority = new(
        "leader-priority",
        "GRAFT_LEADER_PRIORITY",
        "--leader-priority",
        "The node's priority for leadership, from 0 to 1000. A healthy node takes over from a leader with a lower "
            + "priority"
    )
    {
        Use = SettingUse.Nodes,
        Default = "0",
    };

    internal static readonly Setting AllowAnonymous = new(
        "allow-anonymous",
        PortProtection.AllowAnonymousVariable,
        "--allow-anonymous",
        "Let a node without a cluster secret accept connections from other machines. Anyone who can reach the "
            + "port then has full access"
    )
    {
        Use = SettingUse.Nodes,
        IsSwitch = true,
        Default = "false",
    };

    internal static readonly Setting AllowNoTls = new(
        "allow-no-tls",
        PortProtection.AllowNoTlsVariable,
        "--allow-no-tls",
        "Let a node without a certificate accept connections from other machines. Passwords and all data then cross "
            + "the network unencrypted"
    )
    {
        Use = SettingUse.Nodes,
        IsSwitch = true,
        Default = "false",
    };

    internal static readonly Setting AllowHost = new(
        "allow-host",
        "GRAFT_ALLOW_HOST",
        "--allow-host",
        "Comma-separated host names to accept in HTTP requests, or * for any. IP addresses are always accepted"
    )
    {
        Use = SettingUse.Nodes,
    };

    internal static readonly Setting DatabaseDomain = new(
        "database-domain",
        "GRAFT_DATABASE_DOMAIN",
        "--database-domain",
        "The domain under which an HTTP request's host name selects a database, as in shop.DOMAIN, or none"
    )
    {
        Use = SettingUse.Nodes,
    };

    internal static readonly Setting RqliteTyping = new(
        "rqlite-typing",
        "GRAFT_RQLITE_TYPING",
        "--rqlite-typing",
        "Make typing=rqlite the default of HTTP requests: convert dates, and store a string such as x'41' as a blob"
    )
    {
        Use = SettingUse.Nodes,
        IsSwitch = true,
        Default = "false",
    };

    internal static readonly Setting AllowOrigin = new(
        "allow-origin",
        "GRAFT_ALLOW_ORIGIN",
        "--allow-origin",
        "Comma-separated origins whose web pages may call the node (CORS), such as https://app.example, or * for any"
    )
    {
        Use = SettingUse.Nodes,
    };

    internal static readonly Setting WebhookHost = new(
        "webhook-host",
        "GRAFT_WEBHOOK_HOST",
        "--webhook-host",
        "Comma-separated hosts that webhooks may call, each optionally with a port"
    )
    {
        Use = SettingUse.Nodes,
    };

    internal static readonly Setting TrustProxy = new(
        "trust-proxy",
        "GRAFT_TRUST_PROXY",
        "--trust-proxy",
        "Comma-separated addresses or networks of reverse proxies. 'graft run' trusts the X-Forwarded-* headers "
            + "in requests from these proxies"
    )
    {
        Use = SettingUse.Nodes,
    };

    internal static readonly Setting RequireCertificate = new(
        "require-cert",
        "GRAFT_REQUIRE_CERT",
        "--require-cert",
        "Require clients to present a certificate issued by the certificate authority in 'ca'"
    )
    {
        Use = SettingUse.Nodes,
        IsSwitch = true,
        Default = "false",
    };

    internal static readonly Setting AllowPlain = new(
        "allow-plain",
        "GRAFT_ALLOW_PLAIN",
        "--allow-plain",
        "Also accept connections without TLS. Use this setting while you enable TLS in a running cluster"
    )
    {
        Use = SettingUse.Nodes,
        IsSwitch = true,
        Default = "false",
    };

    internal static readonly Setting Page = new(
        "ui",
        "GRAFT_UI",
        "--ui",
        "Web console mode: on (limited only by the user's permissions), readonly or off"
    )
    {
        Use = SettingUse.Nodes,
        Default = "on",
    };

    internal static readonly Setting Memory = new(
        "memory",
        "GRAFT_MEMORY",
        "--memory",
        "A node's memory budget, such as 2GiB. If unset, the node uses the container's or machine's memory"
    )
    {
        Use = SettingUse.Nodes,
    };

    internal static readonly Setting StopDelay = new(
        "stop-delay",
        "GRAFT_STOP_DELAY",
        "--stop-delay",
        "How long a node keeps serving after it is asked to stop, so that load balancers can stop routing to it"
    )
    {
        Use = SettingUse.Nodes,
        Default = "0s",
    };

    internal static readonly Setting LogLevel = new(
        "log-level",
        "GRAFT_LOG_LEVEL",
        "--log-level",
        "Log level: trace, debug, info, warn, error or none"
    )
    {
        Use = SettingUse.Nodes,
        Default = "info",
    };
    internal static readonly Setting LogFormat = new(
        "log-format",
        "GRAFT_LOG_FORMAT",
        "--log-format",
        "Log format: text or json"
    )
    {
        Use = SettingUse.Nodes,
        Default = "text",
    };
    internal static readonly Setting Otlp = new(
        "otlp",
        "OTEL_EXPORTER_OTLP_ENDPOINT",
        "--otlp",
        "OpenTelemetry collector to send metrics and traces to"
    )
    {
        Use = SettingUse.Nodes,
    };

    internal static readonly Setting Archive = new(
        "archive",
        "GRAFT_ARCHIVE",
        "--archive",
        "Directory or bucket to archive all writes to, for point-in-time recovery. Use the same value on every node"
    )
    {
        Use = SettingUse.Nodes,
    };

    internal static readonly Setting ArchiveKey = new(
        "archive-key",
        "GRAFT_ARCHIVE_KEY",
        "--archive-key",
        "File containing the archive's encryption key"
    )
    {
        Use = SettingUse.Nodes,
        IsPath = true,
    };

    internal static readonly Setting ArchiveDays = new(
        "archive-days",
        "GRAFT_ARCHIVE_DAYS",
        "--archive-days",
        "Retention period for point-in-time recovery, in days"
    )
    {
        Use = SettingUse.Nodes,
        Default = "30",
    };

    internal static readonly Setting[] All =
    [
        Cluster,
        Database,
        Output,
        Timeout,
        NoInput,
        Colour,
        Context,
        History,
        Pager,
        Token,
        TokenFile,
        User,
        Password,
        PasswordFile,
        SecretFile,
        Tls,
        Authority,
        Certificate,
        Key,
        Listen,
        Advertise,
        Data,
        Name,
        Machine,
        MachineProtocol,
        Sqlite,
        Extension,
        ForeignKeys,
        TimeZone,
        Replication,
        ElectionTimeout,
        LeaderPriority,
        AllowAnonymous,
        AllowNoTls,
        AllowHost,
        DatabaseDomain,
        RqliteTyping,
        AllowOrigin,
        WebhookHost,
        RequireCertificate,
        AllowPlain,
        Page,
        Memory,
        StopDelay,
        TrustProxy,
        Archive,
        ArchiveKey,
        ArchiveDays,
        LogLevel,
        LogFormat,
        Otlp,
    ];

    internal static Setting? Find(string key) => Array.Find(All, setting => setting.Key == key);

    /// <summary>
    /// Returns the protective settings: those without which a node or command would silently lose protection or data,
    /// or use another cluster or directory. A template with an unset variable must not turn them off.
    /// </summary>
    internal static Setting[] ProtectiveFor(SettingUse use)
    {
        Setting[] ofAll = [Cluster, Tls, Authority, Certificate, ArchiveKey];
        return use == SettingUse.Nodes
            ? [.. ofAll, SecretFile, RequireCertificate, Page, Data, Machine, Archive, ArchiveDays]
            : ofAll;
    }

    /// <summary>The settings whose value is a comma-separated list.</summary>
    internal static Setting[] Lists => [Cluster, Extension, AllowHost, AllowOrigin, WebhookHost, TrustProxy];

    /// <summary>The settings that name a file with a secret.</summary>
    internal static Setting[] SecretFiles => [TokenFile, PasswordFile, SecretFile, Key, ArchiveKey];
}
