using System.IO.Hashing;
using Graft.Run.Files;

namespace Graft.Swarm;

/// <summary>
/// Checks that the tree always equals a state that the directories and their databases have had, and that this state
/// is no older than the previous match or the last acknowledgment. Also checks that each file which
/// vanishes from the tree is in the trash. Knows nothing about the application's workload.
/// </summary>
internal sealed class DirectoryHistory(ModelFileSystem files, LocalPageLog log)
{
    private readonly List<Entry[]> _states = [];
    private int _oldest;

    // The roots at the previous check, and the first state that they can equal.
    private (TreeFile[] Files, int Oldest)? _previous;

    /// <summary>The number of vanished files that were found in the trash.</summary>
    internal int Trashed { get; private set; }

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
        TreeFile[] tree = log.ReadRoots();
        int match = _states.FindIndex(_oldest, state => IsEqual(state, tree));
        if (match < 0)
        {
            throw new InvalidOperationException(
                $"the tree must equal one of the directories' states {_oldest} to {Now}: tree "
                    + string.Join(' ', tree.Select(each => Describe(each.Path, each.Data ?? [])))
                    + $"; newest state {string.Join(' ', _states[^1].Select(each => Describe(each.Path, each.Data)))}"
            );
        }

        if (_previous is var (before, oldest) && before != tree)
        {
            CheckVanished(before, oldest, tree, match);
        }

        (_oldest, _previous) = (match, (tree, match));

        static string Describe(string path, byte[] data) => $"{path}:{data.Length}:{XxHash32.HashToUInt32(data):x}";
    }

    private static bool HasFile(TreeFile[] tree, string path) =>
        Array.Exists(tree, each => each.Path == path && each.Data is not null);

    // Graft identifies a file by its inode number and birth time.
    private static bool IsSameFile(ModelInode one, ModelInode other) =>
        one == other
        || (one.CreatedNs != 0 && (one.Number, one.CreatedNs, one.Kind) == (other.Number, other.CreatedNs, other.Kind));

    // Returns whether a path has become another one, because the file or a directory above it was renamed.
    private static bool IsRenamed(string path, Entry[] before, Entry[] after, TreeFile[] tree) =>
        before
            .Where(old => $"{path}/".StartsWith($"{old.Path}/", StringComparison.Ordinal))
            .Any(old =>
                after.Any(now => IsSameFile(old.Inode, now.Inode) && HasFile(tree, now.Path + path[old.Path.Length..]))
            );

    // A file has vanished unless its path, or the path that renames have made of it, still has a file.
    private void CheckVanished(TreeFile[] before, int oldest, TreeFile[] tree, int match)
    {
        foreach (TreeFile file in before.Where(each => each.Data is not null && !HasFile(tree, each.Path)))
        {
            string? stored = log.Machine.Tree.FindPath(file.Entry.Id, file.Entry.Version)?.ToString();
            if (stored?.Split('/', 4) is [".graft-trash", "=", _, var path] && path == file.Path)
            {
                ModelCheck.True(log.Read(stored).AsSpan().SequenceEqual(file.Data), "the trash must keep the contents");
                Trashed++;
                continue;
            }

            // Equal states can differ in their inodes, and Graft may have read any of them.
            IEnumerable<Entry[]> earlier = _states.Skip(oldest).Where(state => IsEqual(state, before));
            IEnumerable<Entry[]> later = _states.Skip(match).Where(state => IsEqual(state, tree));
            if (!earlier.Any(old => later.Any(now => IsRenamed(file.Path, old, now, tree))))
            {
                throw new InvalidOperationException($"a vanished file must be in the trash: {file.Path}");
            }
        }
    }

    private static bool IsEqual(Entry[] state, TreeFile[] tree)
    {
        bool isEqual = state.Length == tree.Length;
        for (int i = 0; isEqual && i < state.Length; i++)
        {
            isEqual = IsEqual(state[i], tree[i]);
        }

        return isEqual;
    }

    private static bool IsEqual(Entry local, TreeFile file)
    {
        (string path, TreeEntry entry, byte[]? stored) = file;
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

        bool Has(byte[] data) => stored.AsSpan().SequenceEqual(data);
    }

    private sealed record Entry(
        ModelInode Inode,
        string Path,
        EntryAttributes Attributes,
        byte[] Data,
        ModelTransaction? Transaction
    );
}
