using System.Collections.Concurrent;
using System.Text;
using Graft.Consensus;
using Graft.Run.Files;
using Graft.Storage;

namespace Graft.Swarm;

/// <summary>A page group without a cluster: each command is applied at once to a replica in memory.</summary>
internal sealed class LocalPageLog : IPageWriter, IAsyncDisposable
{
    private readonly PageLog _log;

    // The contents of the versions of ordinary files, which the oracles read after every entry.
    private readonly ConcurrentDictionary<ulong, byte[]> _versions = [];
    private ulong _index;
    private (TreeView? View, TreeFile[] Files) _roots = (null, []);

    private LocalPageLog(TimeProvider time, TreeLimits limits)
    {
        Machine = new PageStateMachine(
            new PageOptions
            {
                Directory = "/",
                Disk = new MemoryDisk(),
                Inline = true,
                Limits = limits,
            },
            time
        );
        _log = new PageLog(this, time);
    }

    public int CommandBytesMax { get; set; } = 1 << 20;

    public bool IsLeader => false;

    internal PageStateMachine Machine { get; }

    /// <summary>Called with each command before it is applied. May throw what a node would.</summary>
    internal Action<ReadOnlyMemory<byte>>? Applying { get; set; }

    /// <summary>Called after each command is applied. May throw what a node would.</summary>
    internal Action? Applied { get; set; }

    internal static async Task<LocalPageLog> OpenAsync(TimeProvider time, TreeLimits? limits = null)
    {
        var log = new LocalPageLog(time, limits ?? new());
        await log.Machine.OpenAsync(new MachineContext(new ClusterId(1), new NodeId(1), GraftNode.DefaultGroup));
        await log._log.SwitchAsync(CancellationToken.None);
        return log;
    }

    public ValueTask DisposeAsync() => Machine.DisposeAsync();

    public async ValueTask<WriteResult> WriteAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation)
    {
        Applying?.Invoke(command);
        var index = new LogIndex(++_index);
        var batch = new CommandBatch();
        batch.Add(command, new AppliedAt(index, DateTimeOffset.UnixEpoch, 0));
        await Machine.ApplyAsync(batch);
        await Machine.CommitAsync(new StateCommit(new EntryId(new Term(1), index), [], ReplacesRows: false));
        Applied?.Invoke();
        return new WriteResult(index, batch.AnswerAt(0));
    }

    public ValueTask<WriteResult> ForwardAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation) =>
        WriteAsync(command, cancellation);

    internal ValueTask<PageRun> BeginRunAsync() => _log.BeginRunAsync(CancellationToken.None);

    /// <summary>Lists everything inside a directory of the tree, parents first.</summary>
    internal IEnumerable<(string Path, TreeEntry Entry)> ListTree(TreePath directory) =>
        Machine
            .Tree.List(directory)
            .SelectMany(child =>
                ListTree(directory.Child(child.Name)).Prepend((directory.Child(child.Name).ToString(), child.Entry))
            );

    /// <summary>Reads all roots, parents first. The array is reused until the tree changes. Not thread-safe.</summary>
    internal TreeFile[] ReadRoots()
    {
        TreeView view = ((TreeReader)Machine.Tree).View;
        if (!ReferenceEquals(view, _roots.View))
        {
            List<TreeFile> files = [];
            Add(view[0], "");
            _roots = (view, [.. files]);

            void Add(TreeNode directory, string prefix)
            {
                foreach (TreeNode node in directory.Children.Values.Select(id => view[id]))
                {
                    string path = prefix + Encoding.UTF8.GetString(node.Name);
                    if (node.Kind != TreeEntryKind.Directory)
                    {
                        files.Add(
                            new(path, view.EntryOf(node), _versions.GetValueOrDefault(node.Version) ?? Read(path))
                        );
                    }
                    else if (!view.IsInTrash(node))
                    {
                        files.Add(new(path, view.EntryOf(node), null));
                        Add(node, $"{path}/");
                    }
                }
            }
        }

        return _roots.Files;
    }

    /// <summary>Returns the contents of a file, link or database in the tree, or null.</summary>
    internal byte[]? Read(string path)
    {
        var name = TreePath.Of(path);
        if (Machine.Tree.TryFind(name, out TreeEntry entry) && _versions.TryGetValue(entry.Version, out byte[]? known))
        {
            return known;
        }

        using ITreeContent? content = Machine.Tree.Open(name);
        byte[]? bytes = content is null ? null : new byte[content.Entry.Size];
        content?.Read(0, bytes);
        if (content?.Entry is { Kind: not TreeEntryKind.Database, Version: var version })
        {
            _versions[version] = bytes!;
        }

        return bytes;
    }
}

/// <summary>An entry of the tree, with its contents unless it is a directory.</summary>
internal sealed record TreeFile(string Path, TreeEntry Entry, byte[]? Data);
