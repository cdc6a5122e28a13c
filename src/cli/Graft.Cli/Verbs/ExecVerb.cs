using System.CommandLine;
using System.Net.Sockets;
using Graft.Run;
using Graft.Run.Supervisor;

namespace Graft.Cli;

/// <summary><c>graft exec</c>.</summary>
internal static class ExecVerb
{
    internal const string Name = "exec";

    private static readonly Argument<string[]> Words = TrailingArguments.NewArgument("The command and its arguments");

    private static readonly Option<string?> Data = new("--data")
    {
        Description = "Data directory of the local node (default: the node found under graft-data)",
        HelpName = "dir",
    };

    private static readonly Option<bool> StopIfFull = new("--stop-if-full")
    {
        Description = "If the cluster is full, stop the application while the command runs",
    };

    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var verb = new GraftVerb(Name, "Run a command against a database managed by graft run", VerbGroup.Membership)
        {
            Arguments = { Words },
            Options = { Data, StopIfFull },
            Examples = ["graft exec -- python manage.py migrate", "graft exec -- sqlite3 db.sqlite3"],
            Remarks =
            [
                "Use graft exec for migrations, cron jobs and other commands that open the",
                "application's databases. Graft replicates the transactions that your command",
                "commits. If the application is running on another machine, graft exec doesn't",
                "run your command, and exits with code 6.",
                "If the application keeps failing, you can use graft exec on one machine of your",
                "choice to repair the application. Your repair command then runs on the machine",
                "where you entered it, and the application stays stopped until your command",
                "exits. The -q option disables repairs: graft exec lets the application restart,",
                "and on a standby machine, it skips your command and exits with code 0. If you",
                "install the same cron job on every machine, use graft exec -q in that job.",
                "If the cluster is too full to replicate the application's latest changes, your",
                "deletions wait for those changes. With --stop-if-full, graft exec then stops",
                "the application and moves the changed files aside, so that your command can",
                "free space.",
                "Your command runs as the same operating system user as the application. Only",
                "that user and root can use graft exec.",
            ],
        };
        return verbs.With(verb, RunAsync);
    }

    private static async Task<int> RunAsync(Invocation run, CancellationToken cancellation)
    {
        (string[] before, string[] command) = TrailingArguments.Split(run.Typed, Words);
        if (command.Length == 0 || before.Length > 0)
        {
            throw new FailureException(
                new Failure(FailureCode.Usage, "expected the command and all of its arguments after --")
                {
                    Facts = ["graft exec runs a program. To run SQL, use graft command"],
                    Hints = ["graft exec -- PROGRAM ARGUMENTS", "graft command SQL"],
                }
            );
        }

        if (SuperviseVerb.WhyNot is { } reason)
        {
            throw Failure.Usage(reason, "graft help connect");
        }

        string data = Find(run.Text(Data, SettingCatalog.Data));
        if (TrialNode.FindCopy(data) is { } copy && TrialCopy.Inside(copy, Environment.CurrentDirectory) is null)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, "in a trial, run graft exec in the node's own copy")
                {
                    Facts = ["here, the command could change your original files", $"change to the directory {copy}"],
                    Outcome = Outcome.NotApplied,
                }
            );
        }

        ExecReply reply = Execute(
            data,
            (run.IsQuiet ? ExecConsent.None : ExecConsent.Repair)
                | (run.Typed.GetValue(StopIfFull) ? ExecConsent.StopIfFull : ExecConsent.None)
        );
        switch (reply.Kind)
        {
            case ExecOutcome.Ended:
                return reply.ExitCode;
            case ExecOutcome.Elsewhere when run.IsQuiet:
                return 0;
            case ExecOutcome.Elsewhere:
                throw new FailureException(
                    new Failure(FailureCode.Refused, "the command didn't run, because this machine is a standby")
                    {
                        Facts =
                        [
                            $"the application is running on {reply.Text}; run the command there",
                            "in a job that runs on every machine, add -q to skip the standbys",
                        ],
                    }
                );
            case ExecOutcome.NotStarted:
                var failure = new Failure(FailureCode.Error, "the command failed to start") { Facts = [reply.Text] };
                await (
                    run.IsJson
                        ? run.Terminal.PrintErrorAsync(FailureText.ForScripts(failure))
                        : run.Terminal.ReportFailureAsync(failure)
                );
                return reply.ExitCode;
            default:
                throw new FailureException(
                    new Failure(FailureCode.Error, "the command did not complete") { Facts = [reply.Text.TrimEnd('.')] }
                );
        }
    }

    // Finds the local node's data directory. Each application has one node per machine, and by default the node stores
    // its data in graft-data under the application's working directory.
    private static string Find(string? data)
    {
        const string Folder = "graft-data";
        string[] folders =
            data is not null ? [data]
            : Directory.Exists(Folder) ? [.. Directory.EnumerateDirectories(Folder, "*", new EnumerationOptions())]
            : [];
        string[] found = [.. folders.Where(static each => File.Exists(ExecEndpoint.PathIn(each)))];
        if (found is [var only])
        {
            return only;
        }

        throw found.Length == 0 && Array.Find([.. folders, Folder], IsInaccessible) is { } inaccessible
            ? NotAllowed(inaccessible)
            : new FailureException(
                new Failure(
                    FailureCode.Unreachable,
                    found.Length > 1
                        ? $"found the data directories of {found.Length} nodes; choose one with --data"
                        : "no node started by graft run was found"
                )
                {
                    Facts =
                    [
                        data is null
                            ? $"searched under {Path.GetFullPath(Folder)}"
                            : $"searched in {Path.GetFullPath(data)}",
                        "set --data to the directory that graft run printed at startup",
                    ],
                    Hints = [$"graft exec --data {(found.Length > 0 ? found[0] : "DIR")} -- COMMAND"],
                }
            );
    }

    // The data directory's permissions exclude all other users.
    private static FailureException NotAllowed(string dataDirectory)
    {
        string owner = Linux.FindOwner(dataDirectory);
        return new FailureException(
            new Failure(
                FailureCode.Auth,
                $"permission denied: only {owner}{(owner == "root" ? "" : " and root")} can use graft exec on this node"
            )
            {
                Facts =
                [
                    $"{Path.GetFullPath(dataDirectory)} is owned by {owner}",
                    $"run the same command with sudo -u {owner}",
                ],
            }
        );
    }

    private static bool IsInaccessible(string folder)
    {
        try
        {
            return Directory.Exists(folder) && Directory.GetFileSystemEntries(folder) is null;
        }
        catch (UnauthorizedAccessException)
        {
            return true;
        }
    }

    private static ExecReply Execute(string dataDirectory, ExecConsent consent)
    {
        try
        {
            using var call = new ExecCall(ExecEndpoint.PathIn(dataDirectory));
            return call.Run(consent);
        }
        catch (SocketException exception) when (exception.SocketErrorCode == SocketError.AccessDenied)
        {
            throw NotAllowed(dataDirectory);
        }
        catch (SocketException exception)
        {
            throw new FailureException(
                new Failure(FailureCode.Unreachable, $"can't connect to the node with data directory {dataDirectory}")
                {
                    Facts = [exception.Message.TrimEnd('.')],
                }
            );
        }
        catch (IOException exception)
        {
            throw new FailureException(
                new Failure(FailureCode.Error, "the command did not complete")
                {
                    Facts = [exception.Message.TrimEnd('.')],
                }
            );
        }
    }
}
