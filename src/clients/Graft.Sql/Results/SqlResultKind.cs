namespace Graft.Sqlite;

/// <summary>The kind of an encoded result. The values appear in stored responses.</summary>
internal enum SqlResultKind : byte
{
    Change = 0,
    Rows = 1,
    Failure = 2,

    /// <summary>An error with <see cref="SqlFailure.RowCountMismatch"/>.</summary>
    Mismatch = 3,
}
