using Graft.Programs;
using Graft.Storage;

namespace Graft.Cli;

/// <summary>
/// Checks that the program and the scripts in the command of <c>graft run</c> still exist, and that the node could put
/// the application's data in place.
/// </summary>
/// <remarks>A file that is missing at first, or that is replicated, may appear before the command runs.</remarks>
internal sealed class ApplicationFiles
{
    // Other arguments may name files that come and go, such as a PID file or a log.
    private static readonly string[] ScriptExtensions =
    [
        ".py",
        ".js",
        ".mjs",
        ".cjs",
        ".ts",
        ".rb",
        ".php",
        ".pl",
        ".sh",
        ".dll",
        ".jar",
    ];

    private readonly ISystemCalls _calls;
    private readonly string? _program;
    private readonly string[] _scripts;
    private readonly string[] _directories;

    internal ApplicationFiles(ProgramOptions options, ISystemCalls calls)
    {
        _calls = calls;
        _program = options.Command is [var name, ..] && Find(name, out _) is { } path && IsLocal(path) ? name : null;
        _scripts =
        [
            .. from argument in options.Command.Skip(1)
            where ScriptExtensions.Contains(Path.GetExtension(argument)) && File.Exists(argument)
            where IsLocal(Path.GetFullPath(argument))
            select argument,
        ];

        _directories =
        [
            .. options.Databases.Select(static each => Path.GetDirectoryName(each.RealPath)!),
            .. options.Roots.Select(static each => each.Path),
        ];

        bool IsLocal(string file) => ProgramRoot.FindTreePath(options.Roots, file) is null;
    }

    /// <summary>Returns why the application can't start on this machine, or null.</summary>
    internal string? FindProblem() =>
        _program is not null && Find(_program, out string? problem) is null ? problem
        : Array.Find(_scripts, static script => !File.Exists(script)) is { } missing
            ? $"the application's file '{missing}' no longer exists"
        : _directories.Select(FindDenial).FirstOrDefault(static denial => denial is not null);

    // A directory that is missing is created in its parent.
    private string? FindDenial(string directory) =>
        !Directory.Exists(directory) && Path.GetDirectoryName(directory) is { } parent
            ? FindDenial(parent)
            : _calls.FindDenial(directory, SystemOpen.Directory);

    private static string? Find(string program, out string? problem)
    {
        try
        {
            problem = null;
            return ProgramMachine.Find(program, staying: false, RunVerb.Name).Path;
        }
        catch (Exception failure) when (failure is FailureException or IOException or UnauthorizedAccessException)
        {
            problem = (failure as FailureException)?.Failure.Message ?? failure.Message;
            return null;
        }
    }
}
