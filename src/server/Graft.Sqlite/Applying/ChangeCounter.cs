namespace Graft.Sqlite;

/// <summary>Keeps the client's value of <c>changes()</c>, which Graft's own statements overwrite in SQLite.</summary>
internal sealed class ChangeCounter(WriterSession session)
{
    internal int Count { get; set; }

    /// <summary>Adopts the counters that the first item of a request carries as parameters.</summary>
    internal unsafe void Adopt(ParameterBinder binder)
    {
        if (!session.Rules.TakesCounters)
        {
            return;
        }

        if (binder.LastRowId is { } rowId)
        {
            session.Connection.Library.SetLastInsertRowId(session.Connection.Handle, rowId);
        }

        if (binder.Changes is { } changes)
        {
            Count = (int)Math.Clamp(changes, 0, int.MaxValue);
        }
    }

    /// <summary>Makes the next statement see <see cref="Count"/>.</summary>
    /// <returns>Whether SQLite's own count differed.</returns>
    internal bool Show()
    {
        // A virtual table's inner statements, which a savepoint can trigger, also affect changes().
        bool isNeeded = session.Changes != Count;
        if (isNeeded)
        {
            session.ResetChanges();
        }

        session.Hooks.ShowChanges(isNeeded ? Count : 0);
        return isNeeded;
    }

    /// <summary>Updates the count after a statement, given the result of <see cref="Show"/>.</summary>
    internal void Update(SqliteStatement statement, StatementTraits traits, bool isShown) =>
        Count = !isShown || session.Changes != 0 || Counts(statement, traits) ? session.Changes : Count;

    /// <summary>Returns the count to report for a statement that has changed SQLite's total.</summary>
    internal int AffectedBy(SqliteStatement statement, StatementTraits traits) =>
        session.Changes is var changes && (changes != 0 || Counts(statement, traits)) ? changes : Count;

    /// <summary>Removes the changes of a statement that has been rolled back from both counters.</summary>
    internal void Undo()
    {
        session.Hooks.Uncount(Count);
        Count = 0;
    }

    // Whether the statement sets changes(). Other statements leave the count unchanged.
    private static bool Counts(SqliteStatement statement, StatementTraits traits) =>
        !statement.IsReadOnly
        && (traits & (StatementTraits.ChangesRows | StatementTraits.ChangesSchema | StatementTraits.Analyzes))
            == StatementTraits.ChangesRows;
}
