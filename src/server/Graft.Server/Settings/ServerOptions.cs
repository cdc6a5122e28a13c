using Graft.Network;
using Graft.Sqlite;
using Graft.Storage;
using Microsoft.Extensions.Logging;

namespace Graft.Server;

/// <summary>The configuration of a server. An invalid value fails startup before anything is written to disk.</summary>
public sealed class ServerOptions
{
    private const long DefaultRequestBytesMax = 96 << 20;

    // Stores the options shared with the node. The initializer sets the defaults that differ from the node's.
    private readonly NodeOptions _node = new()
    {
        Listen = new NodeAddress("127.0.0.1", 4001),
        OutagePatience = TimeSpan.FromSeconds(2),
    };

    private long? _requestBytesMax;
    private long? _requestsBytesMax;
    private bool? _foreignKeys;

    /// <summary>
    /// The directory for the node's log, snapshots and database. Only one process at a time can use it. Required.
    /// </summary>
    public string? DataDirectory
    {
        get => _node.DataDirectory;
        set => _node.DataDirectory = value;
    }

    /// <summary>The address to listen on, for both clients and other nodes. Port 0 picks any free port.</summary>
    /// <remarks>
    /// An address reachable from other machines requires <see cref="SecretFile"/> or
    /// <see cref="AllowAnonymousBeyondLoopback"/>, and <see cref="Tls"/> or <see cref="AllowNoTls"/>.
    /// </remarks>
    public NodeAddress Listen
    {
        get => _node.Listen;
        set => _node.Listen = value;
    }

    /// <summary>
    /// The address at which clients and other nodes reach this node, if it differs from <see cref="Listen"/>. Required
    /// if the node listens on 0.0.0.0 or [::].
    /// </summary>
    public NodeAddress? Advertised
    {
        get => _node.Advertised;
        set => _node.Advertised = value;
    }

    /// <summary>
    /// A display name for the node, used in lists and logs. Must be 1 to 63 letters, digits, dots, hyphens or
    /// underscores.
    /// </summary>
    public string? Name
    {
        get => _node.Name;
        set => _node.Name = value;
    }

    /// <summary>
    /// Whether to bootstrap a new cluster, with this node as its only member, if the data directory is empty. Has no
    /// effect if the directory already belongs to a cluster. Can't be combined with <see cref="Join"/> unless
    /// <see cref="WaitsForCluster"/> is set.
    /// </summary>
    public bool Found
    {
        get => _node.Found;
        set => _node.Found = value;
    }

    /// <summary>Addresses of an existing cluster to join if the data directory is empty.</summary>
    public IList<NodeAddress> Join => _node.Join;

    /// <summary>
    /// Whether a node with an empty data directory waits indefinitely for a cluster to join. The node polls the
    /// addresses in <see cref="Join"/>, which may be empty. The node bootstraps a cluster only if you run
    /// <c>graft bootstrap</c> or set <see cref="Found"/>, and only after every node in <see cref="Join"/> has reported
    /// that it has no data.
    /// </summary>
    public bool WaitsForCluster { get; set; }

    /// <summary>
    /// Called with a member's address before a node with <see cref="WaitsForCluster"/> joins. If the callback throws,
    /// startup fails and nothing has been written.
    /// </summary>
    public Func<NodeAddress, CancellationToken, Task>? BeforeJoin { get; set; }

    /// <summary>The kind of member to join as.</summary>
    public MemberKind JoinAs
    {
        get => _node.JoinAs;
        set => _node.JoinAs = value;
    }

    /// <summary>
    /// The TLS configuration for the whole port, covering HTTPS clients and connections between nodes. Null disables
    /// TLS.
    /// </summary>
    /// <remarks>
    /// With <see cref="TlsOptions.RequiresClientCertificate"/>, HTTP clients also need a certificate. With
    /// <see cref="TlsOptions.AllowsPlain"/>, plaintext connections are accepted too, so that you can enable TLS in a
    /// running cluster.
    /// </remarks>
    public TlsOptions? Tls
    {
        get => _node.Tls;
        set => _node.Tls = value;
    }

    /// <summary>
    /// The path of a file with the cluster secret, which must be at least 32 random characters and the same on every
    /// node. Setting this option enables authentication: every client must log in, and nodes authenticate each other
    /// with the secret. If null, authentication is off as long as no users exist.
    /// </summary>
    /// <remarks>
    /// The node reloads the file when it changes. To rotate the secret, list several secrets in the file, one per line
    /// (docs/operations/security.md).
    /// </remarks>
    public string? SecretFile
    {
        get => _node.SecretFile;
        set => _node.SecretFile = value;
    }

    /// <inheritdoc cref="NodeOptions.AllowAnonymousBeyondLoopback"/>
    public bool AllowAnonymousBeyondLoopback
    {
        get => _node.AllowAnonymousBeyondLoopback;
        set => _node.AllowAnonymousBeyondLoopback = value;
    }

    /// <inheritdoc cref="NodeOptions.AllowNoTls"/>
    public bool AllowNoTls
    {
        get => _node.AllowNoTls;
        set => _node.AllowNoTls = value;
    }

    /// <summary>
    /// The host names, without a port, that HTTP requests may use in addition to those of <see cref="Listen"/> and
    /// <see cref="Advertised"/>. <c>*</c> allows any.
    /// </summary>
    /// <remarks>
    /// This protects against DNS rebinding, where a web page points its own name at this machine. IP addresses and
    /// localhost are always accepted.
    /// </remarks>
    public IList<string> AllowedHosts { get; } = [];

    /// <summary>
    /// The domain under which the host name of an HTTP request selects a database, as in libSQL's server. With
    /// <c>db.example</c>, <c>shop.db.example</c> selects <c>shop</c>. With <c>none</c>, host names are ignored. If
    /// null, a request that selects no database is refused if the first label of its host name is a database's name.
    /// </summary>
    /// <remarks>The domain and all names under it are allowed hosts.</remarks>
    public string? DatabaseDomain { get; set; }

    /// <summary>
    /// The origins of web pages that may call this server from a browser (CORS), such as <c>https://admin.example</c>.
    /// <c>*</c> allows any.
    /// </summary>
    public IList<string> AllowedOrigins { get; } = [];

    /// <summary>
    /// The hosts that webhooks may call, each as <c>HOST</c> for any port or as <c>HOST:PORT</c>. If the list is empty,
    /// the node sends no webhook requests.
    /// </summary>
    public IList<string> WebhookHosts { get; } = [];

    /// <summary>
    /// Whether HTTP and gRPC requests without a <c>typing</c> option convert values as rqlite does: a string parameter
    /// such as <c>x'41'</c> is stored as a blob, and dates are returned in RFC 3339 format. Must be the same on every
    /// node.
    /// </summary>
    public bool RqliteTyping { get; set; }

    /// <summary>The access mode of the web console, which the server hosts at <c>/ui/</c>.</summary>
    public ConsoleMode ConsoleMode { get; set; }

    /// <summary>
    /// The maximum size of a request body, in bytes. Must be positive. If you don't set this option, the limit is the
    /// smaller of the default and <see cref="RequestsBytesMax"/>. The default leaves space for the largest write, 64
    /// MiB, which is 86 MiB in base64.
    /// </summary>
    public long RequestBytesMax
    {
        get => _requestBytesMax ?? Math.Min(DefaultRequestBytesMax, RequestsBytesMax);
        set => _requestBytesMax = value;
    }

    /// <summary>
    /// The maximum size of a database file that can be loaded, in bytes. Must be positive. During the load, the file
    /// needs space in <see cref="DataDirectory"/>.
    /// </summary>
    public long LoadBytesMax { get; set; } = Upload.SizeMax;

    /// <summary>
    /// The total memory for all request bodies, in bytes. Must be at least <see cref="RequestBytesMax"/>. When this
    /// memory budget is used up, the server rejects further requests as busy. Large responses have a separate budget of
    /// the same size. Each user may use up to three quarters of each budget. A user's share of the request budget is
    /// always enough for one body of the maximum size. Without authentication, the shares apply to each client address.
    /// If you don't set this option, it is an eighth of <see cref="MemoryBytes"/>, but at least 96 MiB and at most 256
    /// MiB.
    /// </summary>
    public long RequestsBytesMax
    {
        get => _requestsBytesMax ?? MemoryShares.Of(MemoryBytes).Requests;
        set => _requestsBytesMax = value;
    }

    /// <summary>
    /// The node's memory budget, in bytes. Must be at least 512 MiB. The budget limits SQLite's allocations, and sets
    /// the sizes of the node's buffers. A statement that needs more memory fails. The server doesn't limit the managed
    /// heap, which belongs to the application. Null disables the budget.
    /// </summary>
    public long? MemoryBytes { get; set; }

    /// <summary>The timeout of a request that has no <c>timeout</c> parameter. Must be positive.</summary>
    public TimeSpan DefaultTimeout
    {
        get => _node.DefaultTimeout;
        set => _node.DefaultTimeout = value;
    }

    /// <summary>
    /// How long a request waits when too few voters are reachable to elect a leader. The time counts from when the node
    /// lost its leader. After that time, waiting and new requests fail with status 503 and a message that names the
    /// missing voters. Must not be negative.
    /// </summary>
    /// <remarks>Two seconds are enough for a node to restart.</remarks>
    public TimeSpan OutagePatience
    {
        get => _node.OutagePatience;
        set => _node.OutagePatience = value;
    }

    /// <summary>
    /// The maximum number of HTTP client connections. Must be positive. The server lowers the maximum if the process's
    /// limit on open files is too low. At the maximum, the server accepts a new connection by closing a connection that
    /// has never authenticated, or else an idle connection. One client address may use up to three quarters of the
    /// maximum. Connections from other nodes don't count.
    /// </summary>
    public int HttpConnectionsMax { get; set; } = 4096;

    /// <summary>
    /// Whether to force a garbage collection after large responses, so that their memory is freed within seconds. This
    /// briefly pauses the whole process, so enable it only if the process is dedicated to the server.
    /// </summary>
    public bool CollectsGarbage { get; set; }

    /// <summary>
    /// The maximum number of writes in the write queue, which holds HTTP writes that have the <c>queue</c> parameter.
    /// Must be positive. When the queue is full, clients wait for space.
    /// </summary>
    public int QueueRequestsMax { get; set; } = 1024;

    /// <summary>
    /// How long the server keeps serving after shutdown begins, so that load balancers can remove the node. During this
    /// time <c>/readyz</c> fails and each response closes its connection. Must not be negative.
    /// </summary>
    public TimeSpan StopDelay { get; set; }

    /// <summary>
    /// How long shutdown waits for open transactions and requests in progress, and a planned leadership transfer for
    /// the holder of the write lock. Shutdown then waits up to the same time for requests that arrived meanwhile, and
    /// again for queued writes. Must not be negative.
    /// </summary>
    public TimeSpan DrainTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The address of an OpenTelemetry collector that receives metrics and traces by OTLP over HTTP, such as
    /// <c>http://localhost:4318</c>. Null disables the export.
    /// </summary>
    public Uri? OtlpCollector { get; set; }

    /// <summary>
    /// How often metrics are sent to the collector, unless <c>OTEL_METRIC_EXPORT_INTERVAL</c> is set. Must be between
    /// one second and one hour.
    /// </summary>
    public TimeSpan OtlpInterval { get; set; } = TimeSpan.FromSeconds(60);

    /// <summary>
    /// The location where all committed writes are archived for point-in-time recovery: a directory path,
    /// <c>s3://BUCKET/PREFIX?region=REGION</c> or <c>azure://ACCOUNT/CONTAINER/PREFIX</c>. Must be the same on every
    /// node. Null disables archiving.
    /// </summary>
    public string? Archive { get; set; }

    /// <summary>
    /// The path of a file with the archive's encryption key, a line of 64 hexadecimal digits. Must be the same on every
    /// node. Any additional lines in the file contain keys that were used earlier. Null disables encryption.
    /// </summary>
    public string? ArchiveKeyFile { get; set; }

    /// <summary>How far back the archive supports point-in-time recovery. Must be at least one day.</summary>
    public TimeSpan ArchiveRetention { get; set; } = TimeSpan.FromDays(30);

    /// <summary>Receives the logs of the node and the web server. Null disables logging.</summary>
    public ILoggerFactory? LoggerFactory { get; set; }

    /// <summary>
    /// The SQLite library to load, as a path or a name that the system can resolve. Must be the same version on every
    /// node. If null, the library bundled with Graft is used.
    /// </summary>
    public string? SqliteLibrary { get; set; }

    /// <inheritdoc cref="Sqlite.SqliteOptions.Extensions"/>
    public IList<SqliteExtension> Extensions { get; } = [];

    /// <summary>
    /// Whether a new cluster enforces foreign keys. If you don't set this option, the node uses its cluster's setting.
    /// To change the setting, start all members with the new value.
    /// </summary>
    public bool ForeignKeys
    {
        get => _foreignKeys ?? true;
        set => _foreignKeys = value;
    }

    /// <summary>
    /// The time zone that SQL uses for local time in a new cluster, or null for UTC. Ignored if the cluster already has
    /// a time zone. Use <see cref="SqliteDatabase.SetTimeZoneAsync"/> to change it.
    /// </summary>
    public SqlTimeZone? TimeZone { get; set; }

    /// <summary>
    /// The replication mode, which is always <see cref="ReplicationMode.Effects"/>. For
    /// <see cref="ReplicationMode.Statements"/>, a node that has data logs a warning, and a new node doesn't start.
    /// </summary>
    public ReplicationMode Replication { get; set; } = ReplicationMode.Effects;

    /// <summary>
    /// Creates a custom state machine to use instead of the SQLite database. Must be the same on every node. The SQL
    /// endpoints are then unavailable.
    /// </summary>
    public Func<IStateMachine>? StateMachine { get; set; }

    /// <summary>Called once with the node's options, to configure settings that this class doesn't expose.</summary>
    public Action<NodeOptions>? ConfigureNode { get; set; }

    /// <summary>
    /// The storage to use for the node's log and snapshots instead of <see cref="DataDirectory"/>. The server still
    /// requires <see cref="DataDirectory"/> for the database. Intended for a server whose data needn't be persistent.
    /// </summary>
    public IDisk? Disk { get; set; }

    internal ArchiveSettings ArchiveSettings => new(Archive, ArchiveKeyFile, ArchiveRetention, DataDirectory);

    /// <inheritdoc cref="NodeOptions.Protection"/>
    internal PortProtection Protection => _node.Protection;

    /// <summary>The operator's budget, which the host may have reduced to <see cref="MemoryBytes"/>.</summary>
    internal long? RequestedMemoryBytes { get; set; }

    /// <summary>For tests: the observer of the databases, which then execute each entry again.</summary>
    internal IWriterObserver? SqlObserver { get; set; }

    /// <summary>The node's newest SQL rule set. Tests lower it to write an older release's data.</summary>
    internal SqlRules SqlRules { get; set; } = RuleSets.Newest;

    /// <inheritdoc cref="Sqlite.SqliteOptions.StatementRules"/>
    internal SqlRules? StatementRules { get; set; }

    /// <inheritdoc cref="Sqlite.SqliteOptions.HoldsConversion"/>
    internal bool HoldsConversion { get; set; }

    /// <summary>SQLite's share of <see cref="MemoryBytes"/>; null if there is no budget.</summary>
    internal SqliteMemory? SqliteMemory =>
        MemoryBytes is not { } bytes ? null
        : field?.Shares.Total == bytes ? field
        : field = new SqliteMemory(new MemoryShares(bytes));

    private string Uploads => Path.Combine(DataDirectory ?? Path.GetTempPath(), "uploads");

    /// <summary>Deletes unfinished uploads left by a previous run.</summary>
    internal void DeleteUploads()
    {
        if (DataDirectory is not null && Directory.Exists(Uploads))
        {
            Directory.Delete(Uploads, recursive: true);
        }
    }

    /// <summary>Returns a new path for an uploaded file.</summary>
    internal string NewUpload()
    {
        if (OperatingSystem.IsWindows())
        {
            Directory.CreateDirectory(Uploads);
        }
        else
        {
            // Restrict access: an upload may contain the whole database, and the parent directory may predate this node
            // and have wider permissions.
            Directory.CreateDirectory(
                Uploads,
                UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute
            );
        }

        return Path.Combine(Uploads, Path.GetRandomFileName());
    }

    /// <summary>Creates the node's options.</summary>
    /// <param name="listens">The address that the server is listening on.</param>
    internal NodeOptions ToNodeOptions(NodeAddress listens)
    {
        NodeOptions node = _node.Copy();
        (node.Listen, node.ListedServers) = (listens, node.Join.Count + 1);
        node.HasDatabaseBackup = StateMachine is null;
        node.Logger = LoggerFactory?.CreateLogger("Graft");
        var shares = MemoryShares.Of(MemoryBytes);
        (node.ReceivedBytesMax, node.CallBytesMax) = (shares.Received, shares.Messages);
        node.HeapHasRoom = HeapLimit.OfProcess is { } heap ? heap.HasRoomForEntries : null;
        (node.EntryMemoryMax, node.SendQueuesBytesMax) = (shares.Buffers, shares.SendQueues);
        ConfigureNode?.Invoke(node);
        return node;
    }

    internal SqliteOptions SqliteOptions()
    {
        var options = new SqliteOptions
        {
            Directory = Path.Combine(DataDirectory!, "sqlite"),
            Library = SqliteLibrary,
            Extensions = [.. Extensions],
            TimeZone = TimeZone,
            Memory = SqliteMemory,
            Observer = SqlObserver,
            Rules = SqlRules,
            StatementRules = StatementRules,
            HoldsConversion = HoldsConversion,
        };
        return _foreignKeys is { } foreignKeys ? options with { ForeignKeys = foreignKeys } : options;
    }

    /// <summary>Returns why this node can't start with its <see cref="Replication"/>; null if it can.</summary>
    /// <param name="setting">The name of the option, flag or variable that has the value.</param>
    internal string? FindReplicationProblem(string setting) =>
        ReplicationModeNames.FindProblem(Replication, setting, () =>
            DataDirectory is not null && Directory.Exists(Path.Combine(DataDirectory, "log"))
        );

    /// <exception cref="ArgumentException">
    /// A value is out of range, or two settings conflict. The message lists all problems.
    /// </exception>
    internal void Validate(bool hasDisk)
    {
        List<string> errors = [];
        NodeOptions node = _node.Copy();
        if (WaitsForCluster)
        {
            // A waiting node may have both Found and Join. The responses of the nodes in Join decide which applies.
            node.Join.Clear();
        }

        try
        {
            node.ValidateWith(hasDisk, Protection);
        }
        catch (ArgumentException invalid)
        {
            errors.Add(invalid.Message);
        }

        Require(
            MemoryBytes is null or >= MemoryShares.TotalMin,
            $"MemoryBytes ({MemoryBytes}) must be at least {MemoryShares.TotalMin >> 20} MiB."
        );
        Require(
            DatabaseDomain is null || Server.DatabaseDomain.IsValid(DatabaseDomain),
            $"DatabaseDomain ({DatabaseDomain}) must be {Server.DatabaseDomain.Syntax}."
        );
        Require(
            new DatabaseDomain(DatabaseDomain).FindName((Advertised ?? Listen).Host) is null,
            $"DatabaseDomain ({DatabaseDomain}) contains this node's address, {Advertised ?? Listen}, which would "
                + "select a database. Use a separate domain for the databases."
        );
        Require(RequestBytesMax > 0, $"RequestBytesMax ({RequestBytesMax}) must be positive.");
        Require(LoadBytesMax > 0, $"LoadBytesMax ({LoadBytesMax}) must be positive.");
        Require(
            RequestsBytesMax >= RequestBytesMax,
            $"RequestsBytesMax ({RequestsBytesMax}) must be at least RequestBytesMax ({RequestBytesMax})."
        );
        string? replicationFault = FindReplicationProblem(nameof(Replication));
        Require(replicationFault is null, replicationFault ?? "");
        Require(HttpConnectionsMax > 0, $"HttpConnectionsMax ({HttpConnectionsMax}) must be positive.");
        foreach (string host in WebhookHosts)
        {
            Require(
                WebhookAllowList.IsValid(host),
                $"WebhookHosts ({host}) must be a host name or an IP address, optionally with a port."
            );
        }

        Require(QueueRequestsMax > 0, $"QueueRequestsMax ({QueueRequestsMax}) must be positive.");
        Require(DrainTimeout >= TimeSpan.Zero, $"DrainTimeout ({DrainTimeout}) must not be negative.");
        Require(StopDelay >= TimeSpan.Zero, $"StopDelay ({StopDelay}) must not be negative.");
        Require(
            OtlpCollector is null or { IsAbsoluteUri: true, Scheme: "http" or "https" },
            $"OtlpCollector ({OtlpCollector}) must be an HTTP or HTTPS URL, such as http://localhost:4318."
        );
        Require(
            OtlpInterval >= TimeSpan.FromSeconds(1) && OtlpInterval <= TimeSpan.FromHours(1),
            $"OtlpInterval ({OtlpInterval}) must be between one second and one hour."
        );
        Require(OtlpCollector is null || OtlpExport.FindError() is null, OtlpExport.FindError() ?? "");
        Require(
            ArchiveRetention >= TimeSpan.FromDays(1),
            $"ArchiveRetention ({ArchiveRetention}) must be at least one day."
        );
        string? archiveFault = ArchiveSettings.FindFault();
        Require(archiveFault is null, archiveFault ?? "");
        Require(
            Archive is null || StateMachine is null,
            "Archive and StateMachine can't both be set, because an archive can only be restored as a SQLite database."
        );
        if (errors.Count > 0)
        {
            throw new ArgumentException(string.Join(" ", errors), paramName: null);
        }

        void Require(bool holds, string rule)
        {
            if (!holds)
            {
                errors.Add(rule);
            }
        }
    }
}
