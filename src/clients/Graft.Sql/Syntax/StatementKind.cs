namespace Graft.Sqlite;

/// <summary>The kind of a statement, as determined from the keywords.</summary>
internal enum StatementKind
{
    /// <summary>A read-only statement.</summary>
    Read,

    /// <summary>A statement that may write.</summary>
    Write,

    /// <summary>A pragma. Only SQLite knows whether a given pragma reads or writes.</summary>
    Pragma,

    /// <summary><c>VACUUM</c>, which must be the only statement in its request.</summary>
    Vacuum,

    /// <summary><c>BEGIN</c>.</summary>
    Begin,

    /// <summary><c>COMMIT</c> or <c>END</c>.</summary>
    Commit,

    /// <summary><c>ROLLBACK</c>, but not to a savepoint.</summary>
    Rollback,

    /// <summary><c>SAVEPOINT</c>.</summary>
    Savepoint,

    /// <summary><c>RELEASE</c>.</summary>
    Release,

    /// <summary><c>ROLLBACK TO</c>.</summary>
    RollbackTo,

    /// <summary>Starts with a transaction keyword, but has a syntax error.</summary>
    Malformed,
}
