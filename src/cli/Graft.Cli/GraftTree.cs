using System.CommandLine;
using System.CommandLine.Help;

namespace Graft.Cli;

/// <summary>The tree of all commands.</summary>
internal static class GraftTree
{
    // In the order shown in the help.
    private static readonly OrderedDictionary<string, Func<VerbBuilder, GraftVerb>> Verbs = new(StringComparer.Ordinal)
    {
        ["demo"] = DemoVerb.Build,
        ["dashboard"] = DashboardVerb.Build,
        ["start"] = StartVerb.Build,
        ["run"] = RunVerb.Build,
        ["exec"] = ExecVerb.Build,
        ["bootstrap"] = BootstrapVerb.Build,
        ["stop"] = StopVerb.Build,
        ["member"] = MemberVerb.Build,
        ["command"] = CommandVerb.Build,
        ["query"] = QueryVerb.Build,
        ["sql"] = SqlVerb.Build,
        ["changes"] = ChangesVerb.Build,
        ["status"] = StatusVerb.Build,
        ["cancel"] = CancelVerb.Build,
        ["configuration"] = ConfigurationVerb.Build,
        ["leader"] = LeaderVerb.Build,
        ["events"] = EventsVerb.Build,
        ["database"] = DatabaseVerb.Build,
        ["user"] = UserVerb.Build,
        ["token"] = TokenVerb.Build,
        ["webhook"] = WebhookVerb.Build,
        ["backup"] = BackupVerb.Build,
        ["restore"] = RestoreVerb.Build,
        ["archive"] = ArchiveVerb.Build,
        ["dump"] = DumpVerb.Build,
        ["decrypt"] = DecryptVerb.Build,
        ["import"] = ImportVerb.Build,
        ["snapshot"] = SnapshotVerb.Build,
        ["log"] = LogVerb.Build,
        ["bench"] = BenchVerb.Build,
        ["support-bundle"] = SupportBundleVerb.Build,
        ["doctor"] = DoctorVerb.Build,
        ["ping"] = PingVerb.Build,
        ["config"] = ConfigVerb.Build,
        ["init"] = InitVerb.Build,
        ["version"] = VersionVerb.Build,
    };

    /// <param name="globals">The flags shared by all commands.</param>
    /// <param name="terminal">The terminal that commands print to.</param>
    /// <param name="first">
    /// The first argument. If this is a command name, only that command is built, which saves about a tenth of the run
    /// time.
    /// </param>
    internal static RootCommand Build(Globals globals, Terminal terminal, string? first = null)
    {
        var root = new RootCommand(HelpText.Tagline);
        foreach (Option standard in root.Options)
        {
            standard.Aliases.Remove("/?");
            standard.Aliases.Remove("/h");
            standard.Aliases.Remove("-?");
            switch (standard)
            {
                case HelpOption help:
                    help.Description = "Show help for the command";
                    help.Action = new GraftHelpAction(terminal);
                    break;
                case VersionOption version:
                    version.Aliases.Add("-v");
                    version.Description = "Show the version of graft";
                    version.Action = new GraftVersionAction(terminal);
                    break;
                default:
                    break;
            }
        }

        GraftSuggestAction.Install(root, terminal);
        foreach (Option option in globals.All)
        {
            root.Options.Add(option);
        }

        var verbs = new VerbBuilder(globals, terminal);
        if (first is not null && Verbs.TryGetValue(first, out Func<VerbBuilder, GraftVerb>? only))
        {
            root.Subcommands.Add(only(verbs));
            return root;
        }

        foreach (Func<VerbBuilder, GraftVerb> build in Verbs.Values)
        {
            root.Subcommands.Add(build(verbs));
        }

        root.Subcommands.Add(CompletionVerb.Build(terminal));
        root.Subcommands.Add(HelpVerb.Build(root, terminal));

        // Without a command, print the help.
        root.SetAction(_ => terminal.Out.Write(HelpText.Of(root, [])));
        return root;
    }
}
