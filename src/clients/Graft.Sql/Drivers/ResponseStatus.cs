namespace Graft.Sqlite;

/// <summary>The flags of a <see cref="ResponseFrame"/>. The values are part of the wire format.</summary>
[Flags]
internal enum ResponseStatus : byte
{
    None = 0,

    /// <summary>The node is the database's leader.</summary>
    Leader = 1,

    InTransaction = 2,

    /// <summary>With <see cref="DriverAction.Resend"/>, this attempt may have taken effect.</summary>
    MayHaveRun = 4,

    /// <summary>An earlier attempt has committed, but its result wasn't stored.</summary>
    ResultLost = 8,

    /// <summary>The body has the layout of <see cref="GroupedValues"/>.</summary>
    Grouped = 16,
}
