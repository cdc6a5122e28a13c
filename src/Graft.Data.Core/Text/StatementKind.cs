namespace Graft.Data;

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
}
