namespace Graft.Sqlite;

/// <summary>Whether a current row is the row that had its key immediately after the write.</summary>
internal enum RowIdentity
{
    /// <summary>The log doesn't decide it, so the values must.</summary>
    Unknown,
    Same,
    Different,
}
