using Graft.Run.Files;

namespace Graft.Swarm;

/// <summary>A file, link or directory of a <see cref="ModelFileSystem"/>. It has at most one name.</summary>
internal sealed class ModelInode(ulong number, LocalKind kind)
{
    internal ulong Number => number;

    internal LocalKind Kind => kind;

    /// <summary>The directory that contains this inode, or null for a root and after deletion.</summary>
    internal ModelInode? Parent { get; set; }

    internal string Name { get; set; } = "";

    internal bool IsDeleted { get; set; }

    internal SortedDictionary<string, ModelInode> Children { get; } = new(StringComparer.Ordinal);

    /// <summary>The contents or the link's target. The array is replaced, never changed.</summary>
    internal byte[] Data { get; set; } = [];

    internal EntryAttributes Attributes { get; set; }

    internal long ChangedNs { get; set; }

    /// <inheritdoc cref="LocalStatus.CreatedNs"/>
    internal long CreatedNs { get; init; }

    /// <summary>The written ranges that Graft hasn't taken, or null if they are unknown.</summary>
    internal List<(long From, long To)>? Written { get; set; } = [];

    /// <summary>The writable descriptors.</summary>
    internal List<ModelDescriptor> Descriptors { get; } = [];

    /// <summary>Whether only SQLite writes the file.</summary>
    internal bool IsSqlite { get; set; }

    /// <summary>The commit that is in progress in this database.</summary>
    internal ModelTransaction? Transaction { get; set; }

    /// <summary>Whether the file is written through a name outside the directory, or through none.</summary>
    internal bool IsLinked { get; set; }

    /// <summary>The number of hard links, including those outside the directory.</summary>
    internal ulong Links { get; set; } = 1;

    internal string Path => Parent is null ? Name : $"{Parent.Path}/{Name}";

    internal LocalStatus Status =>
        new(Kind, Number, Data.Length, Attributes, ChangedNs, Links) { CreatedNs = CreatedNs };

    /// <summary>This inode and everything inside it, parents first.</summary>
    internal IEnumerable<ModelInode> Walk() => Children.Values.SelectMany(static child => child.Walk()).Prepend(this);
}

/// <summary>An open file description, which forked processes share.</summary>
internal sealed class ModelDescriptor(ModelInode file, bool isAppend)
{
    internal ModelInode File => file;

    internal bool IsAppend => isAppend;

    /// <summary>The processes that refer to it. The close event is sent when the last one lets go.</summary>
    internal List<int> Processes { get; } = [];
}
