namespace Graft.Run.Files;

/// <summary>A parsed operation of a <see cref="TreeBatch"/>. Fields that the kind doesn't have are zero.</summary>
internal readonly record struct TreeOperation(TreeOperationKind Kind)
{
    internal TreePath Path { get; init; }

    internal EntryAttributes Attributes { get; init; }

    /// <summary>The contents of a write, the target of a link, or the target path of a move.</summary>
    internal ReadOnlyMemory<byte> Bytes { get; init; }

    /// <summary>Whether a directory is incomplete, or whether a restore is under way.</summary>
    internal bool Flag { get; init; }

    /// <inheritdoc cref="TreeEntry.IsDropped"/>
    internal bool IsDropped { get; init; }

    internal ulong Upload { get; init; }

    /// <summary>The first block of a write, or the number of blocks that a publish expects.</summary>
    internal uint Block { get; init; }

    internal ulong Size { get; init; }

    internal ulong BaseVersion { get; init; }
}
