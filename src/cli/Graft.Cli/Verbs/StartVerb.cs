using System.CommandLine;
using System.Globalization;
using Graft.Archive;
using Graft.Network;
using Graft.Server;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary><c>graft start</c>.</summary>
internal static class StartVerb
{
    // The limit for --stop-delay. The rest of the shutdown must also fit within GraftProgram.TerminationTimeout.
    private static readonly TimeSpan DelayMax = TimeSpan.FromSeconds(15);

    // The same limits as in NodeOptions. Checked here because a node that is waiting to join a cluster would only
    // detect a bad value much later.
    private static readonly TimeSpan ElectionMin = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan ElectionMax = TimeSpan.FromMinutes(1);

    private static readonly Argument<string?> Address = new("address")
    {
        Description = $"The host:port to listen on for nodes and clients (default {SeedList.Default})",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private static readonly Option<string?> Data = new("--data")
    {
        Description = "The node's data directory (default graft-data/HOST-PORT)",
        HelpName = "dir",
    };
    private static readonly Option<string?> Advertise = new("--advertise")
    {
        Description = "Address that other nodes and clients connect to, if different from the listen address",
        HelpName = "host:port",
    };
    private static readonly Option<bool> Bootstrap = new("--bootstrap")
    {
        Description = "Create a new cluster. Same as -c with the node's listen address",
    };
    private static readonly Option<bool> NoBootstrap = new("--no-bootstrap")
    {
        Description = "Never create a cluster. Join an existing one, or wait for graft bootstrap",
    };
    private static readonly Option<bool> ForceNew = new("--force-new")
    {
        Description = "Create a new cluster even if an existing cluster has a member at this node's address",
    };
    private static readonly Option<string?> Election = new("--election-timeout")
    {
        Description =
            "How long a node waits without hearing from the leader before starting an election. "
            + "Use the same value on every node (default 3s for graft run, otherwise 500ms)",
        HelpName = "time",
    };
    private static readonly Option<string?> Name = new("--name")
    {
        Description = "A name for the node, shown in graft status and other output (default node-XXXXXX)",
        HelpName = "name",
    };
    private static readonly Option<bool> AllowAnonymous = new("--allow-anonymous")
    {
        Description =
            "Accept connections from other machines without authentication (no --secret-file). "
            + "Anyone who can reach the port has full access",
    };
    private static readonly Option<bool> AllowNoTls = new("--allow-no-tls")
    {
        Description =
            "Accept connections from other machines without TLS (no --cert). "
            + "Passwords and all data cross the network unencrypted",
    };

    private static readonly Option<string?> Machine = new("--fsm")
    {
        Description = "Use this program as the state machine instead of SQLite. Must be the same on every node",
        HelpName = "program",
    };
    private static readonly Option<string?> Protocol = Globals.Choice(
        "--fsm-protocol",
        null,
        "How to run the --fsm program: once per command (once, the default), or as a long-running process that "
            + "exchanges JSON lines (lines)",
        "once",
        "lines"
    );
    private static readonly Option<string?> Sqlite = new("--sqlite")
    {
        Description = "Path or name of the SQLite library to use. Must be the same on every node (default bundled)",
        HelpName = "library",
    };
    private static readonly Option<string?> Keys = Globals.Choice(
        "--foreign-keys",
        null,
        "Whether a new cluster enforces foreign keys (default on)",
        "on",
        "off"
    );
    private static readonly Option<string?> Zone = new("--time-zone")
    {
        Description = "Time zone for 'localtime' in SQL in a new cluster, such as Europe/Berlin",
        HelpName = "zone",
    };

    private static readonly Option<string?> Replication = Globals.Choice(
        "--replication",
        null,
        "Replication mode, which is always effects",
        ReplicationModeNames.Effects
    );

    private static readonly Option<bool> RequireCert = new("--require-cert")
    {
        Description = "Require clients to present a certificate signed by a certificate authority in the --ca file",
    };
    private static readonly Option<bool> AllowPlain = new("--allow-plain")
    {
        Description = "Also accept connections without TLS, while you enable TLS in a running cluster",
    };
    private static readonly Option<string?> Page = Globals.Choice(
        "--ui",
        null,
        "Web console access: on (default; limited only by the user's permissions), readonly or off",
        "on",
        "readonly",
        "off"
    );

    private static readonly Option<bool> RqliteTyping = new("--rqlite-typing")
    {
        Description = "Convert dates and strings such as x'41' in HTTP requests and responses, as rqlite does",
    };

    private static readonly Option<string?> Delay = new("--stop-delay")
    {
        Description =
            "How long to keep serving during shutdown, so that load balancers can drain the node (default 0s, "
            + "at most 15s)",
        HelpName = "time",
    };

    private static readonly Option<string?> Otlp = new("--otlp")
    {
        Description = "Send metrics and traces to this OpenTelemetry collector (or set OTEL_EXPORTER_OTLP_ENDPOINT)",
        HelpName = "url",
    };
    private static readonly Option<string?> Archive = new("--archive")
    {
        Description =
            "Archive all writes to this directory, s3://BUCKET/PREFIX?region=REGION or "
            + "azure://ACCOUNT/CONTAINER/PREFIX",
        HelpName = "url",
    };

    private static readonly Option<string?> ArchiveKey = new("--archive-key")
    {
        Description = "Encrypt the archive with the key in this file (64 hexadecimal digits)",
        HelpName = "file",
    };

    private static readonly Option<string?> ArchiveDays = new("--archive-days")
    {
        Description = "Archive retention in days, for point-in-time recovery (default 30)",
        HelpName = "days",
    };

    private static readonly Option<bool> Tied = new("--tied") { Hidden = true };

    /// <summary>The options that <c>graft start</c> and <c>graft run</c> have in common.</summary>
    internal static IReadOnlyList<Option> OptionsOfNodes =>
        [
            Data,
            Name,
            Advertise,
            AllowAnonymous,
            AllowNoTls,
            AllowFlags.Host,
            AllowFlags.Origin,
            RqliteTyping,
            RequireCert,
            AllowPlain,
            Election,
            PriorityFlag.Option,
            Page,
            MemoryFlag.Option,
            Delay,
            LogFlags.Level,
            LogFlags.Format,
            Otlp,
            Archive,
            ArchiveKey,
            ArchiveDays,
            Tied,
        ];

    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var verb = new GraftVerb(VerbNames.Start, "Start a cluster node", VerbGroup.Membership)
        {
            Arguments = { Address },
            Options =
            {
                Data,
                Name,
                Advertise,
                AllowAnonymous,
                AllowNoTls,
                AllowFlags.Host,
                AllowFlags.DatabaseDomain,
                AllowFlags.Origin,
                AllowFlags.WebhookHost,
                RqliteTyping,
                RequireCert,
                AllowPlain,
                Bootstrap,
                NoBootstrap,
                ForceNew,
                RoleFlags.Learner,
                RoleFlags.Witness,
                Machine,
                Protocol,
                Sqlite,
                ExtensionFlag.Option,
                Keys,
                Zone,
                Replication,
                Election,
                PriorityFlag.Option,
                Page,
                MemoryFlag.Option,
                Delay,
                Archive,
                ArchiveKey,
                ArchiveDays,
                LogFlags.Level,
                LogFlags.Format,
                Otlp,
                Tied,
            },
            Examples =
            [
                "graft start 127.0.0.1:8080 -c 127.0.0.1:8080     create a cluster",
                "graft start 127.0.0.1:8081 -c 127.0.0.1:8080     join it",
                "graft start 10.0.0.5:8080 --secret-file secret --cert node.pem --ca ca.pem",
            ],
            Remarks =
            [
                "To create a cluster, start the first node and pass its listen address to -c. To",
                "add a node, start it and pass the address of a running node to -c. To restart a",
                "node, repeat the command that you first started it with. A node runs until it",
                "receives Ctrl+C or SIGTERM, and remains a member of the cluster while stopped.",
                "To remove a node from the cluster, use graft stop.",
                "If a service manager such as systemd starts the nodes, add --no-bootstrap, and",
                "create the cluster once with graft bootstrap. The --no-bootstrap flag prevents a",
                "node that has lost its disk from creating a second cluster.",
            ],
        };
        return verbs.With(verb, RunAsync);
    }

    private static async Task<int> RunAsync(Invocation run, CancellationToken cancellation)
    {
        NodeStart read = Read(run);
        Validate(run, read.Server);
        return await ServedNode.RunAsync(run, read, cancellation);
    }

    /// <summary>Builds the node's startup configuration from the command line.</summary>
    internal static NodeStart Read(Invocation run) => Read(run, ReadListen(run));

    /// <summary>Builds the startup configuration for a listen address that the caller has determined.</summary>
    internal static NodeStart Read(Invocation run, NodeAddress listen, Func<NodeAddress?>? findAdvertised = null)
    {
        ParseResult typed = run.Typed;
        NodeAddress? advertised = run.Text(Advertise, SettingCatalog.Advertise) is { } advertiseText
            ? SeedList.ReadOne(advertiseText, run.SourceOf(Advertise, SettingCatalog.Advertise))
            : findAdvertised?.Invoke();
        (bool bootstraps, var join) = NodeStart.Decide(
            listen,
            advertised,
            run.Seeds.Addresses,
            typed.GetValue(NoBootstrap) ? false
                : typed.GetValue(Bootstrap) ? true
                : null
        );
        ProgramMachine? program = ReadProgram(run);
        string data = run.Text(Data, SettingCatalog.Data) ?? NodeStart.DefaultData(listen);
        ServerOptions server = NodeStart.NewServer(data, listen);
        server.Advertised = advertised;
        server.Found = bootstraps;
        server.Name = run.Text(Name, SettingCatalog.Name);
        server.AllowAnonymousBeyondLoopback = run.IsOn(AllowAnonymous, SettingCatalog.AllowAnonymous);
        server.AllowNoTls = run.IsOn(AllowNoTls, SettingCatalog.AllowNoTls);
        server.SecretFile = run.SecretFile;
        server.Tls = ReadTls(run);
        server.JoinAs = RoleFlags.Read(typed);
        server.StateMachine = program is null ? null : program.Create;
        string? library = run.Text(Sqlite, SettingCatalog.Sqlite);
        server.SqliteLibrary = library == SettingCatalog.BundledSqlite ? null : library;
        server.TimeZone = run.Text(Zone, SettingCatalog.TimeZone) is { Length: > 0 } zone
            ? ClusterTimeZone.Find(zone, run.SourceOf(Zone, SettingCatalog.TimeZone))
            : null;
        server.OtlpCollector = ReadUrl(run.Text(Otlp, SettingCatalog.Otlp), run.SourceOf(Otlp, SettingCatalog.Otlp));
        server.ArchiveRetention = ReadDays(run);
        server.Archive = ReadArchive(run);
        server.ArchiveKeyFile = run.Text(ArchiveKey, SettingCatalog.ArchiveKey);
        server.ConsoleMode = ReadPage(run);
        server.RqliteTyping = run.IsOn(RqliteTyping, SettingCatalog.RqliteTyping);
        server.MemoryBytes = MemoryFlag.Read(run);
        server.StopDelay = ReadDelay(run);
        if (ReadKeys(run) is { } keys)
        {
            // If the setting is absent, the node adopts the cluster's value.
            server.ForeignKeys = keys;
        }

        if (run.Text(Replication, SettingCatalog.Replication) is { } mode)
        {
            string source = run.SourceOf(Replication, SettingCatalog.Replication);
            server.Replication = ClusterReplication.Parse(mode, source);
            if (program is not null && server.Replication == ReplicationMode.Effects)
            {
                throw Failure.Usage($"{source}: effects requires SQLite, so it excludes --fsm");
            }

            if (server.FindReplicationProblem(source) is { } problem)
            {
                throw Failure.Usage(problem.TrimEnd('.'));
            }
        }

        bool isForced = typed.GetValue(ForceNew);
        TimeSpan? election = ReadElection(run);
        server.ConfigureNode += node =>
        {
            node.ForceNew = isForced;
            node.ElectionTimeout = election ?? node.ElectionTimeout;
        };

        // Ignore the default seed, which is a loopback address, for a --no-bootstrap node on a non-loopback address.
        // The node would wait for that seed forever, and no cluster could be created. So would a restored node.
        bool wouldWait = (typed.GetValue(NoBootstrap) && !listen.IsLoopback) || RestoredDirectory.IsAt(data);
        foreach (NodeAddress seed in wouldWait && run.Seeds.IsDefault ? [] : join)
        {
            server.Join.Add(seed);
        }

        Array.ForEach(ExtensionFlag.Read(run), server.Extensions.Add);
        AllowFlags.Apply(run, server);
        PriorityFlag.Apply(run, server);
        return new NodeStart(server, program)
        {
            Level = LogFlags.ReadLevel(run),
            LogsJson = LogFlags.IsJson(run),
            IsTied = typed.GetValue(Tied),
        };
    }

    private static TimeSpan ReadDelay(Invocation run)
    {
        string text = run.Text(Delay, SettingCatalog.StopDelay) ?? "0s";
        return Durations.TryParse(text, out TimeSpan delay) && delay >= TimeSpan.Zero && delay <= DelayMax
            ? delay
            : throw Failure.Usage(
                $"{run.SourceOf(Delay, SettingCatalog.StopDelay)}: expected a duration of at most "
                    + $"{Durations.Format(DelayMax)}, found '{text}'"
            );
    }

    private static string? ReadArchive(Invocation run)
    {
        string? text = run.Text(Archive, SettingCatalog.Archive);
        string? error = null;
        return text is null || ArchiveUrl.Parse(text, out error) is not null
            ? text
            : throw Failure.Usage($"{run.SourceOf(Archive, SettingCatalog.Archive)}: {error!.TrimEnd('.')}");
    }

    private static TimeSpan ReadDays(Invocation run)
    {
        string text = run.Text(ArchiveDays, SettingCatalog.ArchiveDays) ?? "30";
        return
            int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int days)
            && days is > 0 and < 36_500
            ? TimeSpan.FromDays(days)
            : throw Failure.Usage(
                $"{run.SourceOf(ArchiveDays, SettingCatalog.ArchiveDays)}: "
                    + $"expected a number of days from 1 to 36499, found '{text}'"
            );
    }

    internal static TimeSpan? ReadElection(Invocation run)
    {
        if (run.Text(Election, SettingCatalog.ElectionTimeout) is not { } text)
        {
            return null;
        }

        string source = run.SourceOf(Election, SettingCatalog.ElectionTimeout);
        TimeSpan election = Invocation.ReadDuration(text, source);
        return election >= ElectionMin && election <= ElectionMax
            ? election
            : throw Failure.Usage(
                $"{source}: expected a duration from {Durations.Format(ElectionMin)} to "
                    + $"{Durations.Format(ElectionMax)}, "
                    + $"found {Durations.Format(election)}"
            );
    }

    /// <summary>Returns whether to enforce foreign keys, or null if the setting is absent.</summary>
    internal static bool? ReadKeys(Invocation run) =>
        run.Text(Keys, SettingCatalog.ForeignKeys) switch
        {
            null => null,
            { Length: > 0 } text when SwitchText.TryRead(text) is { } isOn => isOn,
            var other => throw Failure.Usage(
                $"{run.SourceOf(Keys, SettingCatalog.ForeignKeys)}: expected on or off, found '{other}'"
            ),
        };

    private static ConsoleMode ReadPage(Invocation run) =>
        run.Text(Page, SettingCatalog.Page) switch
        {
            null => ConsoleMode.On,
            "readonly" => ConsoleMode.ReadOnly,
            { Length: > 0 } text when SwitchText.TryRead(text) is { } isOn => isOn ? ConsoleMode.On : ConsoleMode.Off,
            var other => throw Failure.Usage(
                $"{run.SourceOf(Page, SettingCatalog.Page)}: expected on, readonly or off, found '{other}'"
            ),
        };

    private static ProgramMachine? ReadProgram(Invocation run)
    {
        string protocol = run.Text(Protocol, SettingCatalog.MachineProtocol) ?? "once";
        return protocol is not ("once" or "lines")
                ? throw Failure.Usage(
                    $"{run.SourceOf(Protocol, SettingCatalog.MachineProtocol)}: "
                        + $"expected once or lines, found '{protocol}'"
                )
            : run.Text(Machine, SettingCatalog.Machine) is { } path
                ? ProgramMachine.Find(path, protocol == "lines", run.SourceOf(Machine, SettingCatalog.Machine))
            : null;
    }

    private static Uri? ReadUrl(string? text, string source) =>
        string.IsNullOrEmpty(text) ? null
        : Uri.TryCreate(text, UriKind.Absolute, out Uri? url) && url.Scheme is "http" or "https" ? url
        : throw Failure.Usage($"{source}: expected a URL such as http://localhost:4318, found '{text}'");

    // The server validates these options too, but the server's error messages are written for library users.
    internal static void Validate(Invocation run, ServerOptions start)
    {
        string verb = run.Typed.CommandResult.Command.Name;
        if (start.Name is { } name && !NodeAddress.IsName(name))
        {
            throw Failure.Usage(
                $"{run.SourceOf(Name, SettingCatalog.Name)}: expected 1 to {NodeAddress.NameMax} letters, digits, "
                    + "dots, hyphens or underscores, "
                    + $"found '{name}'"
            );
        }

        if (start.SecretFile is { Length: > 0 } secret && !File.Exists(secret))
        {
            throw new FailureException(
                new Failure(FailureCode.Usage, $"secret file '{secret}' does not exist")
                {
                    Facts =
                    [
                        "every node must have a file that contains the cluster secret",
                        "copy the file from another node, or generate a secret for a new cluster",
                    ],
                    Hints = [$"openssl rand -hex 32 > {ShellWord.Of(secret)}"],
                }
            );
        }

        if (start.Protection != default)
        {
            throw new FailureException(DescribeUnprotected(start.Listen, start.Protection));
        }

        RoleFlags.Validate(start);
        ExtensionProbe.Check(start);
        if (start.Listen.IsAny && start.Advertised is null)
        {
            throw new FailureException(
                new Failure(
                    FailureCode.Usage,
                    $"--advertise is required, because {start.Listen} is a wildcard address that other nodes "
                        + "can't connect to"
                )
                {
                    Hints = [$"graft {verb} {start.Listen} --advertise HOST:{start.Listen.Port}"],
                }
            );
        }

        if (DataDirectory.IsNew(start.DataDirectory!))
        {
            ValidateBootstrapFlags(run, start);
        }
    }

    private static Failure DescribeUnprotected(NodeAddress listen, PortProtection port)
    {
        List<string> facts = [];
        if (port.LacksAuthentication)
        {
            facts.Add("use --secret-file FILE to require authentication");
            facts.Add("or use --allow-anonymous to give full access to anyone who can reach the port");
        }

        if (port.LacksTls)
        {
            facts.Add("use --cert, --key and --ca to encrypt all connections");
            facts.Add($"or on a trusted network, use --allow-no-tls or set {SettingCatalog.AllowNoTls.Variable}=true");
        }

        (string off, string flags) = port switch
        {
            { LacksTls: false } => ("authentication is", "--secret"),
            { LacksAuthentication: false } => ("TLS is", $"--cert {(listen.IsAny ? "HOST" : listen.Host)}"),
            _ => ("authentication and TLS are", $"--secret --cert {(listen.IsAny ? "HOST" : listen.Host)}"),
        };
        return new Failure(FailureCode.Usage, $"{listen} is reachable from other machines, but {off} off")
        {
            Facts = [.. facts],
            Hints = [$"graft init {flags}", "graft help security"],
        };
    }

    // Only checked for new nodes, because these flags have no effect on a node that already has data.
    private static void ValidateBootstrapFlags(Invocation run, ServerOptions start)
    {
        (string flag, string meaning) = run.Typed.GetValue(Bootstrap)
            ? ("--bootstrap", "creates a new cluster with this node as the first member")
            : ("--force-new", "creates a new cluster even if this address belongs to an existing cluster");
        if (run.Typed.GetValue(NoBootstrap) && (run.Typed.GetValue(Bootstrap) || run.Typed.GetValue(ForceNew)))
        {
            throw new FailureException(
                new Failure(FailureCode.Usage, $"{flag} and --no-bootstrap can't be used together")
                {
                    Facts =
                    [
                        $"{flag} {meaning}",
                        "--no-bootstrap makes the node join an existing cluster, or wait until one is created",
                    ],
                    Hints =
                    [
                        $"graft start {start.Listen} --bootstrap{(flag == "--bootstrap" ? "" : $" {flag}")}",
                        $"graft start {start.Listen} -c PEER --no-bootstrap",
                    ],
                }
            );
        }
    }

    private static TlsOptions? ReadTls(Invocation run)
    {
        bool isRequired = run.IsOn(RequireCert, SettingCatalog.RequireCertificate);
        bool allowsPlain = run.IsOn(AllowPlain, SettingCatalog.AllowPlain);
        return run.Tls is { CertificatePath: null }
                ? throw Failure.Usage(
                    "a node that uses TLS requires a certificate: specify --cert and --key",
                    "graft start --cert node.pem --key node.key --ca ca.pem"
                )
            : isRequired && run.Tls?.AuthorityPath is null
                ? throw Failure.Usage(
                    "--require-cert requires --ca, the certificate authority that signs client certificates",
                    "graft start --cert node.pem --ca ca.pem --require-cert"
                )
            : isRequired && allowsPlain
                ? throw Failure.Usage(
                    "--require-cert and --allow-plain can't be used together: "
                        + "a connection without TLS has no client certificate",
                    "graft start --cert node.pem --ca ca.pem --require-cert",
                    "graft start --cert node.pem --ca ca.pem --allow-plain"
                )
            : run.Tls is { } tls ? tls with { RequiresClientCertificate = isRequired, AllowsPlain = allowsPlain }
            : allowsPlain
                ? throw Failure.Usage(
                    "--allow-plain requires --cert: to run a node without a certificate, use --allow-no-tls",
                    "graft start --cert node.pem --ca ca.pem --allow-plain"
                )
            : null;
    }

    // Port 0 is allowed here, for callers that read the assigned port from the output.
    private static NodeAddress ReadListen(Invocation run)
    {
        string? typed = run.Typed.GetValue(Address);
        string text = typed
            ?? (
                run.Terminal.Variable(SettingCatalog.Listen.Variable) is { Length: > 0 } variable
                    ? variable
                    : SeedList.Default
            );
        return NodeAddress.TryParse(text, out NodeAddress address, out string error)
            ? address
            : throw Failure.Usage(
                $"{(typed is null ? run.Terminal.SourceOf(SettingCatalog.Listen.Variable) : "start")}: "
                    + $"{error.TrimEnd('.')}"
            );
    }
}
