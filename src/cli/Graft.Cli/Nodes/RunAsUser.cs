using Graft.Run;
using Graft.Run.Supervisor;

namespace Graft.Cli;

/// <summary>Implements <c>graft run --run-as</c>.</summary>
internal static class RunAsUser
{
    internal const string Flag = "--run-as";

    /// <summary>
    /// Returns if this process already runs as the user. Otherwise the process starts again as that user, with the
    /// same arguments.
    /// </summary>
    /// <param name="text">The value of the flag.</param>
    /// <param name="start">The node's startup configuration.</param>
    /// <exception cref="FailureException">The user is unknown, or can't run the node.</exception>
    internal static void Apply(string text, NodeStart start)
    {
        try
        {
            UserAccount account = UserAccount.Find(text);
            if (!UserSwitch.IsCurrent(account))
            {
                CheckPaths(start.Unchanged!);
                Switch(account, FindDirectories(start));
            }
        }
        catch (FormatException exception)
        {
            throw Failure.Usage($"{Flag}: {exception.Message.TrimEnd('.')}");
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new FailureException(new Failure(FailureCode.Error, $"{Flag}: {exception.Message.TrimEnd('.')}"));
        }
    }

    // The switch creates directories and changes their owners, which must not happen among another node's files. Lock
    // files on network file systems are left to the node, because root may not be allowed to create them.
    private static void CheckPaths(ProgramOptions program)
    {
        try
        {
            new PathClaims(program, findShared: static _ => null).Dispose();
        }
        catch (IOException conflict)
        {
            throw new FailureException(
                new Failure(FailureCode.Error, "the node failed to start") { Facts = [conflict.Message] }
            );
        }
    }

    // An application may insist on creating its database's directory itself, so a missing one isn't created.
    private static string[] FindDirectories(NodeStart start) =>
        [
            start.Server.DataDirectory!,
            .. start.Unchanged!.Roots.Select(static root => root.Path),
            .. start
                .Unchanged.Databases.Select(static each => Path.GetDirectoryName(PhysicalPath.Resolve(each.Path))!)
                .Where(Directory.Exists),
        ];

    private static void Switch(UserAccount account, string[] directories)
    {
        if (!UserSwitch.IsPossible)
        {
            throw new FailureException(
                new Failure(FailureCode.Usage, $"{Flag}: only root can change to user {account.Name}")
                {
                    Facts = [$"start graft run as root, or as {account.Name}"],
                }
            );
        }

        UserSwitch.GiveDirectories(account, directories);
        using Launch command = UserSwitch.ReadCommand(account);
        UserSwitch.Assume(account);
        if (Array.Find(directories, static directory => !UserSwitch.MayWrite(directory)) is { } denied)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, $"{Flag}: user {account.Name} can't write to {denied}")
                {
                    Facts =
                    [
                        "Graft doesn't change the owner of existing files",
                        "the user also needs access to the parent directories",
                    ],
                    Hints = [$"chown -R {account.User}:{account.Group} {ShellWord.Of(denied)}"],
                }
            );
        }

        UserSwitch.ExecuteAgain(command);
    }
}
