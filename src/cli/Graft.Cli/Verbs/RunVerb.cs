using System.CommandLine;
using System.Net;
using Graft.Archive;
using Graft.Network;
using Graft.Run;
using Graft.Run.Files;
using Graft.Server;

namespace Graft.Cli;

/// <summary><c>graft run</c>.</summary>
internal static class RunVerb
{
    internal const string Name = VerbNames.Run;

    // Longer than the default of graft start, because a one-second stall must not restart the application.
    private static readonly TimeSpan DefaultElection = TimeSpan.FromSeconds(3);

    private static readonly Argument<string[]> Words = TrailingArguments.NewArgument(
        "The application's command and arguments, after --. Before --, you can specify this machine's "
            + "address as host:port"
    );

    private static readonly Option<string[]> Files = new("--files")
    {
        Description = "A directory to replicate, including the SQLite databases in it; may be repeated",
        HelpName = "dir",
    };

    private static readonly Option<string[]> Exclude = new("--exclude")
    {
        Description = "Don't replicate the files that match this gitignore pattern, such as *.log; may be repeated",
        HelpName = "pattern",
    };

    private static readonly Option<string[]> Database = new("--database")
    {
        Description = "A SQLite database to replicate that isn't in a --files directory; may be repeated",
        HelpName = "file",
    };

    private static readonly Option<bool> Adopt = new("--adopt")
    {
        Description =
            "At the cluster's first start, use this machine's databases and files, even if other machines have "
            + "different ones or haven't responded. Never replaces data that the cluster has",
    };

    private static readonly Option<string?> KeepDeleted = new("--keep-deleted")
    {
        Description =
            "How long the cluster keeps the files that are deleted from a --files directory, for graft restore "
            + "--deleted. 0 keeps none (default 24h)",
        HelpName = "time",
    };

    private static readonly Option<bool> KeepWal = new("--keep-wal")
    {
        Description =
            "Keep each database's WAL open, which speeds up an application that connects for each request. "
            + "The application then can't use exclusive locking mode or switch a database out of WAL mode",
    };

    private static readonly Option<string?> RunAs = new(RunAsUser.Flag)
    {
        Description = "When started as root, run the node and the application as this user",
        HelpName = "user[:group]",
    };

    private static readonly Option<string[]> Listen = new("--listen")
    {
        Description =
            "Accept HTTP requests on the first port, and forward them to the second port on the machine that runs "
            + "the application",
        HelpName = "[host]:port=port",
    };

    private static readonly Option<string[]> TrustProxy = new("--trust-proxy")
    {
        Description = "Trust X-Forwarded-* headers from the proxy at this address or in this network",
        HelpName = "address",
    };

    private static readonly Option<string[]> ListenProxy = new("--listen-proxy")
    {
        Description =
            "Like --listen, but for any TCP protocol. Graft sends the client's address to the application by using "
            + "the PROXY protocol",
        HelpName = "[host]:port=port",
    };

    private static readonly Option<string[]> ListenBytes = new("--listen-bytes")
    {
        Description =
            "Like --listen-proxy, but Graft doesn't send the client's address. The application sees every connection "
            + "as coming from its own machine",
        HelpName = "[host]:port=port",
    };

    private static readonly Option<string?> Health = new("--health")
    {
        Description =
            "Check the application's health with an HTTP request for this path every 2 seconds. After 5 failed checks "
            + "in a row, the application normally moves to another machine",
        HelpName = "path",
    };

    private static readonly Option<string?> HealthGrace = new("--health-grace")
    {
        Description = "How long the application may take after startup to pass its first --health check (default 5m)",
        HelpName = "time",
    };

    private static readonly Option<string?> StopSignal = new("--stop-signal")
    {
        Description = "The signal that asks the application to exit, such as INT or QUIT (default TERM)",
        HelpName = "signal",
    };

    private static readonly Option<string?> StopTimeout = new("--stop-timeout")
    {
        Description =
            "How long the application may take to exit before Graft kills it, not counting up to 5 minutes of waiting "
            + "for replication (default 10s)",
        HelpName = "time",
    };

    private static readonly Option<bool> Trial = new(TrialPlan.Flag)
    {
        Description = "Try the application on three temporary local nodes, with copies of the current directory",
    };

    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var verb = new GraftVerb(
            Name,
            "Run an unmodified SQLite application with automatic failover",
            VerbGroup.Membership
        )
        {
            Arguments = { Words },
            Options = { Files, Exclude, KeepDeleted, Database, Listen, TrustProxy, ListenProxy, ListenBytes },
            Examples =
            [
                "graft run --trial --database db.sqlite3 --listen :8000=8001 \\",
                "    -- gunicorn -b 127.0.0.1:8001 mysite.wsgi",
                "graft run --database db.sqlite3 --files media --listen :8000=8001 \\",
                "    -c 10.0.0.1:4000,10.0.0.2:4000,10.0.0.3:4000 --config graft.yml \\",
                "    -- gunicorn -b 127.0.0.1:8001 mysite.wsgi",
            ],
            Remarks =
            [
                "Run the same graft run command on each machine. The application runs on one",
                "machine at a time. If the machine that runs the application fails, another",
                "machine starts the application with all committed data. SQLite reports a",
                "successful commit only after a majority of the machines have stored the commit.",
                "Files that the application wrote to a --files directory before a commit are",
                "replicated before that commit completes.",
                "To open a replicated database from any other program, run that program with",
                "graft exec. For graft run, --election-timeout defaults to 3s, so that a brief",
                "stall of a machine doesn't cause a failover.",
                "For step-by-step instructions, run graft help unchanged-program.",
            ],
        };
        Option[] options = [Health, HealthGrace, StopSignal, StopTimeout, KeepWal, Adopt, Trial, RunAs];
        foreach (Option option in options.Concat(StartVerb.OptionsOfNodes))
        {
            verb.Options.Add(option);
        }

        return verbs.With(verb, RunAsync);
    }

    /// <summary>Builds the node's startup configuration from the command line.</summary>
    internal static NodeStart Read(Invocation run)
    {
        (string[] before, string[] command) = ReadCommand(run);
        NodeAddress listen =
            before is [var typed] ? SeedList.ReadOne(typed, "run")
            : run.Seeds.Addresses is [var only] ? only
            : OwnAddress.Find(run.Seeds.Addresses);
        NodeStart start = StartVerb.Read(run, listen, () =>
            listen.IsAny && !run.Seeds.IsDefault ? OwnAddress.FindOnPort(run.Seeds.Addresses, listen.Port) : null
        );
        start.Server.ConfigureNode += node => node.ElectionTimeout = StartVerb.ReadElection(run) ?? DefaultElection;

        // Here -c lists every machine, so a node that lists only itself is the whole cluster.
        start.Server.Found |= !run.Seeds.IsDefault && start.Server.Join.Count == 0;
        NodeAddress[] machines = ReadMachines(run.Seeds, start.Server);
        ProgramOptions program = ReadProgram(run, command, machines, start.Server.DataDirectory!);
        CheckArchive(start.Server.Archive, program);
        return start with { Unchanged = program };
    }

    /// <summary>Validates the command line of a trial, and builds those of its nodes.</summary>
    internal static TrialPlan ReadTrial(Invocation run, string directory, Func<IPEndPoint, bool> isFree)
    {
        (string[] before, string[] command) = ReadCommand(run);
        if (before is [var address])
        {
            throw Failure.Usage($"unexpected argument '{address}': {Trial.Name} chooses the nodes' addresses");
        }

        ProgramOptions program = ReadProgram(run, command, [], Path.Join(directory, "graft-data"));
        _ = StartVerb.ReadElection(run);
        return new TrialPlan(run.Typed, program, directory, isFree);
    }

    /// <summary>Returns how long the node may take to stop the application and exit.</summary>
    /// <exception cref="FailureException">An option has an invalid value.</exception>
    internal static TimeSpan ReadShutdownTimeout(ParseResult typed) => ReadStop(typed).ShutdownMax;

    // Members know each other by their advertised addresses, and the application's first start waits for a member at
    // each of the returned addresses.
    private static NodeAddress[] ReadMachines(SeedList seeds, ServerOptions server)
    {
        NodeAddress own = server.Advertised ?? server.Listen;
        NodeAddress[] listed = [.. seeds.Addresses.Select(each => each == server.Listen ? own : each).Distinct()];
        if (!listed.Contains(own))
        {
            return [own];
        }

        bool isFirstStart = server.Found && DataDirectory.IsNew(server.DataDirectory!);
        return isFirstStart && listed.Length > 1 && !seeds.Addresses.Contains(own)
            ? throw Failure.Usage(
                $"-c must list the advertised address of each machine, but has {server.Listen} instead of {own}"
            )
            : listed;
    }

    private static (string[] Before, string[] Command) ReadCommand(Invocation run)
    {
        (string[] before, string[] command) = TrailingArguments.Split(run.Typed, Words);
        if (command.Length == 0 || before.Length > 1)
        {
            throw Failure.Usage(
                command.Length == 0
                    ? "missing command; put the application's command after --"
                    : $"unexpected argument '{before[1]}' before --",
                "graft run --database db.sqlite3 -- COMMAND ARGUMENTS"
            );
        }

        return (before, command);
    }

    private static ProgramOptions ReadProgram(Invocation run, string[] command, NodeAddress[] machines, string home)
    {
        ProgramRoot[] roots = RunPaths.ReadRoots(run.Typed.GetValue(Files) ?? [], home);
        string[] excludes = RunPaths.ReadExcludes(run.Typed.GetValue(Exclude) ?? [], roots);
        return new ProgramOptions
        {
            Command = command,
            Roots = roots,
            Excludes = excludes,
            Databases = RunPaths.ReadDatabases(run.Typed.GetValue(Database) ?? [], roots, excludes),
            Adopts = run.Typed.GetValue(Adopt),
            Trash = ReadTrash(run.Typed.GetValue(KeepDeleted), roots),
            KeepsWal = run.Typed.GetValue(KeepWal),
            Doors =
            [
                .. ReadListeners(run, Listen, ForwardMode.Http),
                .. ReadListeners(run, ListenProxy, ForwardMode.Proxy),
                .. ReadListeners(run, ListenBytes, ForwardMode.Bytes),
            ],
            Health = ReadHealth(run),
            Stop = ReadStop(run.Typed),
            Proxies = ReadProxies(run),
            Machines = machines,
            Supervisor = [.. OwnProgram.CommandFor(SuperviseVerb.Name)],
            Home = home,
        };
    }

    private static TrashPolicy ReadTrash(string? retention, ProgramRoot[] roots) =>
        retention is null ? new TrashPolicy()
        : roots.Length == 0 ? throw Failure.Usage($"{KeepDeleted.Name} requires {Files.Name}")
        : new TrashPolicy { Retention = DeletedRestore.ReadPeriod(retention, KeepDeleted.Name) };

    private static StopPolicy ReadStop(ParseResult typed)
    {
        try
        {
            return new StopPolicy(
                typed.GetValue(StopSignal) is { } signal ? StopPolicy.ParseSignal(signal) : StopPolicy.Default.Signal,
                typed.GetValue(StopTimeout) is { } timeout
                    ? Invocation.ReadDuration(timeout, StopTimeout.Name)
                    : StopPolicy.Default.Timeout
            );
        }
        catch (FormatException exception)
        {
            throw Failure.Usage($"{StopSignal.Name}: {exception.Message.TrimEnd('.')}");
        }
    }

    private static HealthCheck? ReadHealth(Invocation run)
    {
        TimeSpan? grace = run.Typed.GetValue(HealthGrace) is { } typed
            ? Invocation.ReadDuration(typed, HealthGrace.Name)
            : null;
        if (run.Typed.GetValue(Health) is not { } text)
        {
            return grace is null ? null : throw Failure.Usage($"{HealthGrace.Name} requires {Health.Name}");
        }

        try
        {
            int? port = ReadListeners(run, Listen, ForwardMode.Http).FirstOrDefault()?.Rule.ProgramPort;
            return HealthCheck.Parse(text, port) with { Grace = grace ?? HealthCheck.DefaultGrace };
        }
        catch (FormatException exception)
        {
            throw Failure.Usage($"{Health.Name}: {exception.Message.TrimEnd('.')}");
        }
    }

    private static async Task<int> RunAsync(Invocation run, CancellationToken cancellation)
    {
        if (SuperviseVerb.WhyNot is { } reason)
        {
            throw Failure.Usage(reason, "graft help connect");
        }

        if (run.Typed.GetValue(Trial))
        {
            return await TrialRun.RunAsync(
                run,
                ReadTrial(run, Environment.CurrentDirectory, TrialPlan.IsFree),
                cancellation
            );
        }

        NodeStart start = Read(run);
        StartVerb.Validate(run, start.Server);
        if (run.Typed.GetValue(RunAs) is { } user)
        {
            RunAsUser.Apply(user, start);
        }

        return await ServedNode.RunAsync(run, start, cancellation);
    }

    // Each upload would be replicated, and then archived in the next upload, without end.
    private static void CheckArchive(string? archive, ProgramOptions program)
    {
        if (
            archive is not null
            && program.Roots.Count > 0
            && ArchiveUrl.Parse(archive, out _) is FolderUrl folder
            && ProgramRoot.FindTreePath(program.Roots, RunPaths.Resolve(folder.Path, "--archive")) is not null
        )
        {
            throw Failure.Usage($"--archive: {archive} is inside a --files directory. Choose a directory outside it");
        }
    }

    private static TrustedProxies ReadProxies(Invocation run)
    {
        (string source, string[] proxies) = ListSetting.Read(run, TrustProxy, SettingCatalog.TrustProxy);
        try
        {
            return TrustedProxies.Parse(proxies);
        }
        catch (FormatException exception)
        {
            throw Failure.Usage($"{source}: {exception.Message.TrimEnd('.')}");
        }
    }

    private static IEnumerable<AppProxyOptions> ReadListeners(Invocation run, Option<string[]> option, ForwardMode mode)
    {
        foreach (string text in run.Typed.GetValue(option) ?? [])
        {
            ListenRule rule;
            try
            {
                rule = ListenRule.Parse(text);
            }
            catch (FormatException exception)
            {
                throw Failure.Usage($"{option.Name}: {exception.Message.TrimEnd('.')}");
            }

            yield return new AppProxyOptions(rule, mode);
        }
    }
}
