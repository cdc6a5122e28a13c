namespace Graft.Sqlite;

/// <summary>The kind of a <see cref="ResponseFrame"/>. The values are part of the wire format.</summary>
internal enum ResponseKind : byte
{
    /// <summary>The last frame of a successful request.</summary>
    Done = 0,

    /// <summary>Rows, which more frames follow.</summary>
    Rows = 1,

    /// <summary>Shows that the node is still running the request.</summary>
    KeepAlive = 2,

    /// <summary>The last frame of a failed request.</summary>
    Error = 3,
}
