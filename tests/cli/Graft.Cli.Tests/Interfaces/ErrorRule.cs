namespace Graft.Cli.Tests;

/// <summary>What an interface promises to do after a statement has failed.</summary>
internal enum ErrorRule
{
    /// <summary>Runs the next statement, and keeps an open transaction, as a SQLite connection does.</summary>
    Continue,

    /// <summary>
    /// Like <see cref="Stop"/> in a transaction. Outside one, continues until the next <c>DROP TABLE</c>, which fails.
    /// </summary>
    StopInTransaction,

    /// <summary>Rolls back an open transaction, and runs nothing more.</summary>
    Stop,

    /// <summary>Stores nothing at all.</summary>
    UndoAll,
}
