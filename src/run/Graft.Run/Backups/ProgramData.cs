using Graft.Consensus;
using Graft.Run.Files;
using Graft.Server;
using Graft.Sqlite;

namespace Graft.Run;

/// <summary>
/// Reads the application's databases and files from this node's replica, whether or not the application is running.
/// </summary>
/// <param name="options">The application's options. Copies are staged in the node's data directory.</param>
/// <param name="machine">The replica.</param>
/// <param name="group">Returns the page group, or null while the cluster is starting.</param>
internal sealed class ProgramData(ProgramOptions options, PageStateMachine machine, Func<GraftGroup?> group)
    : IApplicationData
{
    // The copies count as a backup from the time of the last one, so an old copy would make that time untrue.
    private static readonly TimeSpan CopyAgeMax = TimeSpan.FromDays(1);

    private readonly Lock _gate = new();

    // When each database was copied, if it was since the last complete backup of all databases.
    private readonly Dictionary<string, DateTimeOffset> _copied = new(StringComparer.Ordinal);

    public GroupId GroupId { get; init; }

    public GraftGroup? Group => group();

    public bool IsIncomplete => Group is not null && WhyIncomplete(machine.Tree) is not null;

    public DateTimeOffset? CompleteSince => machine.Tree.CompleteSince;

    public bool HasSeveralParts => options.Roots.Count > 0 || options.Databases.Count > 1;

    public IReadOnlyList<string> Databases => ListDatabases(machine.Tree);

    internal PageStateMachine Machine => machine;

    /// <summary>The total size of the application's databases.</summary>
    internal long DatabaseBytes =>
        machine.Tree.ListDatabases().Sum(path => machine.Tree.TryFind(path, out TreeEntry entry) ? entry.Size : 0);

    /// <summary>Returns why a tree isn't a consistent state of the application, or null if it is.</summary>
    internal static string? WhyIncomplete(ITreeReader tree) =>
        tree.IsRestoring && !Trash.AwaitsRestore(tree) ? "a restore had not finished"
        : tree.List(default).FirstOrDefault(static root => root.Entry.IsIncomplete).Name is { } name
            ? $"the first import of the directory {new TreePath(name)} had not finished"
        : null;

    /// <summary>Lists the paths of a tree's databases.</summary>
    internal static string[] ListDatabases(ITreeReader tree) =>
        [.. tree.ListDatabases().Select(static path => path.ToString())];

    public string Choose(string? name) =>
        Choose(ListDatabases(machine.Tree), name ?? (options.Databases is [var first, ..] ? first.Name : null));

    public IPinnedDatabase? Pin(string path)
    {
        ITreeContent? content = machine.Tree.Open(TreePath.Of(path));
        if (content?.Entry.Kind == TreeEntryKind.Database)
        {
            return new Pinned(content);
        }

        content?.Dispose();
        return null;
    }

    public async Task<bool> CopyAsync(
        string? name,
        bool isLocal,
        Stream target,
        bool isBackup,
        CancellationToken cancellationToken
    )
    {
        await WaitAsync(isLocal, cancellationToken);
        string path = Choose(ListDatabases(machine.Tree), name);

        // A slow client must not keep the store from freeing disk space.
        await using var file = new FileStream(
            Path.Join(options.Home, $"backup-{Guid.NewGuid():N}.db"),
            FileMode.CreateNew,
            FileAccess.ReadWrite,
            FileShare.None,
            bufferSize: 0,
            FileOptions.DeleteOnClose
        );
        await Task.Run(() => Copy(path, file, cancellationToken), cancellationToken);
        file.Position = 0;
        await file.CopyToAsync(target, cancellationToken);
        return isBackup && CompletesBackup(path, TimeProvider.System.GetUtcNow());
    }

    /// <summary>
    /// Waits until the replica has all acknowledged commits, or only those that this node has applied.
    /// </summary>
    /// <returns>The applied index.</returns>
    /// <exception cref="RequestRefusedException">The cluster is starting.</exception>
    internal async Task<LogIndex> WaitAsync(bool isLocal, CancellationToken cancellationToken)
    {
        GraftGroup pages = Group
            ?? throw new RequestRefusedException(503, "the cluster is still starting; retry later");
        ReadConsistency consistency = isLocal ? ReadConsistency.Local : ReadConsistency.Linearizable;
        return (await pages.WaitAsync(consistency, cancellation: cancellationToken)).Applied;
    }

    /// <summary>
    /// Records that a database was copied. Returns true if this copy completes a backup of all of the application's
    /// data, which is never the case if the application also has replicated directories.
    /// </summary>
    internal bool CompletesBackup(string name, DateTimeOffset now)
    {
        if (options.Roots.Count > 0)
        {
            return false;
        }

        lock (_gate)
        {
            _copied[name] = now;
            bool isComplete = options.Databases.All(database =>
                _copied.TryGetValue(database.Name, out DateTimeOffset at) && now - at <= CopyAgeMax
            );
            if (isComplete)
            {
                _copied.Clear();
            }

            return isComplete;
        }
    }

    private static string Choose(string[] known, string? name) =>
        ProgramDatabaseNames.Find(known, name, out string error) ?? throw new RequestRefusedException(error);

    private void Copy(string path, Stream target, CancellationToken cancellationToken)
    {
        using IPinnedDatabase database = Pin(path) ?? throw new RequestRefusedException($"{path} was deleted");
        var item = new TreeItem(TreePath.Of(path), TreeEntryKind.Database, default, database.Length, database.Read);
        foreach (Memory<byte> chunk in item.Chunks(new byte[TreeItem.BufferBytes]))
        {
            cancellationToken.ThrowIfCancellationRequested();
            target.Write(chunk.Span);
        }
    }

    private sealed class Pinned(ITreeContent content) : IPinnedDatabase
    {
        public long Length => content.Entry.Size;

        public LogIndex Applied => content.Applied;

        public int Read(long offset, Span<byte> destination) => content.Read(offset, destination);

        public void Dispose() => content.Dispose();
    }
}
