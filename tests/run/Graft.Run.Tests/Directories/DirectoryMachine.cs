using Graft.Run.Files;
using Graft.Swarm;
using Graft.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace Graft.Run.Tests.Directories;

/// <summary>One machine's replicated directory, named <c>data</c>, on the real file system.</summary>
internal sealed class DirectoryMachine : IAsyncDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("graft-files-").FullName;
    private readonly LocalPageLog _log;
    private readonly TaskCompletionSource _foreign = new();
    private DirectoryRun? _run;

    internal DirectoryMachine(LocalPageLog log, params string[] excludes)
    {
        Prerequisite.RequireLinuxX64();
        _log = log;
        Root = new ProgramRoot("data", Path.Join(_folder, "data"));
        Home = Directory.CreateDirectory(Path.Join(_folder, "home")).FullName;
        Directories = new ProgramDirectories([Root], excludes, Home, log.Machine.Tree, NullLogger.Instance);
    }

    internal ProgramRoot Root { get; }

    internal string Home { get; }

    internal ProgramDirectories Directories { get; }

    internal PageRun Run { get; private set; } = null!;

    internal DirectorySync Sync => _run!.Sync;

    /// <summary>Completes when the run is ended because the directory was replaced.</summary>
    internal Task Foreign => _foreign.Task;

    internal Action<string> OnFailure { get; init; } = static reason => Assert.Fail(reason);

    internal string this[string path] => Path.Join(Root.Path, path);

    public async ValueTask DisposeAsync()
    {
        await Directories.EndRunAsync(mayFlush: false);
        Directories.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    internal async Task StartAsync(params string[] formerDatabases)
    {
        Run = await _log.BeginRunAsync();
        await Directories.ImportAsync(Run, [Root], formerDatabases, CancellationToken.None);
        _run = await Directories.BeginRunAsync(Run, CancellationToken.None, CancellationToken.None);
        _run.Start(_ => _foreign.TrySetResult(), OnFailure);
    }

    internal Task StopAsync() => Directories.EndRunAsync(mayFlush: true);

    /// <summary>Passes the barrier, as a commit does.</summary>
    internal async Task CommitAsync() => Assert.Null(await Sync.WaitAsync(CancellationToken.None));

    internal void Hint(FileHint hint, string path) =>
        Sync.Add(hint, Environment.ProcessId, TreePath.Of($"data/{path}"));

    internal void Write(string path, string text) => Write(path, System.Text.Encoding.UTF8.GetBytes(text));

    internal void Write(string path, byte[] bytes)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(this[path])!);
        File.WriteAllBytes(this[path], bytes);
    }

    internal string Read(string path) => File.ReadAllText(this[path]);

    /// <summary>The contents of all files that were moved aside, by their path in the directory.</summary>
    internal Dictionary<string, string> ReadAside() =>
        Directory.Exists(Path.Join(Home, "aside"))
            ? Directory
                .GetFiles(Path.Join(Home, "aside"), "*", SearchOption.AllDirectories)
                .ToDictionary(static file => file.Split("/data/", 2)[1], File.ReadAllText)
            : [];
}
