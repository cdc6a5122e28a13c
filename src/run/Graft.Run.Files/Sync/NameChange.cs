namespace Graft.Run.Files;

/// <summary>A hint or an event that shows an entry leaving its path.</summary>
/// <param name="path">The path at the time of the change.</param>
/// <param name="remover"><see cref="Remover.Application"/> for a hint, and another value for an event.</param>
/// <param name="pass">The last pass that began before the change was recorded.</param>
/// <param name="timestamp">The time when the change was recorded.</param>
internal sealed class NameChange(TreePath path, Remover remover, long pass, long timestamp)
{
    internal TreePath Path => path;

    internal Remover Remover => remover;

    internal long Pass => pass;

    internal long Timestamp => timestamp;

    internal bool IsHint => remover == Remover.Application;

    internal bool IsDirectory { get; set; }

    /// <summary>Whether the call is a rename, even if the entry has left the roots.</summary>
    internal bool IsMove { get; set; }

    /// <summary>The new path, if it is inside the roots.</summary>
    internal TreePath? Target { get; set; }

    /// <summary>Whether the rename may have a target inside the roots whose event was missed.</summary>
    internal bool IsTargetUnknown { get; set; }

    /// <summary>Whether a hint of this rename would have named the target.</summary>
    internal bool IsTargetAnnounceable { get; set; }

    /// <summary>Whether the target's entry gets this path.</summary>
    internal bool IsExchange { get; set; }

    /// <summary>Whether the events of this exchange may instead be those of a rename and its reversal.</summary>
    internal bool MayBeReversal { get; init; }

    /// <summary>Whether the target of an exchange is a directory.</summary>
    internal bool IsTargetDirectory { get; set; }

    /// <summary>Whether this is the second hint of an exchange, which only accounts for the second event.</summary>
    internal bool IsRedundant { get; set; }

    /// <summary>The two events that may be one exchange, if this is the first of them.</summary>
    internal ReversedRename? Reversal { get; set; }

    /// <summary>Whether the directory's events were already incomplete when the change arrived.</summary>
    internal bool WasUnwatched { get; set; }

    /// <summary>Whether the tree has the contents of every file that has had the hint's path.</summary>
    internal bool IsUnchanged { get; init; }

    /// <summary>The same for the target of an exchange.</summary>
    internal bool IsTargetUnchanged { get; set; }

    /// <summary>The <see cref="LinkedFiles.NumberOf"/> the inode that the supervisor saw at the hint's path.</summary>
    internal int Inode { get; init; }

    /// <summary>Whether the hint had an event, which has been discarded to save memory.</summary>
    internal bool HadEvent { get; set; }

    /// <summary>Whether the event shows a move but no target, so that it fits any hint for its path.</summary>
    internal bool LacksTarget => IsMove && Target is null;

    /// <summary>Returns whether the call of this hint can have caused an event at its path.</summary>
    /// <remarks>A hint lacks a target that isn't replicated.</remarks>
    internal bool Explains(NameChange change) =>
        (IsDirectory, IsMove) == (change.IsDirectory, change.IsMove)
        && (change.LacksTarget || (Target is null ? !change.IsTargetAnnounceable : change.Target == Target));
}
