using System.IO.Hashing;
using Graft.Run.Files;

namespace Graft.Swarm;

/// <summary>
/// Checks that the tree always equals a state that the directories and their databases have had, and that this state
/// is no older than the previous match or the last acknowledgment. Knows nothing about the application's workload.
/// </summary>
internal sealed class DirectoryHistory(ModelFileSystem files, LocalPageLog log)
{
    private readonly List<Entry[]> _states = [];
    private int _oldest;

    /// <summary>The number of the present state.</summary>
    internal int Now => _states.Count - 1;

    /// <summary>Records the present state. Call this after each change.</summary>
    internal void Record() =>
        _states.Add([
            .. files
                .Walk()
                .Select(static inode => new Entry(inode, inode.Path, inode.Attributes, inode.Data, inode.Transaction)),
        ]);

    /// <summary>Checks the tree after a commit or response that began in a state was acknowledged.</summary>
    internal void Acknowledge(int state)
    {
        if (state > _oldest)
        {
            _oldest = state;
            Check();
        }
    }

    /// <summary>Checks the tree. Call this after each log entry.</summary>
    internal void Check()
    {
        (string Path, TreeEntry Entry)[] tree = [.. log.ListTree(default)];
        int match = _states.FindIndex(_oldest, state => state.Length == tree.Length && state.Zip(tree).All(IsEqual));
        if (match < 0)
        {
            throw new InvalidOperationException(
                $"the tree must equal one of the directories' states {_oldest} to {Now}: tree "
                    + string.Join(' ', tree.Select(each => Describe(each.Path, log.Read(each.Path) ?? [])))
                    + $"; newest state {string.Join(' ', _states[^1].Select(each => Describe(each.Path, each.Data)))}"
            );
        }

        _oldest = match;

        static string Describe(string path, byte[] data) => $"{path}:{data.Length}:{XxHash32.HashToUInt32(data):x}";
    }

    private bool IsEqual((Entry Local, (string Path, TreeEntry Entry) Tree) pair)
    {
        (Entry local, (string path, TreeEntry entry)) = pair;
        return local.Path == path
            && (local.Inode.Kind, entry.Kind) switch
            {
                // SQLite's own files change the modification time of their directory, which isn't tracked.
                (LocalKind.Directory, TreeEntryKind.Directory) => local.Attributes.Mode == entry.Attributes.Mode,

                // A commit that hasn't returned may be present or absent, unless its outcome is known by now.
                (LocalKind.File, TreeEntryKind.File or TreeEntryKind.Database) when local.Inode.IsSqlite =>
                    local.Transaction is { } commit
                        ? (commit.IsAccepted != false && Has(commit.Pages))
                            || (commit.IsAccepted != true && Has(commit.Before))
                        : Has(local.Data),
                (LocalKind.File, TreeEntryKind.File) or (LocalKind.Link, TreeEntryKind.Link) => local.Attributes
                    == entry.Attributes
                    && Has(local.Data),
                _ => false,
            };

        bool Has(byte[] data) => log.Read(path).AsSpan().SequenceEqual(data);
    }

    private sealed record Entry(
        ModelInode Inode,
        string Path,
        EntryAttributes Attributes,
        byte[] Data,
        ModelTransaction? Transaction
    );
}
