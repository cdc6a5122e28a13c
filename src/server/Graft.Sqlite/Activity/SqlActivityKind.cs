namespace Graft.Sqlite;

/// <summary>The kind of a <see cref="SqlActivity"/>.</summary>
public enum SqlActivityKind
{
    /// <summary>A write or a commit that the leader is executing.</summary>
    Write,

    /// <summary>A query that is running or waiting for a read connection.</summary>
    Query,

    /// <summary>An open interactive transaction.</summary>
    Transaction,
}
