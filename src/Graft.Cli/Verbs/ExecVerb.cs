using System.CommandLine;
using System.Net.Sockets;
using Graft.Programs;
using Graft.Supervisor;

namespace Graft.Cli;

/// <summary><c>graft exec</c>.</summary>
internal static class ExecVerb
{
    internal const string Name = "exec";

    private static readonly Argument<string[]> Words = TrailingArguments.NewArgument("The command and its arguments");

    private static readonly Option<string?> Data = new("--data")
    {
        Description = "The data directory of this machine's node (default: the one below graft-data)",
        HelpName = "dir",
    };

    /// <summary>
    /// Whether <c>exec</c> is used as the legacy alias of <c>graft command</c>, with SQL rather than a program.
    /// </summary>
    internal static bool IsSql(IReadOnlyList<string> typed) =>
        typed.Contains(Name, StringComparer.Ordinal)
        && !typed.Any(static word => word is "--" or "--help" or "-h" or "help");

    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var verb = new GraftVerb(Name, "Run a command beside the program of graft run", VerbGroup.Membership)
        {
            Arguments = { Words },
            Options = { Data },
            Examples = ["graft exec -- python manage.py migrate", "graft exec -- sqlite3 db.sqlite3"],
            Remarks =
            [
                "The command may write to the program's databases: its commits are replicated",
                "too. Where the program doesn't run, graft exec does nothing, says so, and ends",
                "with 0. So one crontab fits all machines.",
                "The program's own user and root may type it. It runs as the program's user.",
            ],
        };
        return verbs.With(verb, RunAsync);
    }

    private static async Task<int> RunAsync(Invocation run, CancellationToken cancellation)
    {
        (string[] before, string[] command) = TrailingArguments.Split(run.Typed, Words);
        if (command.Length == 0 || before.Length > 0)
        {
            throw Failure.Usage("exec needs the command behind --", "graft exec -- python manage.py migrate");
        }

        ExecReply reply = Execute(Find(run.Text(Data, SettingCatalog.Data)));
        switch (reply.Kind)
        {
            case ExecOutcome.Ended:
                return reply.ExitCode;
            case ExecOutcome.Elsewhere:
                run.Inform($"nothing was done: the program runs on {reply.Text}");
                return 0;
            case ExecOutcome.NotStarted:
                var failure = new Failure(FailureCode.Error, "the command didn't start") { Facts = [reply.Text] };
                await (
                    run.IsJson
                        ? run.Terminal.Error.WriteAsync(FailureText.ForScripts(failure))
                        : run.Terminal.ReportFailureAsync(failure)
                );
                return reply.ExitCode;
            default:
                throw new FailureException(
                    new Failure(FailureCode.Error, "the command didn't run to its end")
                    {
                        Facts = [reply.Text.TrimEnd('.')],
                    }
                );
        }
    }

    // Each application has one node, whose data is under the directory in which both were started.
    private static string Find(string? data)
    {
        const string Folder = "graft-data";
        string[] folders =
            data is not null ? [data]
            : Directory.Exists(Folder) ? [.. Directory.EnumerateDirectories(Folder, "*", new EnumerationOptions())]
            : [];
        string[] found = [.. folders.Where(static each => File.Exists(ExecEndpoint.PathIn(each)))];
        if (found is [var one])
        {
            return one;
        }

        throw found.Length == 0 && Array.Find([.. folders, Folder], IsInaccessible) is { } closed
            ? NotAllowed(closed)
            : new FailureException(
                new Failure(
                    FailureCode.Unreachable,
                    found.Length > 1 ? $"{found.Length} nodes have their data here" : "no node of graft run was found"
                )
                {
                    Facts =
                    [
                        data is null
                            ? $"looked below {Path.GetFullPath(Folder)}"
                            : $"looked in {Path.GetFullPath(data)}",
                        "--data names the directory that graft run has printed at its start",
                    ],
                    Hints = [$"graft exec --data {(found.Length > 0 ? found[0] : "DIR")} -- COMMAND"],
                }
            );
    }

    // The data directory's permissions exclude all other users.
    private static FailureException NotAllowed(string home)
    {
        string owner = Linux.FindOwner(home);
        return new FailureException(
            new Failure(
                FailureCode.Auth,
                $"only {owner}{(owner == "root" ? "" : " and root")} may run commands beside it"
            )
            {
                Facts =
                [
                    $"{Path.GetFullPath(home)} belongs to {owner}",
                    $"type sudo -u {owner} in front of the same line",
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

    private static ExecReply Execute(string home)
    {
        try
        {
            using var call = new ExecCall(ExecEndpoint.PathIn(home));
            return call.Run();
        }
        catch (SocketException refused) when (refused.SocketErrorCode == SocketError.AccessDenied)
        {
            throw NotAllowed(home);
        }
        catch (SocketException refused)
        {
            throw new FailureException(
                new Failure(FailureCode.Unreachable, $"the node in {home} doesn't answer")
                {
                    Facts = [refused.Message.TrimEnd('.')],
                }
            );
        }
        catch (IOException lost)
        {
            throw new FailureException(
                new Failure(FailureCode.Error, "the command didn't run to its end")
                {
                    Facts = [lost.Message.TrimEnd('.')],
                }
            );
        }
    }
}
