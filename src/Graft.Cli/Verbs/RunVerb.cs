using System.CommandLine;
using Graft.Network;
using Graft.Programs;

namespace Graft.Cli;

/// <summary><c>graft run</c>.</summary>
internal static class RunVerb
{
    internal const string Name = VerbNames.Run;

    // A one-second stall must not restart the application.
    private static readonly TimeSpan DefaultElection = TimeSpan.FromSeconds(3);

    private static readonly Argument<string[]> Words = TrailingArguments.NewArgument(
        "The program and its arguments, behind --. In front of -- may stand the address of this machine: host:port"
    );

    private static readonly Option<string[]> Database = new("--database")
    {
        Description = "A SQLite file of the program; several times for several files",
        HelpName = "file",
    };

    private static readonly Option<string[]> Listen = new("--listen")
    {
        Description = "Take HTTP requests on this port, and pass them to the program's port, wherever it runs",
        HelpName = "[host]:port=port",
    };

    private static readonly Option<string[]> TrustProxy = new("--trust-proxy")
    {
        Description = "Believe the X-Forwarded- headers of the proxy at this address, or in this network",
        HelpName = "address",
    };

    private static readonly Option<string[]> ListenProxy = new("--listen-proxy")
    {
        Description = "The same for other protocols: the program is told the caller's address by the PROXY protocol",
        HelpName = "[host]:port=port",
    };

    private static readonly Option<string[]> ListenBytes = new("--listen-bytes")
    {
        Description = "The same without the caller's address: all callers seem to be on the program's machine",
        HelpName = "[host]:port=port",
    };

    // Parsed only so that it can be refused with the reason.
    private static readonly Option<string?> Archive = new("--archive") { Hidden = true };

    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var verb = new GraftVerb(
            Name,
            "Run a program with a SQLite file on one of several machines",
            VerbGroup.Membership
        )
        {
            Arguments = { Words },
            Options = { Database, Listen, TrustProxy, ListenProxy, ListenBytes, Archive },
            Examples =
            [
                "graft run --database db.sqlite3 --listen :8000=8001 \\",
                "    -c 10.0.0.1:4000,10.0.0.2:4000,10.0.0.3:4000 --secret-file secret \\",
                "    -- gunicorn -b 127.0.0.1:8001 mysite.wsgi",
            ],
            Remarks =
            [
                "Type the same on each machine. Each commit is on two disks before SQLite",
                "confirms it. If the program's machine fails, another one starts it with all",
                "confirmed commits. Uploads and other files stay on their machine. Start every",
                "other command that opens the database by graft exec. --election-timeout is 3s",
                "by default, so that a short pause doesn't restart the program.",
                "graft help unchanged-program has all steps.",
            ],
        };
        foreach (Option option in StartVerb.OptionsOfNodes)
        {
            verb.Options.Add(option);
        }

        return verbs.With(verb, RunAsync);
    }

    /// <summary>Builds the node's startup configuration from the command line.</summary>
    internal static NodeStart Read(Invocation run)
    {
        RefuseArchive(run);
        (string[] before, string[] command) = TrailingArguments.Split(run.Typed, Words);
        if (command.Length == 0 || before.Length > 1)
        {
            throw Failure.Usage(
                command.Length == 0 ? "run needs the program behind --" : $"'{before[1]}' stands in front of --",
                "graft run --database db.sqlite3 -- PROGRAM ARGUMENTS"
            );
        }

        NodeAddress listen =
            before is [var typed] ? SeedList.ReadOne(typed, "run")
            : run.Seeds.Addresses is [var only] ? only
            : OwnAddress.Find(run.Seeds.Addresses);
        NodeStart start = StartVerb.Read(run, listen);
        start.Server.ConfigureNode += node => node.ElectionTimeout = StartVerb.ReadElection(run) ?? DefaultElection;
        return start with
        {
            Unchanged = new ProgramOptions
            {
                Command = command,
                Databases = ReadDatabases(run.Typed.GetValue(Database) ?? []),
                Doors =
                [
                    .. ReadListeners(run, Listen, ForwardMode.Http),
                    .. ReadListeners(run, ListenProxy, ForwardMode.Proxy),
                    .. ReadListeners(run, ListenBytes, ForwardMode.Bytes),
                ],
                Proxies = ReadProxies(run),
                Machines = [.. run.Seeds.Addresses.Contains(listen) ? run.Seeds.Addresses : [listen]],
                Supervisor = [.. OwnProgram.CommandFor(SuperviseVerb.Name)],
                Home = start.Server.DataDirectory!,
            },
        };
    }

    private static async Task<int> RunAsync(Invocation run, CancellationToken cancellation)
    {
        if (SuperviseVerb.WhyNot is { } why)
        {
            throw Failure.Usage(why, "graft help connect");
        }

        NodeStart start = Read(run);
        StartVerb.Validate(run, start.Server);
        return await ServedNode.RunAsync(run, start, cancellation);
    }

    // An archive contains the log of the node's own SQL database, which the program doesn't use.
    private static void RefuseArchive(Invocation run)
    {
        if (run.Text(Archive, SettingCatalog.Archive) is not null)
        {
            string source = run.SourceOf(Archive, SettingCatalog.Archive);
            throw new FailureException(
                new Failure(FailureCode.Usage, $"{source}: graft run doesn't support an archive")
                {
                    Facts =
                    [
                        "the archive would contain none of the program's data",
                        "remove the setting, and back up the program's databases regularly",
                    ],
                    Hints = ["graft backup FILE"],
                }
            );
        }
    }

    private static ProgramDatabase[] ReadDatabases(string[] paths)
    {
        ProgramDatabase[] databases =
        [
            .. paths.Select(static path => new ProgramDatabase(Path.GetFileName(path), path)),
        ];
        if (databases.Length == 0)
        {
            throw Failure.Usage(
                "--database is missing: the SQLite file that the program uses",
                "graft run --database db.sqlite3 -- PROGRAM ARGUMENTS"
            );
        }

        // Databases are identified by file name, because machines may keep them in different directories.
        string? twice = databases
            .GroupBy(static each => each.Name, StringComparer.Ordinal)
            .FirstOrDefault(static same => same.Count() > 1)
            ?.Key;
        return twice is null
            ? databases
            : throw Failure.Usage($"--database: two files are called {twice}, and each needs a name of its own");
    }

    private static TrustedProxies ReadProxies(Invocation run)
    {
        string[] typed = run.Typed.GetValue(TrustProxy) ?? [];
        string variable = SettingCatalog.TrustProxy.Variable;
        string text = typed.Length > 0 ? string.Join(',', typed) : run.Terminal.Variable(variable) ?? "";
        try
        {
            return TrustedProxies.Parse(
                text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            );
        }
        catch (FormatException wrong)
        {
            string source = typed.Length > 0 ? TrustProxy.Name : run.Terminal.SourceOf(variable);
            throw Failure.Usage($"{source}: {wrong.Message.TrimEnd('.')}");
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
            catch (FormatException wrong)
            {
                throw Failure.Usage($"{option.Name}: {wrong.Message.TrimEnd('.')}");
            }

            yield return new AppProxyOptions(rule, mode);
        }
    }
}
