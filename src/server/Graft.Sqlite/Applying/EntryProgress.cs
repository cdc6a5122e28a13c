namespace Graft.Sqlite;

/// <summary>The settings of the running entry, and what its statements have done so far.</summary>
internal sealed class EntryProgress(WriteAuthorizer authorizer, ForeignKeySwitch foreignKeys, bool isForked)
{
    /// <summary>Whether the entry runs on a fork: a private copy of the database that is never committed.</summary>
    internal bool IsForked => isForked;

    /// <summary>The settings of the request, or of the current call.</summary>
    internal SqlCommandHead Head { get; set; }

    /// <summary>The statements that are not run, because they rolled back an earlier attempt.</summary>
    internal IReadOnlyList<SkippedStatement> Skipped { get; set; } = [];

    /// <summary>Whether an interactive transaction is running.</summary>
    internal bool IsInteractive
    {
        get => authorizer.IsInteractive;
        set => authorizer.IsInteractive = value;
    }

    /// <summary>Whether an interactive transaction or a request's <c>BEGIN</c> is open.</summary>
    internal bool InTransaction { get; set; }

    /// <summary>Whether a failed statement rolls back the whole request.</summary>
    /// <remarks>
    /// A request that disabled foreign keys is atomic: half of a migration could delete data that the other half was
    /// meant to copy.
    /// </remarks>
    internal bool IsAtomic => Head.AllOrNothing || (foreignKeys.WasOff && !IsInteractive);

    /// <summary>The zero-based position of the next statement. Ordinals count across all calls.</summary>
    internal int Ordinal { get; set; }

    /// <summary>The combined traits of the statements in the request or the current call.</summary>
    internal StatementTraits Traits { get; set; }

    /// <summary>The combined traits of the statements in earlier calls.</summary>
    internal StatementTraits EarlierTraits { get; set; }

    internal StatementTraits AllTraits => Traits | EarlierTraits;

    /// <summary>Whether a statement that may have written has run.</summary>
    internal bool HasWritten { get; set; }

    internal void Begin(IReadOnlyList<SkippedStatement> skipped)
    {
        (Skipped, Ordinal) = (skipped, 0);
        (Traits, EarlierTraits) = (StatementTraits.None, StatementTraits.None);
        (IsInteractive, InTransaction, HasWritten) = (false, false, false);
    }

    /// <summary>Returns the record of a statement that must not run again; null if it may run.</summary>
    internal SkippedStatement? FindSkipped(int ordinal)
    {
        for (int i = 0; i < Skipped.Count; i++)
        {
            if (Skipped[i].Ordinal == ordinal)
            {
                return Skipped[i];
            }
        }

        return null;
    }
}
