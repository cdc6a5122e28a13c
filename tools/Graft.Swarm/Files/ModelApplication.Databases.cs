using System.Buffers.Binary;
using Graft.Run.Files;

namespace Graft.Swarm;

// SQLite files, which the supervisor promotes at their first use, and releases before a rename or a deletion.
internal sealed partial class ModelApplication
{
    private readonly Dictionary<ModelInode, GuardState> _guards = [];

    private enum GuardState
    {
        /// <summary>The cluster has accepted no pages since the promotion.</summary>
        Unsent,
        Replicated,

        /// <summary>A call is held until the node's decision.</summary>
        Busy,
    }

    /// <summary>The files that the supervisor treats as databases.</summary>
    internal IEnumerable<ModelInode> Databases => _files.Walk().Where(_guards.ContainsKey);

    /// <summary>Records a database that was rebuilt from the replica before the run.</summary>
    internal void AddDatabase(ModelInode file) => _guards[file] = GuardState.Replicated;

    /// <summary>Creates, copies or uses a database.</summary>
    internal void StepDatabase()
    {
        if (_random.Chance(700))
        {
            UseAnyDatabase(Pick(_files.Roots));
        }
        else if (Create(LocalKind.File) is { } file)
        {
            file.IsSqlite = true;
            if (_random.Chance(500))
            {
                UseDatabase(file);
                return;
            }

            ModelDescriptor copy = Open(file, isAppend: false);
            Change(file, DrawPages(), 0);
            Close(copy);
        }
    }

    private void UseAnyDatabase(ModelInode top)
    {
        if (top.Walk().Where(static inode => inode.IsSqlite).ToArray() is [_, ..] all)
        {
            UseDatabase(Pick(all));
        }
    }

    // A file with contents can't be changed before its pages are accepted. An empty one is first sent with a commit.
    private void UseDatabase(ModelInode file)
    {
        GuardState before = _guards.GetValueOrDefault(file, GuardState.Unsent);
        byte[] old = file.Data;
        if (before == GuardState.Busy)
        {
            return;
        }

        _note($"use database {file.Path}, {before} with {old.Length} bytes");
        if (!_guards.ContainsKey(file) && old.Length == 0)
        {
            Hint(FileHint.PromotedEmpty, file.Path);
        }

        _guards[file] = GuardState.Busy;
        if (before == GuardState.Replicated || old.Length == 0)
        {
            _files.Write(file, DrawPages());
        }

        file.Transaction = new ModelTransaction(old, file.Data, before == GuardState.Unsent, isAccepted =>
        {
            _guards[file] = isAccepted ? GuardState.Replicated : before;
            file.Transaction!.IsAccepted = isAccepted;
            file.Transaction = null;
            if (!isAccepted && file.Data != old)
            {
                _files.Write(file, old);
            }
        });
        Commit(file.Path, file.Transaction);
    }

    // Returns false if a database is in use, so that the supervisor refuses the call.
    private bool TryRelease(params ModelInode?[] affected)
    {
        ModelInode[] databases = [.. affected.SelectMany(static top => top?.Walk() ?? []).Where(_guards.ContainsKey)];
        if (Array.Exists(databases, database => _guards[database] == GuardState.Busy))
        {
            return false;
        }

        foreach (ModelInode database in databases)
        {
            _guards.Remove(database);
            Hint(FileHint.Released, database.Path);
        }

        return true;
    }

    // The header has the page size and the number of pages (https://sqlite.org/fileformat.html, section 1.3).
    private byte[] DrawPages()
    {
        int count = _random.Next(1, 3);
        byte[] pages = Draw(count * ModelTransaction.PageSize);
        "SQLite format 3\0"u8.CopyTo(pages);
        BinaryPrimitives.WriteUInt16BigEndian(pages.AsSpan(16), ModelTransaction.PageSize);
        BinaryPrimitives.WriteInt32BigEndian(pages.AsSpan(28), count);
        return pages;
    }
}
