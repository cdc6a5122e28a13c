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
        "Nodes of the cluster, one or several with commas. A new node joins their cluster"
    )
    {
        Use = Both,
        IsOfCluster = true,
        Default = SeedList.Default,
    };

    internal static readonly Setting Output = new(
        "output",
        "GRAFT_OUTPUT",
        "--output",
        "How results are printed: table, wide, json, jsonl, csv or sheet"
    )
    {
        Default = "table",
    };
    internal static readonly Setting Timeout = new(
        "timeout",
        "GRAFT_TIMEOUT",
        "--timeout",
        "How long a whole command may take"
    )
    {
        Default = "5s",
    };
    internal static readonly Setting NoInput = new(
        "no-input",
        "GRAFT_NO_INPUT",
        "--no-input",
        "Never ask. A command that needs an answer fails instead"
    )
    {
        IsSwitch = true,
        Default = "false",
    };
    internal static readonly Setting Colour = new(
        "color",
        "GRAFT_COLOR",
        "--color",
        "Use colours: auto (at a terminal), always or never"
    )
    {
        Default = "auto",
    };
    internal static readonly Setting Context = new(
        "context",
        "GRAFT_CONTEXT",
        "--context",
        "The context to use, if a command names none"
    );
    internal static readonly Setting History = new(
        "history",
        "GRAFT_HISTORY",
        "",
        "File for the shell's history; 'off' for none"
    )
    {
        Default = "~/.local/state/graft/history",
    };
    internal static readonly Setting Pager = new(
        "pager",
        "GRAFT_PAGER",
        "",
        "Program for results that don't fit the terminal; 'off' for none"
    )
    {
        Default = "$PAGER, or less -FRSX",
    };

    internal static readonly Setting Token = new("token", "GRAFT_TOKEN", "--token", "A token to log in with")
    {
        IsOfCluster = true,
        IsSecret = true,
        Group = SettingGroup.Login,
    };
    internal static readonly Setting TokenFile = new(
        "token-file",
        "GRAFT_TOKEN_FILE",
        "--token-file",
        "A file with a token to log in with"
    )
    {
        IsOfCluster = true,
        IsPath = true,
        Group = SettingGroup.Login,
    };
    internal static readonly Setting User = new("user", "GRAFT_USER", "--user", "The user to log in as")
    {
        IsOfCluster = true,
        Group = SettingGroup.Login,
    };
    internal static readonly Setting Password = new("password", "GRAFT_PASSWORD", "", "That user's password")
    {
        IsOfCluster = true,
        IsSecret = true,
    };
    internal static readonly Setting PasswordFile = new(
        "password-file",
        "GRAFT_PASSWORD_FILE",
        "--password-file",
        "A file with that user's password"
    )
    {
        IsOfCluster = true,
        IsPath = true,
    };

    internal static readonly Setting SecretFile = new(
        "secret-file",
        "GRAFT_SECRET_FILE",
        "--secret-file",
        "File with the cluster's secret. A node that has one asks every client for a login"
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
        "Use TLS, and trust the authorities that the operating system trusts"
    )
    {
        Use = Both,
        IsOfCluster = true,
        IsSwitch = true,
        Default = "false",
    };

    internal static readonly Setting PlainLogin = new(
        "plain-login",
        "GRAFT_PLAIN_LOGIN",
        "--plain-login",
        "Without TLS, send the password or token itself to a node that takes no proof of it (version 0.1.0)"
    )
    {
        IsOfCluster = true,
        IsSwitch = true,
        Default = "false",
    };

    internal static readonly Setting Authority = new(
        "ca",
        "GRAFT_CA",
        "--ca",
        "Use TLS, and trust the authorities in this PEM file"
    )
    {
        Use = Both,
        IsOfCluster = true,
        IsPath = true,
    };
    internal static readonly Setting Certificate = new("cert", "GRAFT_CERT", "--cert", "Own certificate, PEM or PFX")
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
        "Key of that certificate, if it's in another file"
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
        "Where the node listens, for other nodes and for clients"
    )
    {
        Use = SettingUse.Nodes,
        Default = SeedList.Default,
    };
    internal static readonly Setting Advertise = new(
        "advertise",
        "GRAFT_ADVERTISE",
        "--advertise",
        "Where others reach the node, if that isn't where it listens"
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

    // GRAFT_NAME is taken: it holds the name that graft was invoked as, for suggested commands.
    internal static readonly Setting Name = new(
        "name",
        "GRAFT_NODE_NAME",
        "--name",
        "A name for the node, for graft status and other lists"
    )
    {
        Use = SettingUse.Nodes,
    };
    internal static readonly Setting Machine = new(
        "fsm",
        "GRAFT_FSM",
        "--fsm",
        "A program of your own in the place of SQLite, the same on every node"
    )
    {
        Use = SettingUse.Nodes,
    };

    internal static readonly Setting MachineProtocol = new(
        "fsm-protocol",
        "GRAFT_FSM_PROTOCOL",
        "--fsm-protocol",
        "once: that program runs once for each command; lines: it keeps running, and gets lines of JSON"
    )
    {
        Use = SettingUse.Nodes,
        Default = "once",
    };

    internal static readonly Setting Sqlite = new(
        "sqlite",
        "GRAFT_SQLITE",
        "start --sqlite",
        "An SQLite library by path or name, the same on every node; 'bundled' for the one that comes with graft"
    )
    {
        Use = Both,
        Default = BundledSqlite,
    };

    internal static readonly Setting ForeignKeys = new(
        "foreign-keys",
        "GRAFT_FOREIGN_KEYS",
        "--foreign-keys",
        "Whether a new cluster enforces foreign keys: on or off. Other nodes do as their cluster does"
    )
    {
        Use = SettingUse.Nodes,
        Default = "on",
    };

    internal static readonly Setting TimeZone = new(
        "time-zone",
        "GRAFT_TIME_ZONE",
        "--time-zone",
        "What SQL takes for local time in a new cluster, such as Europe/Berlin; 'graft configuration set' changes it"
    )
    {
        Use = SettingUse.Nodes,
        Default = "UTC",
    };

    internal static readonly Setting ElectionTimeout = new(
        "election-timeout",
        "GRAFT_ELECTION_TIMEOUT",
        "--election-timeout",
        "How long a node waits for a silent leader before it starts an election, the same on every node"
    )
    {
        Use = SettingUse.Nodes,
        Default = "500ms",
    };

    internal static readonly Setting AllowAnonymous = new(
        "allow-anonymous",
        "GRAFT_ALLOW_ANONYMOUS",
        "--allow-anonymous",
        "Accept other machines without a login. Any program that reaches the port may do everything"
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
        "Host names to which HTTP requests are accepted, several with commas; * for any. Addresses are always accepted"
    )
    {
        Use = SettingUse.Nodes,
    };

    internal static readonly Setting TrustProxy = new(
        "trust-proxy",
        "GRAFT_TRUST_PROXY",
        "--trust-proxy",
        "Proxies in front of the program of 'graft run', several with commas: their X-Forwarded- headers are believed"
    )
    {
        Use = SettingUse.Nodes,
    };

    internal static readonly Setting RequireCertificate = new(
        "require-cert",
        "GRAFT_REQUIRE_CERT",
        "--require-cert",
        "Accept only clients with a certificate of 'ca'"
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
        "Accept connections without TLS too, while you turn TLS on in a running cluster"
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
        "What the console may do: on (all that its user may), readonly, or off"
    )
    {
        Use = SettingUse.Nodes,
        Default = "on",
    };

    internal static readonly Setting StopDelay = new(
        "stop-delay",
        "GRAFT_STOP_DELAY",
        "--stop-delay",
        "How long a node that is stopped goes on serving first, while load balancers take it out"
    )
    {
        Use = SettingUse.Nodes,
        Default = "0s",
    };

    internal static readonly Setting LogLevel = new(
        "log-level",
        "GRAFT_LOG_LEVEL",
        "--log-level",
        "How much the node logs: trace, debug, info, warn, error or none"
    )
    {
        Use = SettingUse.Nodes,
        Default = "info",
    };
    internal static readonly Setting Otlp = new(
        "otlp",
        "OTEL_EXPORTER_OTLP_ENDPOINT",
        "--otlp",
        "Collector to which the node sends metrics and traces"
    )
    {
        Use = SettingUse.Nodes,
    };

    internal static readonly Setting Archive = new(
        "archive",
        "GRAFT_ARCHIVE",
        "--archive",
        "Folder or bucket to which all writes are archived, so that any moment can be restored; the same on each node"
    )
    {
        Use = SettingUse.Nodes,
    };

    internal static readonly Setting ArchiveKey = new(
        "archive-key",
        "GRAFT_ARCHIVE_KEY",
        "--archive-key",
        "File with the key that encrypts the archive"
    )
    {
        Use = SettingUse.Nodes,
        IsPath = true,
    };

    internal static readonly Setting ArchiveDays = new(
        "archive-days",
        "GRAFT_ARCHIVE_DAYS",
        "--archive-days",
        "For how many days any moment can be restored"
    )
    {
        Use = SettingUse.Nodes,
        Default = "30",
    };

    internal static readonly Setting[] All =
    [
        Cluster,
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
        PlainLogin,
        Listen,
        Advertise,
        Data,
        Name,
        Machine,
        MachineProtocol,
        Sqlite,
        ForeignKeys,
        TimeZone,
        ElectionTimeout,
        AllowAnonymous,
        AllowHost,
        RequireCertificate,
        AllowPlain,
        Page,
        StopDelay,
        TrustProxy,
        Archive,
        ArchiveKey,
        ArchiveDays,
        LogLevel,
        Otlp,
    ];

    internal static Setting? Find(string key) => Array.Find(All, setting => setting.Key == key);
}
