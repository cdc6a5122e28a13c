namespace Graft.DatabasePages;

/// <summary>The operations for one dirty path that would destroy a displaced entry of the tree.</summary>
/// <param name="Entry">The dirty path.</param>
/// <param name="Inode">The inode number of the file that the operations put into the tree.</param>
/// <param name="DisplacedAt">When the entry that they destroy was displaced.</param>
internal sealed record HeldChange(DirtyPath Entry, ulong Inode, long DisplacedAt)
{
    internal List<(TreePath Path, Func<TreeBatch, bool> TryAdd)> Operations { get; } = [];

    /// <summary>The actions to run once the operations are applied.</summary>
    internal List<Action> Actions { get; } = [];

    /// <summary>The upload with the staged contents, or 0.</summary>
    internal ulong Upload { get; set; }
}
