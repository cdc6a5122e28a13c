namespace Graft.Sqlite;

/// <summary>The flags of a <see cref="RequestFrame"/>. The values are part of the wire format.</summary>
[Flags]
internal enum RequestOptions : byte
{
    None = 0,

    /// <summary>An earlier attempt with the same key may have run.</summary>
    Resent = 1,

    /// <summary>Queries and new transactions use <see cref="ReadConsistency.Lease"/>.</summary>
    Lease = 2,

    /// <summary>A parameter name precedes each value.</summary>
    Named = 4,

    /// <summary>A connection without a state starts with foreign keys off.</summary>
    ForeignKeysOff = 8,

    /// <summary>A script is split as if foreign keys were on.</summary>
    Separate = 16,

    /// <summary>The driver can read <see cref="GroupedValues"/>.</summary>
    AcceptsGrouped = 32,

    /// <summary>The names of the application's functions precede the values.</summary>
    Functions = 64,

    All = Resent | Lease | Named | ForeignKeysOff | Separate | AcceptsGrouped | Functions,
}
