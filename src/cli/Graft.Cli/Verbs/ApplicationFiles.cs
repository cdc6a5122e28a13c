using System.Buffers;
using Graft.Network;
using Graft.Run;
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

    private static readonly SearchValues<char> NotInPaths = SearchValues.Create("=: \n");

    private readonly ISystemCalls _calls;
    private readonly ProgramOptions _options;
    private readonly string[] _files;
    private readonly string[] _filesAtStart;
    private readonly string[] _directories;

    internal ApplicationFiles(ProgramOptions options, ISystemCalls calls)
    {
        (_calls, _options) = (calls, options);

        // The names are sent to other nodes, so leave out arguments that may contain credentials.
        _files =
        [
            .. options.Command.Take(1),
            .. from pair in options.Command.Zip(options.Command.Skip(1))
            from word in pair.First is ['-', .., 'c'] ? SplitFirstCommand(pair.Second) : [pair.Second]
            where ScriptExtensions.Contains(Path.GetExtension(word))
            where File.Exists(word) || !(word.StartsWith('-') || word.AsSpan().ContainsAny(NotInPaths))
            select word,
        ];

        _filesAtStart = Array.FindAll(_files, file => IsLocal(Find(file).Path));
        _directories =
        [
            .. options.Databases.Select(static each => Path.GetDirectoryName(each.RealPath)!),
            .. options.Roots.Select(static each => each.Path),
        ];
    }

    public NodeVitals AddFacts(NodeVitals vitals)
    {
        Dictionary<string, (string? Path, string? Problem)> lookups = _files
            .Distinct(StringComparer.Ordinal)
            .ToDictionary(static file => file, Find, StringComparer.Ordinal);
        string[] present = Array.FindAll(_files, file => IsLocal(lookups[file].Path));
        string[] missing = Array.FindAll(_files, file => lookups[file].Path is null);
        string? problem = _filesAtStart
            .Select(file => lookups[file].Problem)
            .Concat(_directories.Select(FindDenial))
            .FirstOrDefault(static found => found is not null);
        vitals = CredentialFileRules.CommandFiles.Set(vitals, string.Join('\n', present));
        vitals = CredentialFileRules.MissingCommandFiles.Set(vitals, string.Join('\n', missing));
        return CredentialFileRules.ApplicationProblem.Set(vitals, problem);
    }

    // The first command of a shell script may generate the files of the later ones.
    private static string[] SplitFirstCommand(string script) => script.Split(['&', ';', '|', '\n'])[0].Split();

    // Returns whether a file was found outside the replicated directories.
    private bool IsLocal(string? path) => path is not null && ProgramRoot.FindTreePath(_options.Roots, path) is null;

    // A directory that is missing is created in its parent.
    private string? FindDenial(string directory) =>
        !Directory.Exists(directory) && Path.GetDirectoryName(directory) is { } parent
            ? FindDenial(parent)
            : _calls.FindDenial(directory, SystemOpen.Directory);

    private (string? Path, string? Problem) Find(string file)
    {
        try
        {
            return file == _options.Command[0] ? (ProgramMachine.Find(file, staying: false, RunVerb.Name).Path, null)
                : File.Exists(file) ? (Path.GetFullPath(file), null)
                : (null, $"the application's file '{file}' no longer exists");
        }
        catch (Exception failure) when (failure is FailureException or IOException or UnauthorizedAccessException)
        {
            return (null, (failure as FailureException)?.Failure.Message ?? failure.Message);
        }
    }
}
