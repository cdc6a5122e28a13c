namespace Graft.Sqlite;

/// <summary>How a replay keeps a <see cref="CallTime"/> in commit order. Part of the log format.</summary>
internal enum TimeOrder
{
    /// <summary>The time is kept.</summary>
    None = 0,

    /// <summary>The time is the leader's. A write that uses it has a conflict if a later one is stored.</summary>
    Required = 1,

    /// <summary>The time is always replaced with the one that a single request would get.</summary>
    Adjusted = 2,
}
