using Graft.Network;
using Graft.Programs;
using Graft.Storage;

namespace Graft.Cli;

/// <summary>
/// Checks that the program and the scripts in the command of <c>graft run</c> exist, and that the node could put the
/// application's data in place.
/// </summary>
/// <remarks>
/// The command may change its directory first, so a file that was missing from the start is a problem only if another
/// node has it. A replicated file appears before the command runs.
/// </remarks>
internal sealed class ApplicationFiles : IFactSource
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
    private readonly string[] _files;
    private readonly string[] _filesAtStart;
    private readonly string[] _directories;

    internal ApplicationFiles(ProgramOptions options, ISystemCalls calls)
    {
        _calls = calls;
        _program = options.Command is [var name, ..] && IsLocal(name) ? name : null;

        // The names are sent to other nodes, so leave out options and URLs, which may contain credentials.
        _files =
        [
            .. _program is null ? [] : new[] { _program },
            .. from pair in options.Command.Zip(options.Command.Skip(1))
            from word in pair.First == "-c" ? pair.Second.Split() : [pair.Second]
            where ScriptExtensions.Contains(Path.GetExtension(word)) && IsLocal(word)
            where !word.Contains('=', StringComparison.Ordinal) && !word.Contains("://", StringComparison.Ordinal)
            select word,
        ];

        _filesAtStart = Array.FindAll(_files, file => FindFault(file) is null);
        _directories =
        [
            .. options.Databases.Select(static each => Path.GetDirectoryName(each.RealPath)!),
            .. options.Roots.Select(static each => each.Path),
        ];

        bool IsLocal(string file) =>
            (file == options.Command[0] && Path.GetFileName(file) == file)
            || ProgramRoot.FindTreePath(options.Roots, Path.GetFullPath(file)) is null;
    }

    public NodeVitals AddFacts(NodeVitals vitals)
    {
        ILookup<bool, string> exists = _files.ToLookup(file => FindFault(file) is null);
        string? problem = _filesAtStart
            .Select(FindFault)
            .Concat(_directories.Select(FindDenial))
            .FirstOrDefault(static fault => fault is not null);
        vitals = CredentialFileRules.CommandFiles.Set(vitals, string.Join('\n', exists[true]));
        vitals = CredentialFileRules.MissingCommandFiles.Set(vitals, string.Join('\n', exists[false]));
        return CredentialFileRules.ApplicationProblem.Set(vitals, problem);
    }

    // A directory that is missing is created in its parent.
    private string? FindDenial(string directory) =>
        !Directory.Exists(directory) && Path.GetDirectoryName(directory) is { } parent
            ? FindDenial(parent)
            : _calls.FindDenial(directory, SystemOpen.Directory);

    private string? FindFault(string file)
    {
        if (file != _program)
        {
            return File.Exists(file) ? null : $"the application's file '{file}' no longer exists";
        }

        try
        {
            ProgramMachine.Find(file, staying: false, RunVerb.Name);
            return null;
        }
        catch (Exception failure) when (failure is FailureException or IOException or UnauthorizedAccessException)
        {
            return (failure as FailureException)?.Failure.Message ?? failure.Message;
        }
    }
}
