namespace Graft.Run.Files;

/// <summary>What the unpublished deletions and renames have done to an entry of the tree or of its trash.</summary>
/// <param name="Path">The entry's last path.</param>
/// <param name="Remover">The application's process that has removed the entry, if any.</param>
internal readonly record struct EntryFate(TreePath Path, Remover? Remover)
{
    /// <summary>Whether the entry itself was the source or the target of a rename.</summary>
    internal bool IsRenamed { get; init; }

    /// <summary>Whether outside processes have made all of those renames.</summary>
    internal bool IsRenamedOnlyFromOutside { get; init; }

    /// <summary>Whether an event confirms such a rename.</summary>
    internal bool IsConfirmed { get; init; }

    /// <summary>Whether the application has replaced the file by an exchange, and then deleted it.</summary>
    internal bool IsUnlinked { get; init; }

    /// <summary>The published path of the file that this one has replaced in that way, with no write since.</summary>
    internal TreePath? Home { get; init; }

    /// <summary>Whether a rename has replaced the entry. The other properties then describe the replacement.</summary>
    internal bool IsReplaced { get; init; }

    /// <summary>Whether a hidden process has moved the entry from <see cref="Path"/> to an unknown place.</summary>
    internal bool IsTargetUnknown { get; init; }

    /// <summary>Whether an outside process has renamed a directory above the entry, which ends its events.</summary>
    internal bool IsInOutsideRename { get; init; }

    /// <summary>Returns the kind of process that is responsible if a file is missing from its published path.</summary>
    /// <param name="exists">Returns whether a path has a file. A renamed file is then not lost.</param>
    internal Remover FindFileRemover(Func<TreePath, bool> exists) =>
        Remover
        ?? (
            IsRenamed && !IsTargetUnknown && exists(Path)
                ? Graft.Run.Files.Remover.Application
                : Graft.Run.Files.Remover.Outside
        );
}
